// A machine with the only copy of a bound claim is not deleted, and is drained only if its volumes can move. Otherwise it
// stays `Ready` or `NotReady`, with `keptFor` set, so that an earlier release still reads the status. One that is not ready
// no longer counts towards the size.
import { onlyCopyRemedy } from "../volumes/only-copies.ts";
import { inPhase } from "./machine-phases.ts";
import { isSetAside, type PoolMachine } from "./node-pool.ts";
import type { PoolObservation } from "./observation.ts";

/** Further claims are named once these are released. */
const claimsNamedMax = 5;

/**
 * A machine that the provider no longer has, and whose node is silent, has nothing left to keep. A list without any machine
 * does not show that, because a broken script prints one too. The next list has the machine's replacement.
 */
function holdsClaims({ name }: PoolMachine, { claims, listed, nodes }: PoolObservation): boolean {
  const isGone = listed !== undefined && listed.size > 0 && !listed.has(name) && nodes.get(name)?.isReady !== true;
  return claims.has(name) && !isGone;
}

/** A drain would leave the only copy of a claim on it. */
export function isTied(machine: PoolMachine, observed: PoolObservation): boolean {
  return holdsClaims(machine, observed) && !observed.movable.has(machine.name);
}

/** @param reason why the pool would otherwise remove it */
export function kept(machine: PoolMachine, reason: string, { claims, nodes }: PoolObservation): PoolMachine {
  const keptFor = (claims.get(machine.name) ?? []).slice(0, claimsNamedMax);
  const phase = nodes.get(machine.name)?.isReady === true ? "Ready" : "NotReady";
  const message = `${reason}, but it has the only copy of ${keptFor.join(", ")}; ${releaseRemedy(keptFor)}`;
  const isCordoned = nodes.get(machine.name)?.isCordoned === true;
  const wasDrained = machine.phase === "Draining" || (machine.phase === "Deleting" && isCordoned);
  const mustUncordon = wasDrained || machine.mustUncordon;
  return { ...inPhase(machine, phase, message), keptFor, mustUncordon };
}

/** Turns back a machine that is on its way out and holds a claim, and gives up one that was set aside and holds none. */
export function withClaimsRespected(machine: PoolMachine, observed: PoolObservation): PoolMachine {
  if (!holdsClaims(machine, observed))
    return isSetAside(machine) ? inPhase(machine, "Deleting", "it is dead") : machine;
  if (isSetAside(machine)) return kept(machine, "it is not ready", observed);
  if (machine.phase === "Draining" && !isTied(machine, observed)) return machine;
  if (!["Draining", "Deleting", "Abandoned"].includes(machine.phase)) return machine;
  return kept(machine, machine.message ?? "it is not needed", observed);
}

export function releaseRemedy(keptFor: readonly string[]): string {
  // Other copies belong to claims that are in use elsewhere, and that must not be deleted.
  const claims = keptFor.filter((entry) => onlyCopyRemedy(entry) === undefined);
  const others = keptFor.flatMap((entry) => onlyCopyRemedy(entry) ?? []);
  return [...others, ...(claims.length > 0 ? [deletionRemedy(claims)] : [])].join("; ");
}

/** @param claims `namespace/name` */
function deletionRemedy(claims: readonly string[]): string {
  const byNamespace = Map.groupBy(
    claims.map((claim) => claim.split("/")),
    ([namespace]) => namespace,
  );
  const commands = [...byNamespace].map(
    ([namespace, keys]) => `\`kubectl delete pvc -n ${namespace} ${keys.map(([, name]) => name).join(" ")}\``,
  );
  return `copy the data that you need, and release the machine with ${commands.join(" and ")}`;
}
