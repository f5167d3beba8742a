// A scenario's machine in the lab. triarch comes from the .deb, and runs under systemd.
import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { assert } from "@triarch/base";
import { home, type Disk } from "@triarch/lab";
import type { Activity, Fault, HostProgram, Machine, Process, Topology, Undo, Version } from "@triarch/scenario";
import { faketimeEnvironment } from "@triarch/supervisor";
import type { LabHost } from "../lab/lab-host.ts";
import type { Packages } from "../lab/packages.ts";
import { isCommandOf } from "./host-programs.ts";
import { RealActivities } from "./real-activities.ts";
import { RealProcess } from "./real-process.ts";
import { serviceCommand } from "./real-service.ts";
import { RealSystem } from "./real-system.ts";

const bash = ["bash", "-euo", "pipefail", "-O", "inherit_errexit", "-c"];
const loadFunctions = 'for file in /files/*.sh; do . "$file"; done';
const diskSize = "4g";
const unitEnvironmentFile = "/etc/default/triarch";
const environment = { TRIARCH_DATA_DIR: `${home}/data`, AWS_REGION: "us-east-1", AWS_EC2_METADATA_DISABLED: "true" };

interface Surroundings {
  readonly topology: Topology;
  readonly packages: Packages;
  /** Its disks are ext4 on loop devices, and not tmpfs. */
  readonly canStall: boolean;
  /** Receives the machine's logs. */
  readonly logsFolder: string;
}

/** The data disk, and a backup disk that each boot mounts. */
export async function prepareDisks(disk: Disk, canStall: boolean): Promise<void> {
  for (const path of ["data", "backup-disk"])
    await (canStall ? disk.addStallableVolume(path, diskSize) : disk.addVolume(path, diskSize));
  if (canStall) await disk.addStallableVolume("/var/tmp", diskSize);
  await disk.write("/etc/fstab", `${home}/backup-disk ${home}/backup none bind\n`);
  await disk.write(unitEnvironmentFile, assignments(environment).join("\n"));
}

export class RealMachine implements Machine {
  readonly name: string;
  address: string;
  readonly system: RealSystem;
  readonly #host: LabHost;
  readonly #around: Surroundings;
  readonly #activities: RealActivities;
  readonly #running = new Set<Process>();
  #variables = assignments(environment);
  #service: Process | undefined;
  #installed: Version | undefined;
  #wanted: Version | undefined;
  #state: "on" | "hung" | "off" = "on";
  #destroyed: Promise<void> | undefined;

  constructor(host: LabHost, around: Surroundings) {
    this.name = host.name;
    this.address = host.address;
    this.#host = host;
    this.#around = around;
    this.#activities = new RealActivities(host.machine, around.topology.runtime === "hollow");
    this.system = new RealSystem(host.machine, around.topology, {
      reboot: async () => {
        await this.#turnOff(() => host.machine.shutDown());
        await this.#turnOn(() => host.machine.powerOn());
      },
      shell: (text, variables) => this.#start([...assignments(variables), ...bash, `${loadFunctions}; ${text}`], true),
    });
  }

  launch(args: readonly string[]): Process {
    return this.#start(["triarch", ...args], args[0] !== "status");
  }

