// The phase that follows from what is observed of one machine. Changes of the pool's size are in plan-pool.ts.
import { assertNever } from "@triarch/base";
import { isSetAside, type MachinePhase, type PoolMachine } from "./node-pool.ts";
import type { PoolObservation } from "./observation.ts";

export function inPhase(machine: PoolMachine, phase: MachinePhase, message?: string): PoolMachine {
  return { ...machine, phase, message, isIdle: undefined, keptFor: undefined };
}

/** Follows the Node's readiness. It destroys nothing, so it also applies while the pool is paused. */
export function withReadiness(machine: PoolMachine, { nodes }: PoolObservation): PoolMachine {
  const node = nodes.get(machine.name);
  if (node === undefined) return machine;
  const mustUncordon = node.isCordoned ? machine.mustUncordon : undefined;
  if (isSetAside(machine) && !node.isReady) return { ...machine, mustUncordon };
  switch (machine.phase) {
    case "Creating":
    case "Joining":
      return node.isReady && node.isPrepared ? inPhase(machine, "Ready") : machine;
    case "Ready":
    case "NotReady":
    case "Unknown":
      return inPhase({ ...machine, mustUncordon }, node.isReady ? "Ready" : "NotReady");
    default:
      return machine;
  }
}

/** @returns undefined once the machine, its Node and its token are gone */
export function nextPhase(machine: PoolMachine, observed: PoolObservation): PoolMachine | undefined {
  const { policy, nodes } = observed;
  const ageMs = observed.ageMsOf(machine);
  switch (machine.phase) {
    case "Creating":
      return afterCreating(machine, observed);
    case "Joining":
      return ageMs < policy.joinTimeoutMs ? machine : inPhase(machine, "Deleting", "it did not join in time");
    case "Ready":
    case "NotReady":
      return nodes.has(machine.name) ? machine : inPhase(machine, "Deleting", "its Node was deleted");
    case "Draining":
      return afterDraining(machine, observed);
    case "Abandoned":
    case "Unknown":
      return ageMs < policy.providerTimeoutMs ? machine : inPhase(machine, "Deleting", machine.message);
    case "Deleting": {
      const isGone = observed.callOf(machine)?.kind === "succeeded" && !nodes.has(machine.name);
      return isGone && machine.tokenId === undefined ? undefined : machine;
    }
    default:
      return assertNever(machine.phase);
  }
}

/** A create call is never repeated, because the first one may have taken effect. */
function afterCreating(machine: PoolMachine, observed: PoolObservation): PoolMachine {
  const call = observed.callOf(machine);
  if (call?.kind === "running") return machine;
  if (call?.kind === "failed") return inPhase(machine, "Abandoned", call.message);
  if (call?.kind === "succeeded" || observed.listed?.has(machine.name) === true) return inPhase(machine, "Joining");
  if (observed.ageMsOf(machine) < observed.policy.providerTimeoutMs) return machine;
  return inPhase(machine, "Abandoned", "the server that was creating it was lost");
}

function afterDraining(machine: PoolMachine, observed: PoolObservation): PoolMachine {
  const { policy, nodes, drains, isDeleting } = observed;
  const node = nodes.get(machine.name);
  const ageMs = observed.ageMsOf(machine);
  const remaining = drains.get(machine.name);
  if (node === undefined || remaining === "") return inPhase(machine, "Deleting", "it was drained");
  if (!node.isReady && ageMs >= policy.replaceAfterMs) return inPhase(machine, "Deleting", "it is not ready");
  if (machine.isIdle === true && !isDeleting && ageMs >= policy.drainTimeoutMs)
    return inPhase({ ...machine, mustUncordon: true }, "Ready");
  return { ...machine, message: remaining ?? machine.message };
}
