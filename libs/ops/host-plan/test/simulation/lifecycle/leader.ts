// The leader's tasks for maintenance, upgrades and healing in the simulated world. The real plans decide, and every
// decision is checked against what is true in the world.
import type { Rng } from "@triarch/base";
import { failuresTolerated } from "../../../src/index.ts";
import * as lifecycle from "../../../src/lifecycle/index.ts";
import { turnHolder, type OperationProgress } from "../../../src/model/operations.ts";
import { peerOf } from "../observe.ts";
import { Violation, type SimulatedMachine, type Store, type World } from "../world.ts";

const replaceAfterMs = 40_000;

/** Changes what the plans see, to plant a fault. */
export interface LeaderPlant {
  readonly mayTakeTurn?: boolean;
  readonly excused?: readonly string[];
  /** How much faster the leader's timers run than time. */
  readonly clockRate?: number;
  readonly isReady?: boolean;
}

interface Pass {
  readonly store: Store;
  readonly leader: SimulatedMachine;
  readonly servers: readonly lifecycle.ServerFacts[];
  readonly mayTakeTurn: boolean;
  readonly progress: lifecycle.LifecycleProgress;
  readonly agesMs: (conditions: readonly string[]) => ReadonlyMap<string, number>;
  readonly write: (progress: OperationProgress | undefined) => void;
}

export class SimulatedLeader {
  /** How often each kind of event happened, so that a test can tell that the runs reach it. */
  readonly events = new Map<string, number>();
  crashChance = 0;
  readonly #world: World;
  readonly #rng: Rng;
  readonly #trace: string[];
  readonly #plant: LeaderPlant;
  /** By supervisor run and task, because a restart loses them. */
  readonly #timers = new Map<string, lifecycle.ConditionTimers>();
  /** When each member last followed a leader. */
  readonly #followedAtMs = new Map<string, number>();

  constructor(parts: { world: World; rng: Rng; trace: string[]; plant: LeaderPlant }) {
    this.#world = parts.world;
    this.#rng = parts.rng;
    this.#trace = parts.trace;
    this.#plant = parts.plant;
  }

