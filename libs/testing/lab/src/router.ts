// The network and mount namespaces between a lab's machines, which an idle process holds.
import { spawn } from "node:child_process";
import { networkInterfaces } from "node:os";
import { assert } from "@triarch/base";
import { runCommand } from "@triarch/machine";
import type { Cgroup } from "./cgroup.ts";
import { firstLineOf } from "./first-line.ts";
import { routerScript, type Network } from "./networks.ts";

const scriptTimeoutMs = 300_000;

export class Router {
  readonly network: Network;
  readonly #cgroup: Cgroup;
  readonly #pid: string;

  private constructor(network: Network, cgroup: Cgroup, pid: string) {
    this.network = network;
    this.#cgroup = cgroup;
    this.#pid = pid;
  }

  /** It ends with its cgroup. */
  static async start(cgroup: Cgroup, { network, isHere }: { network: Network; isHere: boolean }): Promise<Router> {
    assert(!isHere || Object.keys(networkInterfaces()).length === 0, "this process has a new network namespace");
    await cgroup.create();
    const script = `${routerScript(network)}; echo $$; exec sleep infinity`;
    const command = [...cgroup.enter, "unshare", "--mount", ...(isHere ? [] : ["--net"]), "sh", "-ec", script];
    return new Router(network, cgroup, await firstLineOf(spawn("env", command), "the router"));
  }

  /** The command prefix that runs a program of the outer machine here, such as a server for the machines. It ends with the lab. */
  get enter(): string[] {
    return [...this.#cgroup.enter, "nsenter", `--target=${this.#pid}`, "--net"];
  }

  /** The command prefix that also sees the lab's mounts. */
  get enterMounts(): string[] {
    return [...this.enter, "--mount"];
  }

  /** @param args are `$1` and so on. @returns its standard output */
  run(script: string, ...args: string[]): Promise<string> {
    return runCommand("env", [...this.enterMounts, "sh", "-ec", script, "sh", ...args], { timeoutMs: scriptTimeoutMs });
  }

  /** A path of the outer machine, with the lab's mounts. */
  path(absolute: string): string {
    return `/proc/${this.#pid}/root${absolute}`;
  }
}
