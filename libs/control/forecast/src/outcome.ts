// The outcome for a workload, from the fates of its pods.
import type { Pod, Service } from "@triarch/apimachinery";
import { claimsOf, exclusiveClaims, mobilityOf } from "@triarch/failover";
import { controllerOf, nameOf } from "@triarch/reconcile";
import { cause, type Cause, type Fate } from "./causes.ts";
import type { IndexedState } from "./cluster-state.ts";
import type { Fates } from "./placement.ts";
import type { WorkloadForecast, WorkloadId } from "./report.ts";
import { isServing } from "./workloads.ts";

export interface Workload {
  readonly id: WorkloadId;
  readonly pods: readonly Pod[];
  /** Those that select one of its ready pods. */
  readonly services: readonly { readonly service: Service; readonly backends: readonly Pod[] }[];
}

type Result = Omit<WorkloadForecast, keyof WorkloadId>;

/** Until every kube-proxy avoids a lost node. */
const avoidanceSeconds = 5;
const bestFirst = ["serves", "moves", "unknown", "waits", "unplaceable"];

/** @returns undefined if it loses no pod */
export function outcomeOf(cluster: IndexedState, workload: Workload, fates: Fates): WorkloadForecast | undefined {
  const { id, pods } = workload;
  const own = pods.flatMap((pod) => fates.get(pod) ?? []);
  if (own.length === 0) return undefined;
  const serving = pods.filter(isServing);
  if (serving.length === 0) return { ...id, outcome: "unknown", causes: [cause("notReady")] };
  const hasSurvivor = serving.some((pod) => !fates.has(pod));
  const result = hasSurvivor ? withSurvivors(cluster, workload, fates) : withoutSurvivors(cluster, workload, own);
  return { ...id, ...result, causes: [...new Map(result.causes.map((found) => [found.code, found])).values()] };
}

/** It serves, unless the API has signs that the remaining replicas cannot stand in for the lost ones. */
function withSurvivors(cluster: IndexedState, workload: Workload, fates: Fates): Result {
  const own = workload.pods.flatMap((pod) => fates.get(pod) ?? []);
  const missing = own
    .filter(({ outcome }) => outcome !== "moves" && workload.id.kind !== "DaemonSet")
    .flatMap(({ causes }) => causes);
  const doubts = [
    ...doubtsAboutMembers(cluster, workload, fates),
    ...doubtsAboutServices(workload, fates),
    ...missing.filter(({ code }) => code === "operator"),
  ];
  if (doubts.length > 0) return { outcome: "unknown", causes: [...doubts, ...missing] };
  return { outcome: "serves", seconds: avoidanceSeconds, causes: missing };
}

/** The pods of a StatefulSet or an operator are not interchangeable: one may be the primary, or hold a shard. */
function doubtsAboutMembers(cluster: IndexedState, { id, pods }: Workload, fates: Fates): readonly Cause[] {
  const [first = {}] = pods;
  const owner = cluster.ownerOf(first);
  const hasMembers = id.kind === "StatefulSet" || (owner === undefined && id.kind !== "DaemonSet");
  if (!hasMembers) return [];
  const count = owner?.spec?.replicas ?? pods.length;
  const left = pods.filter((pod) => isServing(pod) && !fates.has(pod)).length;
  const doubts = [cause(2 * left > count ? "members" : "majority", `${left} of ${count} remain`)];
  const operator = controllerOf({ metadata: owner?.metadata ?? {} });
  if (operator !== undefined) doubts.push(cause("operator", `the controller of its ${operator.kind}`));
  return [
    ...doubts,
    ...orderedRestart(
      cluster,
      pods.filter((pod) => fates.has(pod)),
    ),
  ];
}

function doubtsAboutServices({ services }: Workload, fates: Fates): readonly Cause[] {
  const emptied = services.filter(({ backends }) => backends.every((pod) => fates.has(pod)));
  const stale = services.filter(
    ({ service, backends }) =>
      service.spec?.publishNotReadyAddresses === true && backends.some((pod) => fates.has(pod)),
  );
  const about = (code: Cause["code"], found: Workload["services"]): readonly Cause[] =>
    found.length === 0 ? [] : [cause(code, found.map(({ service }) => nameOf(service)).join(", "))];
  return [...about("primary", emptied), ...about("staleAddress", stale)];
}

/** It is down until its first pod is back. */
function withoutSurvivors(cluster: IndexedState, { id, pods }: Workload, own: readonly Fate[]): Result {
  const results = own.map((fate): Result => ({
    outcome: fate.outcome,
    ...(fate.outcome === "moves" && { seconds: Math.ceil(fate.afterMs / 1_000) }),
    causes: fate.causes,
  }));
  // A StatefulSet starts its pods in order, so one that is stuck can hold back the rest.
  const result = results.sort(byOutcome).at(id.kind === "StatefulSet" ? -1 : 0) ?? { outcome: "unknown", causes: [] };
  // More replicas would need the same file server.
  if (result.causes[0]?.code === "fileServer") return result;
  const recovery = result.outcome === "moves" && pods.some(keepsFiles) ? [cause("recovery")] : [];
  const causes = [...result.causes, ...recovery, exposureOf(cluster, pods.filter(isServing))];
  if (id.kind !== "StatefulSet" || own.length === 1) return { ...result, causes };
  return {
    outcome: result.outcome === "moves" ? "unknown" : result.outcome,
    causes: [...causes, cause("coldStart"), ...orderedRestart(cluster, pods)],
  };
}

/** "Add replicas" and "spread them" would give the data of a stateful pod a second writer. */
function exposureOf({ volumeOf }: IndexedState, serving: readonly Pod[]): Cause {
  const [first = {}, second] = serving;
  if (second !== undefined) {
    const isShared = exclusiveClaims(first, volumeOf).some((claim) => claimsOf(second).includes(claim));
    return cause(isShared ? "sharedClaim" : "colocated");
  }
  const hasState = keepsFiles(first) || ["local", "fenced"].includes(mobilityOf(first, volumeOf));
  return cause(hasState ? "oneInstance" : "oneReplica");
}

function keepsFiles({ spec }: Pod): boolean {
  return (spec?.volumes ?? []).some(({ persistentVolumeClaim, nfs, csi }) => persistentVolumeClaim ?? nfs ?? csi);
}

function orderedRestart(cluster: IndexedState, lost: readonly Pod[]): readonly Cause[] {
  const [first = {}] = lost;
  const isOrdered =
    controllerOf(first)?.kind === "StatefulSet" && cluster.ownerOf(first)?.spec?.podManagementPolicy !== "Parallel";
  return isOrdered && lost.length > 1 ? [cause("ordered", "for ever, if the first successor needs the next one")] : [];
}

export function byOutcome(left: Result, right: Result): number {
  const rank = bestFirst.indexOf(left.outcome) - bestFirst.indexOf(right.outcome);
  return rank || (left.seconds ?? 0) - (right.seconds ?? 0) || left.causes.length - right.causes.length;
}