  startService(role: string, flags: readonly string[]): Process {
    return (this.#service = this.#start(serviceCommand(role, flags), true));
  }

  async killAll(): Promise<void> {
    for (const started of this.#running) started.signal("SIGKILL");
    await Promise.all([this.#allExited(), this.#host.crash()]);
  }

  async crash(program: HostProgram): Promise<boolean> {
    for (const pid of await this.#host.machine.cgroup.child("system.slice").pids()) {
      const command = await readFile(`/proc/${pid}/cmdline`, "utf8").catch(() => "");
      if (isCommandOf(program, command.split("\0"))) return process.kill(pid, "SIGKILL");
    }
    return false;
  }

  activities(): Promise<readonly Activity[]> {
    return this.#activities.sample(this.#service !== undefined && this.#service.exitCode === undefined);
  }

  async inject(fault: Fault): Promise<Undo> {
    const { machine } = this.#host;
    switch (fault.kind) {
      case "power-cut":
        await this.#turnOff(() => machine.cutPower());
        return () => this.#turnOn(() => machine.powerOn());
      case "hang":
        this.#state = "hung";
        await machine.cgroup.freeze();
        return () => this.#turnOn(() => machine.cgroup.thaw());
      case "partition":
        await machine.unplug({ keepsCarrier: true });
        return () => machine.plug();
      case "stalled-disk":
        await machine.disk.stall(fault.path === "backup" ? "backup-disk" : fault.path);
        return () => machine.disk.resume();
      case "full-disk":
        if (this.#around.canStall) {
          await machine.run(`fallocate -l $(($(df -k --output=avail data | tail -1) - 4096))k data/filler
            cat /dev/zero >> data/filler || true`);
          return () => this.#shell("rm -f data/filler");
        }
        await machine.run(`mount -o remount,size=$(($(df -k --output=used data | tail -1) + 262144))k data
          cat /dev/zero > data/filler || true`);
        return () => this.#shell(`rm -f data/filler; mount -o remount,size=${diskSize} data`);
      case "unmounted-disk":
        await machine.run("umount --lazy backup");
        return () => this.#shell("mount --bind backup-disk backup");
      case "hung-runtime": {
        const unit = this.#around.topology.runtime === "containerd" ? "containerd" : "docker";
        const signal = `systemctl kill --kill-whom=main ${unit} --signal`;
        return this.#untilReboot(`${signal}=STOP`, `${signal}=CONT`);
      }
      case "filtered-port": {
        // Unlike a firewall's rule, it needs no package and survives a reload. For `in` it drops the responses.
        const rule = `iif lo ipproto tcp ${fault.direction === "in" ? "sport" : "dport"} ${fault.port} blackhole`;
        return this.#untilReboot(`ip rule add ${rule}`, `ip rule delete ${rule}`);
      }
      case "slow-link":
        throw new Error("the lab cannot delay packets");
      case "wrong-clock":
        await this.#setEnvironment({ ...environment, ...faketimeEnvironment(fault.offsetSeconds * 1000) });
        return () => this.#setEnvironment(environment);
    }
  }

  /** A machine that is off or hung gets it when it returns. */
  async install(version: Version): Promise<void> {
    this.#wanted = version;
    if (version === this.#installed || this.#state !== "on") return;
    await this.#host.install(await this.#around.packages.debOf(version));
    this.#installed = version;
  }

  async setAddress(address: string): Promise<void> {
    assert(this.#state === "off", "the machine is off");
    const file = this.#host.machine.disk.path("/etc/systemd/network/eth0.network");
    await writeFile(file, (await readFile(file, "utf8")).replace(`=${this.address}/`, `=${address}/`));
    this.address = address;
  }

  async addresses(): Promise<readonly string[]> {
    return (await this.#host.run("ip -4 address")).match(/(?<=inet )[\d.]+/g) ?? [];
  }

  read(path: string): Promise<string> {
    return readFile(this.#host.machine.disk.path(onDisk(path)), "utf8");
  }

  write(path: string, content: string): Promise<void> {
    return this.#host.machine.disk.write(onDisk(path), content);
  }

  remove(path: string): Promise<void> {
    return rm(this.#host.machine.disk.path(onDisk(path)), { recursive: true, force: true });
  }

  copyTo(path: string, other: Machine, target: string): Promise<void> {
    assert(other instanceof RealMachine, "both machines are of one world");
    return this.#host.copyTo(onDisk(path), other.#host, target);
  }

  /** It may be repeated. */
  destroy(): Promise<void> {
    return (this.#destroyed ??= this.#destroy());
  }

  async #destroy(): Promise<void> {
    await this.#host.machine.disk.resume();
    await this.#host.saveLogs(this.#around.logsFolder, "data");
    await this.inject({ kind: "power-cut" });
  }

  #start(command: readonly string[], isLogged: boolean): Process {
    const unreachable = ["sh", "-c", `echo the machine is ${this.#state} >&2; exit 255`];
    const started = new RealProcess(
      this.#state === "on" ? [...this.#host.machine.enter, ...this.#variables, ...command] : unreachable,
      isLogged ? join(this.#around.logsFolder, "terminal.log") : undefined,
    );
    this.#running.add(started);
    void started.exited.then(() => this.#running.delete(started));
    return started;
  }

  async #turnOff(action: () => Promise<void>): Promise<void> {
    this.#state = "off";
    await action();
    await this.#allExited();
  }

  async #turnOn(action: () => Promise<void>): Promise<void> {
    if (this.#destroyed !== undefined) return;
    await action();
    this.#state = "on";
    if (this.#wanted !== undefined) await this.install(this.#wanted);
  }

  async #allExited(): Promise<void> {
    await Promise.all([...this.#running].map(({ exited }) => exited));
  }

  /** For a fault that may overlap a power cut, which ends it. */
  async #untilReboot(script: string, undoScript: string): Promise<Undo> {
    if (this.#state === "off") return async () => undefined;
    await this.#shell(script).catch((error: unknown) => {
      if (this.#state !== "off") throw error;
    });
    return async () => void (this.#state === "off" || (await this.#host.machine.attempt(undoScript)));
  }

  async #shell(script: string): Promise<void> {
    await this.#host.run(script);
  }

  #setEnvironment(variables: Readonly<Record<string, string>>): Promise<void> {
    this.#variables = assignments(variables);
    return this.write(unitEnvironmentFile, this.#variables.join("\n"));
  }
}

function assignments(variables: Readonly<Record<string, string>>): string[] {
  return Object.entries(variables).map(([name, value]) => `${name}=${value}`);
}

/** The machine's own mounts are not visible from outside. */
function onDisk(path: string): string {
  return path.replace(`${home}/backup/`, `${home}/backup-disk/`);
}
