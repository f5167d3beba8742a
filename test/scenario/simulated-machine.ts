// A scenario's machine on a simulated computer.
import { dirname, join, resolve } from "node:path";
import { assert } from "@triarch/base";
import { version as builtVersion } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import type { Activity, Fault, HostProgram, Machine, Process, Undo, Version } from "@triarch/scenario";
import { installationFolder } from "@triarch/supervisor";
import type { Computer } from "@triarch/world";
import { main } from "../../apps/triarch/src/cli/run.ts";
import { isCommandOf } from "./host-programs.ts";
import { SimulatedEngine } from "./simulated-engine.ts";
import "./simulated-kubelet.ts";
import { installEngine } from "./simulated-runtime.ts";
import { SimulatedStorage } from "./simulated-storage.ts";

const launcher = join(installationFolder, "apps/triarch/bin/triarch.js");
const diskBytes = 4 * 2 ** 30;
const [major = 0, minor = 0] = builtVersion.split(".").map(Number);
const laterVersion = `${major}.${minor + 1}.0`;
const killedCode = 137;
const unreachableCode = 255;

export class SimulatedMachine implements Machine {
  readonly name: string;
  readonly storage: SimulatedStorage;
  readonly #computer: Computer;
  readonly #operator: Platform;
  readonly #engine: SimulatedEngine;
  readonly #dataDisk;
  readonly #backupDisk;
  /** What its commands and its service have printed. */
  #terminal = "";
  #state: "on" | "hung" | "off" | "destroyed" = "on";

