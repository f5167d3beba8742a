// One seeded run of upgrades, maintenance and healing: voters, standbys and an agent go through accidents and requests,
// and one server may be destroyed for good. Then the cluster must heal, and finish an upgrade.
import { seededRng, type Rng } from "@triarch/base";
import { hostsInMaintenance, lifecycleProgress, ordersOf } from "../../../src/lifecycle/index.ts";
import { turnHolder } from "../../../src/model/operations.ts";
import { accident, addHost, operate } from "../accidents.ts";
import { record } from "../execute.ts";
import { outcomeOf, Simulation, type Failure } from "../simulate.ts";
import { Violation, type SimulatedMachine, type Store, type World } from "../world.ts";
import { SimulatedLeader, type LeaderPlant } from "./leader.ts";

const eventsPerRun = 14;
const convergenceRoundsMax = 400;
const patienceRounds = 40;
const upgradeTimeoutMs = 60_000;

class LifecycleRun {
  readonly simulation: Simulation;
  readonly leader: SimulatedLeader;
  readonly #world: World;
  readonly #rng: Rng;
  #minor = 0;
  #isOneDestroyed = false;

  constructor(seed: number, plant: LeaderPlant) {
    this.simulation = new Simulation(seed, { lead: (store, leader) => this.leader.lead(store, leader) });
    this.#world = this.simulation.world;
    this.#rng = seededRng(seed + 1);
    this.leader = new SimulatedLeader({ world: this.#world, rng: this.#rng, trace: this.simulation.trace, plant });
  }

  get #version(): string {
    return `1.${this.#minor}.0`;
  }

  run(): void {
    this.#addHosts();
    this.#rounds(20, true);
    this.#setCrashChance(0.03);
    for (let count = 0; count < eventsPerRun; count++) {
      this.simulation.trace.push(this.#rng.int(3) === 0 ? accident(this.#world, this.#rng) : this.#event());
      if (this.#rng.int(3) === 0) this.#operate({ mayRestore: false });
      this.#rounds(this.#rng.int(14), this.#rng.int(2) === 0);
    }
    this.#setCrashChance(0);
    for (const machine of this.#world.machines)
      Object.assign(machine, { side: 0, clockOffsetMs: 0, installed: this.#version });
    for (let round = 1; !this.#hasConverged(); round++) {
      if (round > convergenceRoundsMax) throw new Violation("no convergence");
      this.#operate({ mayRestore: round % patienceRounds === 0 });
      this.#finishOperations();
      this.#rounds(1, true);
    }
  }

  #addHosts(): void {
    const [voters, standbys] = [this.#pick([3, 3, 3, 4, 5]), this.#pick([1, 1, 2])];
    for (let number = 1; number <= voters + standbys + 1; number++) {
      addHost(this.#world, `h${number}`, number <= voters + standbys ? "server" : "agent");
      const machine = this.#world.machines.at(-1)!;
      Object.assign(machine, { zone: this.#pick(["a", "b", "c"]), installed: this.#version, run: undefined });
      if (number > voters && machine.desired.role === "server") joinAsStandby(machine);
    }
  }

  /** @returns its name, for the trace */
  #event(): string {
    const { machines } = this.#world;
    const machine = this.#pick(machines);
    const { name, role } = machine.desired;
    const store = this.#store();
    const requests = store?.cluster.requests ?? {};
    const inMaintenance = hostsInMaintenance(store?.cluster.operations);
    const events: Record<string, () => unknown> = {
      upgrade: () => {
        this.#minor += 1;
        for (const each of machines) if (this.#rng.int(20) > 0) each.installed = this.#version;
        if (store !== undefined) this.#requestUpgrade(store);
      },
      "begin maintenance": () =>
        (requests.maintenance = {
          hosts: [...(requests.maintenance?.hosts ?? []), { name, id: this.#world.nextId("") }],
        }),
      "end maintenance": () => (requests.maintenance = undefined),
      "turn off the hosts in maintenance": () =>
        machines.filter(({ desired }) => inMaintenance.includes(desired.name)).forEach((off) => (off.run = undefined)),
      "kill the leader": () =>
        machines
          .filter(({ desired }) => desired.endpoint.id === store?.leaderId)
          .forEach((off) => (off.run = undefined)),
      destroy: () => {
        if (role !== "server" || this.#isOneDestroyed) return;
        this.#isOneDestroyed = true;
        machines.splice(machines.indexOf(machine), 1);
      },
    };
    const event = this.#pick(Object.keys(events));
    events[event]?.();
    return `${event} (${name})`;
  }

  #requestUpgrade({ cluster }: Store): void {
    const hosts = this.#world.machines.map(({ desired }) => desired.name);
    const upgrade = { id: this.#world.nextId("upgrade"), version: this.#version, hosts, timeoutMs: upgradeTimeoutMs };
    cluster.requests = { ...cluster.requests, upgrade };
    cluster.generation += 1;
  }

  /** The operator removes a dead voter only if there is no standby, so that healing has to. */
  #operate(options: { readonly mayRestore: boolean }): void {
    const { machines } = this.#world;
    for (const machine of machines) if (machine.desired.membership.kind === "removed") joinAsStandby(machine);
    operate(this.#world, options);
    const store = this.#store();
    if (store !== undefined && !machines.some(isStandby))
      store.members = store.members.filter(
        ({ name, isLearner }) => isLearner || machines.some(({ desired }) => desired.name === name),
      );
  }

  #finishOperations(): void {
    const store = this.#store();
    const { requests, operations } = store?.cluster ?? {};
    if (store === undefined || requests === undefined) return;
    requests.maintenance = undefined;
    const { upgrade } = lifecycleProgress(operations);
    const isRunning = upgrade?.id !== requests.upgrade?.id || upgrade?.phase === "Progressing";
    if (!isRunning && this.#world.machines.some(({ run }) => run?.version !== this.#version))
      this.#requestUpgrade(store);
  }

  #hasConverged(): boolean {
    const { machines } = this.#world;
    const servers = machines.filter(({ desired }) => desired.role === "server");
    const store = this.#store();
    if (store === undefined) return false;
    const { status: rollout, operations } = store.cluster;
    const voters = store.members.filter(({ isLearner }) => !isLearner);
    return (
      machines.every(({ run }) => run?.state.kind === "ready" && run.version === this.#version) &&
      servers.every((server) => this.#world.quorumOf(server) === store) &&
      store.members.length === servers.length &&
      (voters.length % 2 === 1 || voters.length === servers.length) &&
      turnHolder({ rollout, operations }) === undefined
    );
  }

  /** A host reads its orders at the end of a pass, and keeps the last ones while it has no quorum. */
  #rounds(count: number, boots: boolean): void {
    for (let round = 0; round < count; round++) {
      this.simulation.round({ boots });
      for (const machine of this.#world.machines) {
        const { desired, run } = machine;
        const reachable = this.#world.machines.filter((other) => this.#world.reaches(machine, other));
        const sources = desired.role === "agent" ? reachable : [machine];
        const [store] = sources.flatMap((source) => this.#world.quorumOf(source) ?? []);
        const { operations } = store?.cluster ?? {};
        if (run !== undefined && store !== undefined)
          run.orders = operations?.storeId === store.id ? ordersOf(operations, desired.name) : undefined;
      }
    }
  }

  /** The newest store that has a quorum. */
  #store(): Store | undefined {
    return [...this.#world.stores.values()].findLast(({ id }) => this.#world.hasQuorum(id));
  }

  #setCrashChance(chance: number): void {
    this.simulation.crashChance = chance;
    this.leader.crashChance = chance;
  }

  #pick<T>(items: readonly T[]): T {
    return items[this.#rng.int(items.length)]!;
  }
}

function joinAsStandby(machine: SimulatedMachine): void {
  record(machine, { membership: { kind: "joining", staysLearner: true } });
}

function isStandby({ desired: { membership } }: SimulatedMachine): boolean {
  return (membership.kind === "joining" || membership.kind === "member") && membership.staysLearner === true;
}

export function simulateLifecycle(
  seed: number,
  plant: LeaderPlant = {},
): { readonly failure: Failure | undefined; readonly events: ReadonlyMap<string, number> } {
  const run = new LifecycleRun(seed, plant);
  return { failure: outcomeOf(seed, run.simulation, () => run.run()), events: run.leader.events };
}
