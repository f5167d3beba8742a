// One seeded run: up to five hosts form a cluster, go through accidents with crashes between any two actions, and must
// then converge. The real `planHost` and `planRollout` make every decision.
import { isDeepStrictEqual } from "node:util";
import { seededRng, type Rng } from "@triarch/base";
import { accident, addHost, copyOf, operate } from "./accidents.ts";
import { execute } from "./execute.ts";
import { observe, peerOf } from "./observe.ts";
import { Violation, World, type SimulatedMachine } from "./world.ts";
import { planHost } from "../../src/host/plan-host.ts";
import type { DesiredHost } from "../../src/model/desired.ts";
import { compareIncarnations } from "../../src/model/incarnation.ts";
import type { ObservedHost } from "../../src/model/observed.ts";
import type { HostAction } from "../../src/model/plan.ts";
import { planRollout } from "../../src/rollout/plan-rollout.ts";
import { sameSettings } from "../../src/settings/shared-settings.ts";

const accidentsPerRun = 25;
const convergenceRoundsMax = 300;
/** The operator restores only after the hosts have had this long to find each other. */
const patienceRounds = 40;

/** Changes what the plan sees, to plant a fault. */
export type Plant = (desired: DesiredHost, observed: ObservedHost) => ObservedHost;

export interface Hooks {
  readonly plant?: Plant | undefined;
}

export interface Failure {
  readonly violation: string;
  readonly trace: readonly string[];
}

export class Simulation {
  /** After each action. */
  crashChance = 0;
  readonly world = new World();
  readonly trace: string[] = [];
  readonly #rng: Rng;
  readonly #plant: Plant;

  constructor(seed: number, { plant = (_, observed) => observed }: Hooks) {
    this.#rng = seededRng(seed);
    this.#plant = plant;
  }