  constructor(computer: Computer, operator: Platform) {
    this.name = computer.name;
    this.#computer = computer;
    this.#operator = operator;
    this.storage = new SimulatedStorage(computer);
    this.#engine = new SimulatedEngine(computer);
    installEngine(computer.name, this.#engine);
    const { fileSystem } = computer;
    this.#dataDisk = fileSystem.createVolume(diskBytes);
    this.#backupDisk = fileSystem.createVolume(diskBytes);
    fileSystem.mount(this.#path("data"), this.#dataDisk);
    fileSystem.mount(this.#path("backup"), this.#backupDisk);
    // As in a checkout, a supervisor makes no copy of its programs. Its children inherit its version instead.
    fileSystem.writeText(join(installationFolder, "tools/build/main.ts"), "");
  }

  get address(): string {
    return this.#computer.stack.address;
  }

  launch(args: readonly string[]): Process {
    const exited = Promise.withResolvers<void>();
    const state = { exitCode: undefined as number | undefined, stdout: "", output: "", exited: exited.promise };
    const print = (text: string): void => {
      state.output += text;
      if (args[0] !== "status") this.#terminal += text;
    };
    const onExit = (code: number | null): void => {
      state.exitCode = code ?? killedCode;
      // On a real machine it removes the containers.
      if (args[0] === "down" && code === 0) this.#engine.reset();
      exited.resolve();
    };
    if (this.#state !== "on") {
      print(`the machine is ${this.#state}\n`);
      this.#operator.timers.after(1, () => onExit(unreachableCode));
      return Object.assign(state, { signal: () => undefined });
    }
    const started = this.#computer.start({
      file: process.execPath,
      args: [launcher, ...args],
      env: { TRIARCH_DATA_DIR: this.#path("data"), AWS_REGION: "us-east-1" },
      stdout: (text) => {
        state.stdout += text;
        print(text);
      },
      stderr: print,
      onExit,
    });
    return Object.assign(state, { signal: (name: NodeJS.Signals) => started.signal(name) });
  }

  startService(role: string, flags: readonly string[]): Process {
    return this.launch([role, ...flags]);
  }

  async killAll(): Promise<void> {
    this.#computer.signalAll("SIGKILL");
    await this.#operator.timers.sleep(1);
  }

  async crash(program: HostProgram): Promise<boolean> {
    const victim = this.#computer.processes.find(({ args }) => isCommandOf(program, args));
    victim?.signal("SIGKILL");
    await this.#operator.timers.sleep(1);
    return victim !== undefined;
  }

  async activities(): Promise<readonly Activity[]> {
    return this.#engine.activities();
  }

  async inject(fault: Fault): Promise<Undo> {
    const undo = this.#inject(fault);
    await this.#operator.timers.sleep(1);
    return async () => void (this.#state === "destroyed" || undo());
  }

  async install(version: Version): Promise<void> {
    assert(version !== "released", "the simulation runs only this checkout's code");
    const number = version === "next" ? laterVersion : builtVersion;
    this.#computer.programs.set(launcher, { main, version: number });
    this.#computer.fileSystem.writeText(join(installationFolder, "package.json"), JSON.stringify({ version: number }));
  }

  async setAddress(address: string): Promise<void> {
    assert(this.#state === "off", "the machine is off");
    this.#computer.stack.address = address;
  }

  async addresses(): Promise<readonly string[]> {
    return this.#computer.stack.addresses();
  }

  async read(path: string): Promise<string> {
    return this.#computer.fileSystem.readText(this.#path(path));
  }

  async write(path: string, content: string): Promise<void> {
    this.#computer.fileSystem.writeText(this.#path(path), content, 0o600);
  }

  async remove(path: string): Promise<void> {
    this.#computer.fileSystem.remove(this.#path(path));
  }

  async copyTo(path: string, other: Machine, target: string): Promise<void> {
    assert(other instanceof SimulatedMachine, "both machines are of one world");
    const [{ fileSystem }, folder] = [other.#computer, other.#path(target)];
    const isReplaced = dirname(folder) === other.#computer.home && fileSystem.list(dirname(folder)).includes(target);
    for (const name of isReplaced ? fileSystem.list(folder) : []) fileSystem.remove(join(folder, name));
    this.#computer.fileSystem.copyTo(this.#path(path), fileSystem, folder);
  }

  async destroy(): Promise<void> {
    await this.inject({ kind: "power-cut" });
    this.#state = "destroyed";
  }

  /** The name and the content of each. */
  logs(): (readonly [string, string])[] {
    const { fileSystem } = this.#computer;
    const folder = this.#path("data/logs");
    const names = fileSystem.list(this.#path("data")).includes("logs") ? fileSystem.list(folder) : [];
    const logs = names.map((name) => [join(this.name, name), fileSystem.readText(join(folder, name))] as const);
    return [[join(this.name, "terminal.log"), this.#terminal], ...logs];
  }

  #inject(fault: Fault): () => void {
    const computer = this.#computer;
    switch (fault.kind) {
      case "power-cut":
        if (this.#state !== "destroyed") this.#state = "off";
        this.#engine.reset();
        computer.powerOff();
        this.storage.unmountPools();
        return () => {
          this.#state = "on";
          computer.powerOn();
        };
      case "hang":
        this.#state = "hung";
        computer.signalAll("SIGSTOP");
        return () => {
          this.#state = "on";
          computer.signalAll("SIGCONT");
        };
      case "partition":
        computer.stack.setLink(false);
        return () => computer.stack.setLink(true);
      case "full-disk":
        this.#dataDisk.capacityBytes = this.#dataDisk.usedBytes;
        return () => (this.#dataDisk.capacityBytes = diskBytes);
      case "unmounted-disk":
        computer.fileSystem.unmount(this.#path("backup"));
        return () => computer.fileSystem.mount(this.#path("backup"), this.#backupDisk);
      case "stalled-disk": {
        const resumeDisk = computer.fileSystem.stall(this.#path(fault.path));
        const resumeEngine = fault.path === "/" ? this.#engine.hang() : undefined;
        return () => {
          resumeDisk();
          resumeEngine?.();
        };
      }
      case "hung-runtime":
        return this.#engine.hang();
      case "filtered-port":
        computer.stack.filteredPorts[fault.direction].add(fault.port);
        return () => computer.stack.filteredPorts[fault.direction].delete(fault.port);
      case "slow-link":
        computer.stack.delayMs = (1000 * fault.roundTripSeconds) / 2;
        return () => (computer.stack.delayMs = 0);
      case "wrong-clock":
        computer.clockOffsetMs = fault.offsetSeconds * 1000;
        return () => (computer.clockOffsetMs = 0);
    }
  }

  #path(path: string): string {
    return resolve(this.#computer.home, path);
  }
}
