// The next status of a pool. The caller writes it first, conditionally, and only then calls the provider.
//
// Invariants, checked by test/simulation.test.ts:
//  I1. A machine is recorded before it is created, and its record stays until the provider no longer lists it.
//  I2. The plan creates a machine only while the pool has fewer than `desired + replacementsMax` records.
//      Up to `desired` machines that are set aside do not count.
//  I3. A dead machine is given up only while fewer than `replacementsMax` machines are missing or starting.
//  I4. While most nodes look dead, nothing is created, drained or deleted.
//  I5. A machine that exists and has the only copy of a bound claim is not deleted, and is drained only if its
//      volumes can move (kept-machines.ts).
import { isTied, kept, withClaimsRespected } from "./kept-machines.ts";
import { inPhase, nextPhase, withReadiness } from "./machine-phases.ts";
import { isSetAside, type MachinePhase, type NodePoolStatus, type PoolMachine } from "./node-pool.ts";
import type { PoolObservation } from "./observation.ts";

export interface PoolPlan {
  readonly status: Pick<NodePoolStatus, "desired" | "ready" | "state" | "message" | "machines">;
  /** The machines of `status` that are new, and must now be created. */
  readonly created: readonly PoolMachine[];
}

/** The phases that count towards the size, in the order in which a surplus is removed. */
const livePhases: readonly MachinePhase[] = ["NotReady", "Joining", "Ready", "Creating"];
const isLive = (machine: PoolMachine): boolean => livePhases.includes(machine.phase) && !isSetAside(machine);
const hasJoined = (machine: PoolMachine): boolean => isLive(machine) && ["Ready", "NotReady"].includes(machine.phase);

export function planPool(observed: PoolObservation): PoolPlan {
  const { policy, status } = observed;
  const seen = [...status.machines, ...unknownMachines(observed)].map((machine) => withReadiness(machine, observed));
  const bounded = (size: number): number => Math.min(policy.maxSize, Math.max(policy.minSize, size));
  const pause = observed.isDeleting ? undefined : reasonToPause(seen, observed);
  if (pause !== undefined) {
    const paused = { ...summary(seen, bounded(status.desired), observed), state: "Paused", message: pause } as const;
    return { status: paused, created: [] }; // I4
  }

  let machines = seen
    .flatMap((machine) => nextPhase(machine, observed) ?? [])
    .map((machine) => withClaimsRespected(machine, observed)); // I5
  const wasIdle = new Set(seen.filter(({ isIdle }) => isIdle).map(({ name }) => name));
  const returned = machines.filter((machine) => wasIdle.has(machine.name) && isLive(machine)).length;
  const adopted = machines.filter((machine) => hasJoined(machine) && !wasRecorded(machine, observed)).length;
  let desired = bounded(status.desired + returned + adopted + observed.wanted.length);
  if (mayDrainIdle(machines, desired, observed)) {
    desired -= 1;
    machines = machines.map((machine) =>
      machine.name === observed.idle ? { ...inPhase(machine, "Draining", "it is idle"), isIdle: true } : machine,
    );
  }
  machines = withoutDead(withoutSurplus(machines, desired, observed), desired, observed);
  machines = machines.map((machine) =>
    isIdleHolder(machine, desired, observed) ? kept(machine, "it is idle", observed) : machine,
  );
  const created = newMachines(machines, desired, observed);
  return { status: summary([...machines, ...created], desired, observed), created };
}

function wasRecorded({ name }: PoolMachine, { status }: PoolObservation): boolean {
  return status.machines.some((machine) => machine.name === name && machine.phase !== "Unknown");
}

function unknownMachines({ status, listed, nodes }: PoolObservation): readonly PoolMachine[] {
  const recorded = new Set(status.machines.map(({ name }) => name));
  return [...(listed ?? [])]
    .filter((name) => !recorded.has(name))
    .sort()
    .map((name) => ({ name, zone: nodes.get(name)?.zone, phase: "Unknown", message: "the pool has no record of it" }));
}

/** Many nodes rarely die together. More likely the network or the control plane has failed, and new nodes would not help. */
function reasonToPause(machines: readonly PoolMachine[], { nodes, listed }: PoolObservation): string | undefined {
  // A machine that the provider no longer has is known to be gone.
  const isExplained = (machine: PoolMachine): boolean => !hasJoined(machine) || listed?.has(machine.name) === false;
  const explained = new Set(machines.filter(isExplained).map(({ name }) => name));
  const own = new Set(machines.map(({ name }) => name));
  const settled = [...nodes].filter(([name, node]) => node.isReady || !explained.has(name));
  const groups = { pool: settled.filter(([name]) => own.has(name)), cluster: settled };
  for (const [group, members] of Object.entries(groups)) {
    const dead = members.filter(([, node]) => !node.isReady).length;
    if (dead >= 2 && dead * 2 > members.length) {
      const remedy = "check the network, or delete the Nodes that are really gone";
      return `${dead} of the ${group}'s ${members.length} nodes are not ready, so the pool changes nothing; ${remedy}`;
    }
  }
  return undefined;
}

function mayDrainIdle(machines: readonly PoolMachine[], desired: number, observed: PoolObservation): boolean {
  const { policy, idle, wanted } = observed;
  const counted = machines.filter((machine) => !isSetAside(machine));
  const isSettled = counted.length === desired && counted.every(({ phase }) => phase === "Ready");
  const isIdle = counted.some((machine) => machine.name === idle && !isTied(machine, observed));
  return isSettled && desired > policy.minSize && wanted.length === 0 && isIdle;
}