  run(): void {
    const { world } = this;
    const servers = [1, 2, 3, 3, 3, 4, 5][this.#rng.int(7)]!;
    for (let n = 1; n <= Math.min(5, servers + 1); n++) addHost(world, `h${n}`, n <= servers ? "server" : "agent");
    this.crashChance = 0.05;
    for (let rounds = this.#rng.int(30); rounds > 0; rounds--) this.round({ boots: true });
    for (let count = 0; count < accidentsPerRun; count++) {
      this.trace.push(accident(world, this.#rng));
      if (this.#rng.int(8) === 0) this.#startCopy();
      if (this.#rng.int(4) === 0) operate(world, { mayRestore: false });
      for (let rounds = this.#rng.int(6); rounds > 0; rounds--) this.round({ boots: this.#rng.int(2) === 0 });
    }
    this.#converge();
  }

  #converge(): void {
    const { world } = this;
    this.crashChance = 0;
    for (const machine of world.machines) Object.assign(machine, { side: 0, clockOffsetMs: 0 });
    for (let round = 1; !this.#hasConverged(); round++) {
      if (round > convergenceRoundsMax)
        throw new Violation(`no convergence: ${JSON.stringify(world.machines.map(({ run }) => run?.state))}`);
      const mayRestore = round % patienceRounds === 0;
      if (mayRestore) this.#requireLostMajority();
      operate(world, { mayRestore });
      this.round({ boots: true });
    }
  }

  /** A restore must not paper over hosts that have their data and fail to find each other. */
  #requireLostMajority(): void {
    const { machines, stores } = this.world;
    const newest = machines
      .map(({ desired }) => desired.incarnation)
      .sort(compareIncarnations)
      .at(-1)!;
    const store = stores.get(newest.storeId || "first")!;
    const voters = store.members.filter(({ isLearner }) => !isLearner);
    const hasData = ({ desired, disk }: SimulatedMachine, id: string) =>
      desired.endpoint.id === id && disk.data?.memberId === id;
    const intact = voters.filter(({ id }) => machines.some((machine) => hasData(machine, id)));
    if (intact.length * 2 > voters.length && !this.world.hasQuorum(store.id))
      throw new Violation("an intact majority has no quorum");
  }

  #hasConverged(): boolean {
    const { machines } = this.world;
    const servers = machines.filter(({ desired }) => desired.role === "server");
    const store = this.world.quorumOf(servers[0]!);
    const { status, generation } = store?.cluster ?? {};
    if (store === undefined || status?.storeId !== store.id || status.observedGeneration !== generation) return false;
    const isCurrent = ({ desired, run, address }: SimulatedMachine) =>
      run?.state.kind === "ready" &&
      desired.address.current === address &&
      (desired.incarnation.storeId || "first") === store.id &&
      desired.servers.length === servers.length &&
      sameSettings(desired.settings.shared ?? { timing: "unknown" }, status.settled);
    const isSettled =
      status.phase !== "Progressing" && status.phase !== "RollingBack" && status.settled.timing !== "broken";
    return (
      isSettled &&
      machines.every(isCurrent) &&
      store.members.length === servers.length &&
      servers.every((server) => this.world.quorumOf(server) === store)
    );
  }

  round({ boots }: { readonly boots: boolean }): void {
    const { world } = this;
    const order = world.machines
      .map((machine) => ({ machine, rank: this.#rng.next() }))
      .sort((left, right) => left.rank - right.rank);
    for (const { machine } of order) {
      if (boots) world.boot(machine);
      this.#pass(machine);
    }
    this.#coordinate();
    for (const { run } of world.machines) if (this.#rng.int(2) === 0) run?.callers.clear();
    world.tick();
  }

  #pass(machine: SimulatedMachine): void {
    const { world } = this;
    let previous: readonly string[] = [];
    for (let step = 0; step < 20 && machine.run !== undefined; step++) {
      const { observed, responding } = observe(world, machine);
      const { actions, state } = planHost(
        machine.desired,
        this.#plant(machine.desired, observed),
        world.nowMs + machine.clockOffsetMs,
      );
      machine.run.state = state;
      const texts = actions.map((action) => JSON.stringify(action));
      if (actions.length === 0 || isDeepStrictEqual(texts, previous)) return this.#requireCurrent(machine, responding);
      previous = texts;
      for (const [index, action] of actions.entries()) {
        this.trace.push(`  ${machine.desired.name}: ${texts[index]}`);
        this.#executeSafely(machine, action, observed);
        if (this.#rng.next() < this.crashChance) machine.run = undefined;
      }
    }
  }

  /** With one or two voters, any restart interrupts the quorum. A superseded store is meant to lose it. */
  #executeSafely(machine: SimulatedMachine, action: HostAction, observed: ObservedHost): void {
    const { world } = this;
    const storeId = machine.desired.incarnation.storeId || "first";
    const voters = world.stores.get(storeId)?.members.filter(({ isLearner }) => !isLearner).length ?? 0;
    const isRestart = action.kind === "run" || action.kind === "restart";
    const mayInterrupt = isRestart && voters <= 2;
    const affectsQuorum =
      isRestart || ["stop", "promote", "remove-member", "update-member", "set-store-aside"].includes(action.kind);
    const hadQuorum = affectsQuorum && !mayInterrupt && world.hasQuorum(storeId);
    execute(world, machine, action, observed);
    if (hadQuorum && !world.hasQuorum(storeId))
      throw new Violation(`${machine.desired.name} lost the quorum by its own ${action.kind}`);
  }

  #requireCurrent({ desired, run }: SimulatedMachine, responding: readonly SimulatedMachine[]): void {
    const known = [desired, ...responding.map((other) => other.desired)].map(({ incarnation }) => incarnation);
    const newest = known.sort(compareIncarnations).at(-1)!;
    if (run?.apiserver !== undefined && run.apiserver.storeId !== (newest.storeId || "first")) {
      throw new Violation(`${desired.name} serves a superseded store although it reaches a host that knows`);
    }
  }

  #coordinate(): void {
    const { world } = this;
    for (const store of world.stores.values()) {
      const isVoter = ({ run }: SimulatedMachine) =>
        store.members.some(({ id, isLearner }) => id === run?.apiserver?.memberId && !isLearner);
      const electable = world.machines.filter((machine) => isVoter(machine) && world.quorumOf(machine) === store);
      const leader = electable.find(({ run }) => run?.apiserver?.memberId === store.leaderId) ?? electable[0];
      if (leader === undefined) continue;
      const voters = store.members
        .filter(({ isLearner }) => !isLearner)
        .map(({ id, name }) => {
          const machine = world.machines.find(
            (other) => other.desired.endpoint.id === id && world.reaches(leader, other),
          );
          return { name, report: machine && peerOf(world, machine) };
        });
      const plan = planRollout({
        ...store.cluster,
        problem: undefined,
        storeId: store.id,
        own: peerOf(world, leader),
        voters,
        turnAgeMs: 0,
      });
      if (plan.status !== undefined) store.cluster.status = plan.status;
      if (plan.spec !== undefined)
        Object.assign(store.cluster, { spec: plan.spec, generation: store.cluster.generation + 1 });
      if (plan.spec ?? plan.status) this.trace.push(`  rollout in ${store.id}: ${JSON.stringify(plan)}`);
    }
  }

  #startCopy(): void {
    const { world } = this;
    const original = world.machines.find(
      (machine) => world.isServerUp(machine) && machine.run?.groups.has("port") && world.reaches(machine, machine),
    );
    // The copy of a superseded server may as well be the one that rejoins.
    const supersedes = ({ desired }: SimulatedMachine) =>
      compareIncarnations(desired.incarnation, original!.desired.incarnation) > 0;
    if (original === undefined || world.machines.some(supersedes)) return;
    const copy = copyOf(world, original);
    this.trace.push(`a copy of ${original.desired.name} starts`);
    world.machines.push(copy);
    this.#pass(copy);
    world.machines.pop();
  }
}

/** @returns undefined if every promise held */
export function simulate(seed: number, plant?: Plant): Failure | undefined {
  const simulation = new Simulation(seed, { plant });
  return outcomeOf(seed, simulation, () => simulation.run());
}

function outcomeOf(seed: number, simulation: Simulation, run: () => void): Failure | undefined {
  try {
    run();
    return undefined;
  } catch (error) {
    if (!(error instanceof Violation)) throw error;
    return {
      violation: `seed ${seed}: ${error.message}`,
      trace: [...simulation.trace, ...simulation.world.describe()],
    };
  }
}
