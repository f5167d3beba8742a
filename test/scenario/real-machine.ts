// A machine is a set of network, mount and host name namespaces, which an idle process holds. Its folder is mounted at the
// world's `home`, and its data disk is a tmpfs, so that it can really be full.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readlinkSync } from "node:fs";
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { assert, assertDefined } from "@triarch/base";
import { runCommand, tryCommand } from "@triarch/machine";
import type { Fault, Machine, Process, Undo, Version } from "@triarch/scenario";
import { faketimeEnvironment } from "@triarch/supervisor";
import { gateway } from "./gateway.ts";
import type { Packages } from "./packages.ts";
import { RealProcess } from "./real-process.ts";

export const bridge = "net0";
const diskSize = "4g";

export interface MachineShape {
  readonly name: string;
  readonly address: string;
  readonly folder: string;
  readonly home: string;
  /** Receives the machine's logs. */
  readonly logsFolder: string;
  readonly packages: Packages;
}

export class RealMachine implements Machine {
  readonly name: string;
  readonly address: string;
  readonly #shape: MachineShape;
  readonly #pid: number;
  readonly #network: string;
  readonly #running = new Set<Process>();
  #clockEnvironment: Readonly<Record<string, string>> = {};
  #version: Version | undefined;
  #state: "on" | "hung" | "off" = "on";
  #destroyed: Promise<void> | undefined;

  private constructor(shape: MachineShape, pid: number) {
    this.name = shape.name;
    this.address = shape.address;
    this.#shape = shape;
    this.#pid = pid;
    this.#network = readlinkSync(`/proc/${pid}/ns/net`);
  }