  /** The leader may crash after any write. */
  lead(store: Store, leader: SimulatedMachine): void {
    const { cluster } = store;
    store.leaderId = leader.desired.endpoint.id;
    if (cluster.operations?.storeId !== store.id)
      Object.assign(cluster, { requests: {}, operations: { storeId: store.id, progress: {} } });
    for (const id of this.#following(leader)) this.#followedAtMs.set(id, this.#world.nowMs);
    const tasks = {
      maintenance: this.#maintain.bind(this),
      upgrade: this.#upgrade.bind(this),
      healing: this.#heal.bind(this),
    };
    for (const [name, task] of Object.entries(tasks))
      if (leader.run !== undefined) task(this.#pass(store, leader, name));
  }

  #pass(store: Store, leader: SimulatedMachine, task: string): Pass {
    const { cluster } = store;
    const key = `${leader.run?.id} ${task}`;
    const timers = this.#timers.get(key) ?? new lifecycle.ConditionTimers();
    this.#timers.set(key, timers);
    const holder = turnHolder({ rollout: cluster.status, operations: cluster.operations });
    const reports = this.#world.machines
      .filter((machine) => this.#world.reaches(leader, machine))
      .map((machine) => reportOf(this.#world, machine));
    const servers = lifecycle.serverFacts(store.members, reports);
    return {
      store,
      leader,
      servers: servers.map((server) => ({ ...server, isReady: this.#plant.isReady ?? server.isReady })),
      mayTakeTurn: this.#plant.mayTakeTurn ?? (holder ?? task) === task,
      progress: lifecycle.lifecycleProgress(cluster.operations),
      agesMs: (conditions) => timers.observe(conditions, this.#world.nowMs * (this.#plant.clockRate ?? 1)),
      write: (progress) => {
        if (JSON.stringify(progress) === JSON.stringify(cluster.operations?.progress[task])) return;
        this.#trace.push(`  ${task} on ${leader.desired.name}: ${JSON.stringify(progress)}`);
        cluster.operations = { storeId: store.id, progress: { ...cluster.operations?.progress, [task]: progress } };
        const all = [cluster.status, ...Object.values(cluster.operations.progress)];
        if (all.filter((each) => each?.turn !== undefined).length > 1)
          throw new Violation("two operations have a turn");
        if (this.#rng.next() < this.crashChance) leader.run = undefined;
      },
    };
  }

  #maintain({ store, leader, servers, mayTakeTurn, progress, write }: Pass): void {
    const request = lifecycle.parseMaintenanceRequest(store.cluster.requests?.maintenance);
    const before = lifecycle.hostsInMaintenance(store.cluster.operations);
    const following = this.#following(leader);
    write(lifecycle.planMaintenance({ request, progress: progress.maintenance, servers, mayTakeTurn, cordoned: [] }));
    const admitted = lifecycle.hostsInMaintenance(store.cluster.operations);
    const voters = store.members.filter(({ isLearner }) => !isLearner);
    if (voters.some(({ name }) => admitted.includes(name) && !before.includes(name))) {
      this.#count("maintenance");
      const remaining = voters.filter(({ id, name }) => following.includes(id) && !admitted.includes(name));
      if (remaining.length * 2 <= voters.length) throw new Violation("a maintenance puts the quorum at risk"); // M1
    }
    store.leaderId = lifecycle.successorOf(leader.desired.name, servers, admitted)?.id ?? store.leaderId;
  }

  #upgrade({ store, leader, servers, mayTakeTurn, progress: { upgrade }, agesMs, write }: Pass): void {
    const request = lifecycle.parseUpgradeRequest(store.cluster.requests?.upgrade);
    if (request === undefined) return write(undefined);
    const condition = lifecycle.upgradeCondition(upgrade);
    const next = lifecycle.planUpgrade({
      request,
      progress: upgrade,
      hosts: [...servers, ...agentFacts(this.#world)],
      leader: leader.desired.name,
      mayTakeTurn,
      waitedMs: agesMs([condition]).get(condition) ?? 0,
    });
    if (next.phase !== upgrade?.phase) this.#count(`upgrade ${next.phase}`);
    if (next.turn !== undefined && next.turn !== upgrade?.turn) {
      if (upgrade?.id === next.id && upgrade.phase === "Failed") throw new Violation("a failed upgrade went on"); // U3
      this.#checkUpgradeTurn(store, leader, { ...request, turn: next.turn });
    }
    write(next);
  }

  #checkUpgradeTurn(
    { members }: Store,
    leader: SimulatedMachine,
    { turn, hosts, version }: lifecycle.UpgradeRequest & { readonly turn: string },
  ): void {
    const isServer = members.some(({ name }) => name === turn);
    const following = this.#following(leader);
    if (isServer && members.some(({ id, isLearner }) => !isLearner && !following.includes(id)))
      throw new Violation(`${turn} may restart while a voter is down`); // U1
    const others = members.filter(({ name }) => name !== turn && hosts.includes(name));
    const isBehind = ({ desired, run }: SimulatedMachine) =>
      run?.version !== version && others.some(({ id }) => id === desired.endpoint.id);
    if ((!isServer || turn === leader.desired.name) && this.#world.machines.some(isBehind))
      throw new Violation(`${turn} restarts before another server`); // U2
  }

  #heal({ store, leader, servers, mayTakeTurn, progress, agesMs, write }: Pass): void {
    const { status: rollout, operations } = store.cluster;
    const following = this.#following(leader);
    const view = {
      progress: progress.healing,
      servers,
      leader: leader.desired.name,
      down: servers.filter(({ id }) => !following.includes(id)).map(({ id }) => id),
      excused: this.#plant.excused ?? lifecycle.excusedHosts({ rollout, operations }),
      mayTakeTurn,
      replaceAfterMs,
    };
    const { progress: next, action } = lifecycle.planHealing(view, agesMs(lifecycle.healingConditions(view)));
    write(next);
    if (action === undefined || leader.run === undefined) return;
    this.#trace.push(`  healing: ${JSON.stringify(action)}`);
    this.#count(action.kind);
    if (action.kind !== "promote") this.#checkRemoval(store, action);
    const tolerated = (): number => {
      const voters = store.members.filter(({ isLearner }) => !isLearner);
      return failuresTolerated(voters.length, voters.filter(({ id }) => following.includes(id)).length);
    };
    const before = tolerated();
    store.members = store.members
      .filter(({ id }) => action.kind === "promote" || id !== action.voter.id)
      .map((member) => (member.id === action.standby.id ? { ...member, isLearner: false } : member));
    if (tolerated() < before) throw new Violation(`after the ${action.kind}, fewer failures are tolerated`); // H1
  }

  #checkRemoval({ cluster }: Store, { kind, voter }: Exclude<lifecycle.HealingAction, { kind: "promote" }>): void {
    if (lifecycle.hostsInMaintenance(cluster.operations).includes(voter.name))
      throw new Violation(`${voter.name} lost its vote during its maintenance`); // H2
    if (kind === "replace" && this.#world.nowMs - (this.#followedAtMs.get(voter.id) ?? 0) < replaceAfterMs)
      throw new Violation(`${voter.name} was replaced before its time`); // H2
    const { membership } = this.#world.machines.find(({ desired }) => desired.name === voter.name)?.desired ?? {};
    if (kind === "exchange" && (membership?.kind !== "member" || membership.staysLearner !== true))
      throw new Violation(`${voter.name} lost its vote, and will not return`); // H3
  }

  #following(leader: SimulatedMachine): readonly string[] {
    return this.#world.connected(leader).flatMap(({ run }) => run?.master?.memberId ?? []);
  }

  #count(event: string): void {
    this.events.set(event, (this.events.get(event) ?? 0) + 1);
  }
}

function reportOf(world: World, machine: SimulatedMachine) {
  const { desired, run, zone = "", installed } = machine;
  const { membership } = desired;
  const staysLearner = membership.kind === "member" && membership.staysLearner === true;
  return {
    ...peerOf(world, machine),
    version: run?.version ?? "",
    installedVersion: installed,
    zone,
    isStandby: staysLearner && membership.isLearner,
    acceptsDemotion: staysLearner && !membership.isLearner,
    problems: [],
  };
}

function agentFacts({ machines }: World): readonly lifecycle.HostFacts[] {
  return machines
    .filter(({ desired }) => desired.role === "agent")
    .map(({ desired: { name }, run, installed }) => ({
      name,
      role: "agent",
      isReady: run?.state.kind === "ready",
      version: run?.version,
      installedVersion: installed,
    }));
}