function isIdleHolder(machine: PoolMachine, desired: number, observed: PoolObservation): boolean {
  const isIdle = machine.phase === "Ready" && observed.idleWithClaims.has(machine.name);
  return isIdle && desired > observed.policy.minSize && machine.keptFor === undefined && isTied(machine, observed);
}

function withoutSurplus(machines: readonly PoolMachine[], desired: number, observed: PoolObservation): PoolMachine[] {
  const result = [...machines];
  const reason = observed.isDeleting ? "the pool is being deleted" : "the pool is too large";
  const drainsMax = observed.isDeleting ? Infinity : observed.policy.replacementsMax;
  for (let live = result.filter(isLive); live.length > desired; live = result.filter(isLive)) {
    const inZone = (machine: PoolMachine): number => live.filter(({ zone }) => zone === machine.zone).length;
    const staysInService = (machine: PoolMachine): boolean => machine.phase !== "NotReady" && isTied(machine, observed);
    const rank = (machine: PoolMachine): number => {
      if (staysInService(machine)) return livePhases.length + 1;
      return observed.movable.has(machine.name) ? livePhases.length : livePhases.indexOf(machine.phase);
    };
    const surplus = live
      .toSorted((left, right) => rank(left) - rank(right) || inZone(right) - inZone(left))
      .slice(0, live.length - desired);
    const [chosen] = surplus;
    if (chosen === undefined || chosen.phase === "Creating") break;
    if (staysInService(chosen))
      return result.map((machine) => (surplus.includes(machine) ? kept(machine, reason, observed) : machine));
    if (isTied(chosen, observed)) {
      result[result.indexOf(chosen)] = kept(chosen, reason, observed);
      continue;
    }
    const needsDrain = observed.nodes.has(chosen.name);
    if (needsDrain && result.filter(({ phase }) => phase === "Draining").length >= drainsMax) break;
    result[result.indexOf(chosen)] = inPhase(chosen, needsDrain ? "Draining" : "Deleting", reason);
  }
  return result;
}

function withoutDead(machines: readonly PoolMachine[], desired: number, observed: PoolObservation): PoolMachine[] {
  const { policy, nodes } = observed;
  const isInMaintenance = ({ name, mustUncordon }: PoolMachine): boolean =>
    nodes.get(name)?.isCordoned === true && mustUncordon === undefined;
  const inFlight = Math.max(0, desired - machines.filter(hasJoined).length);
  const dead = machines
    .filter((machine) => machine.phase === "NotReady" && observed.ageMsOf(machine) >= policy.replaceAfterMs)
    .filter((machine) => !isInMaintenance(machine) && !isSetAside(machine))
    .slice(0, Math.max(0, policy.replacementsMax - inFlight)); // I3
  return machines.map((machine) =>
    dead.includes(machine) ? withClaimsRespected(inPhase(machine, "Deleting", "it is dead"), observed) : machine,
  );
}

/** Abandoned machines count against the limit, which also spaces out the calls to a provider that keeps failing. */
function newMachines(machines: readonly PoolMachine[], desired: number, observed: PoolObservation): PoolMachine[] {
  const { policy, wanted, listed } = observed;
  // Without a list, the provider may hold machines that the pool does not know.
  if (listed === undefined) return [];
  const live = machines.filter(isLive);
  const setAside = Math.min(desired, machines.filter(isSetAside).length);
  const recordsFree = desired + policy.replacementsMax + setAside - machines.length; // I2
  const count = Math.min(desired - live.length, recordsFree, observed.createsMax);
  const created: PoolMachine[] = [];
  for (let i = 0; i < count; i++) {
    const zone = wanted[i] ?? emptiestZone(policy.zones, [...live, ...created]);
    created.push({ ...observed.newMachine(), zone, phase: "Creating" });
  }
  return created;
}

function emptiestZone(zones: readonly string[], machines: readonly PoolMachine[]): string | undefined {
  const size = (zone: string): number => machines.filter((machine) => machine.zone === zone).length;
  return zones.toSorted((left, right) => size(left) - size(right))[0];
}

function summary(machines: readonly PoolMachine[], desired: number, observed: PoolObservation): PoolPlan["status"] {
  const ready = machines.filter(({ phase }) => phase === "Ready").length;
  const counts = { desired, ready, machines };
  for (const machine of machines) {
    const call = observed.callOf(machine);
    const failure = machine.phase === "Abandoned" ? machine.message : call?.kind === "failed" && call.message;
    if (typeof failure === "string") return { ...counts, state: "Failing", message: `${machine.name}: ${failure}` };
  }
  const others = machines.filter(({ keptFor }) => keptFor === undefined);
  const waiting = others.find(({ phase }) => phase !== "Ready");
  const firstKept = machines.find(({ keptFor }) => keptFor !== undefined);
  const message =
    waiting === undefined
      ? firstKept && `${firstKept.name} is kept: ${firstKept.message}`
      : [`${waiting.name} is ${waiting.phase}`, waiting.message ?? []].flat().join(": ");
  if (observed.isDeleting) return { ...counts, state: "Deleting", message: message ?? "" };
  const isComplete = waiting === undefined && ready >= desired && others.length <= desired;
  return { ...counts, state: isComplete ? "Ready" : "Progressing", message: message ?? "" };
}
