// The container engine of a simulated machine. A container is a process in its pod's cgroup, so it outlives triarch and
// the guard can signal it. A hollow runtime keeps the records.
import { assertDefined } from "@triarch/base";
import { createHollowRuntime } from "@triarch/runtime-hollow";
import type { ContainerConfig, NodeRuntime, PodIdentity, PodRecord, Sandbox } from "@triarch/runtime-hollow";
import type { Activity } from "@triarch/scenario";
import { addFreezer, type Computer, type SimulatedProcess } from "@triarch/world";
import { cgroupRoot } from "./simulated-storage.ts";

/** From SIGTERM to the exit, so a successor that does not wait overlaps it. */
const exitSeconds = 2;
const killedCode = 137;

interface Container {
  readonly pod: PodIdentity;
  /** Of a database. Any other container does nothing. */
  readonly args: readonly string[] | undefined;
  process?: SimulatedProcess;
  isStoppedByEngine?: boolean;
}

export class SimulatedEngine {
  records: NodeRuntime;
  readonly #computer: Computer;
  readonly #containers = new Map<string, Container>();
  readonly #activities: Activity[] = [];
  #hang: (PromiseWithResolvers<void> & { causeCount: number }) | undefined;

  constructor(computer: Computer) {
    this.#computer = computer;
    this.records = this.#newRecords();
    computer.programs.set("container", { main: () => new Promise<void>(() => undefined) });
  }

  /** Undefined unless it hangs. */
  get resumed(): Promise<void> | undefined {
    return this.#hang?.promise;
  }

  /** @returns the function that resumes it */
  hang(): () => void {
    const hang = (this.#hang ??= { ...Promise.withResolvers<void>(), causeCount: 0 });
    hang.causeCount++;
    return () => {
      if (--hang.causeCount > 0 || this.#hang !== hang) return;
      hang.resolve();
      this.#hang = undefined;
    };
  }

  /** Stops and forgets every container, and drops the requests that wait. */
  reset(): void {
    for (const container of this.#containers.values()) kill(container);
    this.#containers.clear();
    this.#hang = undefined;
    this.records = this.#newRecords();
  }

  activities(): readonly Activity[] {
    const untilMs = this.#nowMs;
    return this.#activities.map((activity) => (activity.state === "running" ? { ...activity, untilMs } : activity));
  }

  async create(sandbox: Sandbox, config: ContainerConfig): Promise<string> {
    const id = await this.records.createContainer(sandbox, config);
    const [program, ...args] = config.command ?? [];
    const volumes = config.mounts.flatMap((mount) => (mount.containerPath.startsWith("/data/") ? mount.hostPath : []));
    this.#containers.set(id, { pod: sandbox.pod, args: program === "database" ? [...args, ...volumes] : undefined });
    return id;
  }

  async start(id: string): Promise<void> {
    const { records } = this;
    const container = this.#containers.get(id);
    if (container === undefined) throw new Error(`container ${id} does not exist`);
    if (container.process !== undefined) return;
    let end = this.#begin(container.pod);
    const cgroup = `/kubepods/besteffort/pod${container.pod.uid}`;
    container.process = this.#computer.start({
      file: container.args === undefined ? "container" : "database",
      args: container.args ?? [],
      env: { HOSTNAME: container.pod.name },
      cgroup: `${cgroup}/${id}`,
      stdout: () => undefined,
      stderr: () => undefined,
      onExit: () => undefined,
      onState: (state) => {
        if (state === "running") return void (end = this.#begin(container.pod));
        if (state === "stopped") return end("suspended");
        end(container.isStoppedByEngine === true ? "stopped" : "killed");
        void records.stopContainer(id, 0);
      },
    });
    if (container.args !== undefined) addFreezer(container.process, cgroupRoot + cgroup);
    await records.startContainer(id);
  }

  async stop(id: string, graceSeconds: number): Promise<void> {
    const container = this.#containers.get(id);
    const delayMs = 1000 * Math.min(graceSeconds, exitSeconds);
    await new Promise<void>((resolve) => this.#computer.simulation.events.add(delayMs, resolve));
    kill(container);
  }

  remove(id: string): Promise<void> {
    kill(this.#containers.get(id));
    this.#containers.delete(id);
    return this.records.removeContainer(id);
  }

  /** No container finishes its work, so a Job never completes. */
  async getPod(uid: string): Promise<PodRecord | undefined> {
    const record = await this.records.getPod(uid);
    if (record === undefined) return undefined;
    const failure = { exitCode: killedCode, reason: "Error" } as const;
    const containers = record.containers.map((container) =>
      container.state.kind === "exited" ? { ...container, state: { ...container.state, ...failure } } : container,
    );
    return { ...record, containers };
  }

  /** @returns the function that ends the activity. The death of a suspended container changes only its state. */
  #begin({ name: pod }: PodIdentity): (state: Activity["state"]) => void {
    const index = this.#activities.push({ pod, fromMs: this.#nowMs, untilMs: Infinity, state: "running" }) - 1;
    return (state) => {
      const activity = assertDefined(this.#activities[index], "no activity is removed");
      this.#activities[index] = { ...activity, state, untilMs: Math.min(activity.untilMs, this.#nowMs) };
    };
  }

  get #nowMs(): number {
    return this.#computer.simulation.events.nowMs;
  }

  #newRecords(): NodeRuntime {
    const computer = this.#computer;
    const clock = { nowMs: () => computer.wallMs() + computer.clockOffsetMs, monotonicMs: () => this.#nowMs };
    return createHollowRuntime({ clock, nodeName: computer.name });
  }
}

function kill(container: Container | undefined): void {
  if (container === undefined) return;
  container.isStoppedByEngine = true;
  container.process?.signal("SIGKILL");
}