  static async create(shape: MachineShape): Promise<RealMachine> {
    const { name, folder, home, logsFolder } = shape;
    for (const part of ["data", "backup", "backup-disk", "tmp"]) await mkdir(join(folder, part), { recursive: true });
    await mkdir(logsFolder, { recursive: true });
    const script = `hostname "$0"; mount --bind "$1" "$2"; cd "$2"; mount -t tmpfs -o size=${diskSize},mode=700 data data
      mount --bind backup-disk backup; ip link set lo up; echo; exec sleep infinity`;
    const holder = spawn("unshare", ["--net", "--mount", "--uts", "sh", "-ec", script, name, folder, home], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    await once(holder.stdout, "readable");
    const pid = assertDefined(holder.pid, "unshare has started");
    await runCommand("ip", `link add name ${name} type veth peer name eth0 netns ${pid}`.split(" "));
    const machine = new RealMachine(shape, pid);
    await machine.#connect();
    return machine;
  }

  launch(args: readonly string[]): Process {
    const { home, folder, logsFolder } = this.#shape;
    const env = {
      PATH: process.env["PATH"],
      HOME: home,
      TMPDIR: join(home, "tmp"),
      TRIARCH_DATA_DIR: join(home, "data"),
      NODE_COMPILE_CACHE: join(folder, "../compile-cache"),
      AWS_REGION: "us-east-1",
      AWS_EC2_METADATA_DISABLED: "true",
      ...this.#clockEnvironment,
    };
    const unreachable = ["sh", "-c", `echo the machine is ${this.#state} >&2; exit 255`];
    const command =
      this.#state === "on" ? ["nsenter", ...this.#enter, join(home, "opt/bin/triarch"), ...args] : unreachable;
    const started = new RealProcess(command, env, args[0] === "status" ? undefined : join(logsFolder, "terminal.log"));
    this.#running.add(started);
    void started.exited.then(() => this.#running.delete(started));
    return started;
  }

  async killAll(): Promise<void> {
    const running = [...this.#running];
    this.#signalAll("SIGSTOP");
    for (const started of running) started.signal("SIGKILL");
    while (this.#signalAll("SIGKILL") > 0) await delay(20);
    await Promise.all(running.map(({ exited }) => exited));
  }

  async inject(fault: Fault): Promise<Undo> {
    switch (fault.kind) {
      case "power-cut":
        this.#state = "off";
        await this.#setLink("down");
        await this.killAll();
        return () => this.#connect();
      case "hang":
        this.#state = "hung";
        this.#signalAll("SIGSTOP");
        return async () => {
          this.#state = "on";
          this.#signalAll("SIGCONT");
        };
      case "partition":
        await this.#setLink("nomaster");
        return () => this.#setLink("master", bridge);
      case "full-disk":
        await this.#shell(`mount -o remount,size=$(($(df -k --output=used data | tail -1) + 262144))k data
          cat /dev/zero > data/filler || true`);
        return async () => void (await this.#shell(`rm -f data/filler; mount -o remount,size=${diskSize} data`));
      case "unmounted-disk":
        await this.#shell("umount --lazy backup");
        return async () => void (await this.#shell("mount --bind backup-disk backup"));
      case "wrong-clock":
        this.#clockEnvironment = faketimeEnvironment(fault.offsetSeconds * 1000);
        return async () => void (this.#clockEnvironment = {});
    }
  }

  async install(version: Version): Promise<void> {
    if (version === this.#version || this.#destroyed !== undefined) return;
    const script = 'cp -al "$0" opt.new; mkdir -p opt; mv opt opt.old; mv opt.new opt; rm -r opt.old';
    await runCommand("sh", ["-ec", script, await this.#shape.packages.prefixOf(version)], { cwd: this.#shape.folder });
    this.#version = version;
  }

  async addresses(): Promise<readonly string[]> {
    return (await this.#shell("ip -4 address show dev eth0")).match(/(?<=inet )[\d.]+/g) ?? [];
  }

  read(path: string): Promise<string> {
    return readFile(this.#outside(path), "utf8");
  }

  async write(path: string, content: string): Promise<void> {
    await mkdir(dirname(this.#outside(path)), { recursive: true });
    await writeFile(this.#outside(path), content, { mode: 0o600 });
  }

  remove(path: string): Promise<void> {
    return rm(this.#outside(path), { recursive: true, force: true });
  }

  async copyTo(path: string, other: Machine, target: string): Promise<void> {
    assert(other instanceof RealMachine, "both machines are of one world");
    // Merging replaces segments. `cp` fails if it meets that, so a copy that succeeds is of one moment.
    const script = 'for attempt in 1 2 3; do rm -rf "$1"; cp -aT "$0" "$1" && exit; done';
    await runCommand("sh", ["-c", script, this.#outside(path), other.#outside(target)]);
  }

  /** It may be repeated. */
  destroy(): Promise<void> {
    return (this.#destroyed ??= this.#destroy());
  }

  async #destroy(): Promise<void> {
    await this.inject({ kind: "power-cut" });
    // A machine that never started has neither.
    await tryCommand("cp", [
      "-r",
      this.#outside("data/logs/") + "/.",
      this.#outside("data/host.json"),
      this.#shape.logsFolder,
    ]);
    process.kill(this.#pid, "SIGKILL");
    await rm(this.#shape.folder, { recursive: true, force: true });
  }

  get #enter(): string[] {
    return [`--target=${this.#pid}`, "--net", "--mount", "--uts", "--wd"];
  }

  #outside(path: string): string {
    return `/proc/${this.#pid}/root${resolve(this.#shape.home, path)}`;
  }

  #shell(script: string): Promise<string> {
    return runCommand("nsenter", [...this.#enter, "sh", "-ec", script]);
  }

  async #setLink(...words: string[]): Promise<void> {
    await runCommand("ip", ["link", "set", "dev", this.name, ...words]);
  }

  async #connect(): Promise<void> {
    await this.#shell(`ip -4 address flush dev eth0; ip address add ${this.address}/24 dev eth0; ip link set eth0 up
      ip route replace default via ${gateway}`);
    await this.#setLink("master", bridge, "up");
    this.#state = "on";
  }

  /** @returns how many processes the machine has */
  #signalAll(signal: NodeJS.Signals): number {
    let count = 0;
    for (const pid of readdirSync("/proc").map(Number)) {
      if (Number.isNaN(pid) || pid === this.#pid) continue;
      try {
        if (readlinkSync(`/proc/${pid}/ns/net`) !== this.#network) continue;
        process.kill(pid, signal);
        count++;
      } catch {
        // It has just exited.
      }
    }
    return count;
  }
}
