// The network and mount namespaces between a systemd lab's machines, which an idle process holds.
import { spawn } from "node:child_process";
import { networkInterfaces } from "node:os";
import { assert } from "@triarch/base";
import type { Cgroup } from "./cgroup.ts";
import { firstLineOf } from "./first-line.ts";
import { runScript, type NetworkNamespace } from "./namespace.ts";

export class Router implements NetworkNamespace {
  /** Of the idle process. */
  readonly pid: string;
  readonly #cgroup: Cgroup;

  private constructor(cgroup: Cgroup, pid: string) {
    this.#cgroup = cgroup;
    this.pid = pid;
  }

  /** It ends with its cgroup. `script` sets up its network. */
  static async start(cgroup: Cgroup, { script, isHere }: { script: string; isHere: boolean }): Promise<Router> {
    assert(!isHere || Object.keys(networkInterfaces()).length === 0, "this process has a new network namespace");
    await cgroup.create();
    const holder = `${script}; echo $$; exec sleep infinity`;
    const command = [...cgroup.enter, "unshare", "--mount", ...(isHere ? [] : ["--net"]), "sh", "-ec", holder];
    return new Router(cgroup, await firstLineOf(spawn("env", command), "the router"));
  }

  /** The program ends with the lab. */
  get enter(): string[] {
    return [...this.#cgroup.enter, "nsenter", `--target=${this.pid}`, "--net"];
  }

  /** The command prefix that also sees the lab's mounts. */
  get enterMounts(): string[] {
    return [...this.enter, "--mount"];
  }

  run(script: string, ...args: string[]): Promise<string> {
    return runScript(this.enterMounts, script, args);
  }

  /** A path of the outer machine, with the lab's mounts. */
  path(absolute: string): string {
    return `/proc/${this.pid}/root${absolute}`;
  }
}
