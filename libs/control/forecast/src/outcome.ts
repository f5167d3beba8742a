// The outcome for a workload, from the fates of its pods.
import type { Pod } from "@triarch/apimachinery";
import { controllerOf, nameOf } from "@triarch/reconcile";
import { cause, type Cause, type Fate } from "./causes.ts";
import type { IndexedState } from "./cluster-state.ts";
import type { Fates } from "./placement.ts";
import type { WorkloadForecast, WorkloadId } from "./report.ts";
import { backendsOf } from "./services.ts";
import { isServing } from "./workloads.ts";

export interface Workload {
  readonly id: WorkloadId;
  readonly pods: readonly Pod[];
}

/** Until every kube-proxy avoids a lost node. */
const avoidanceSeconds = 5;
const bestFirst = ["serves", "moves", "unknown", "waits", "unplaceable"];

export class Outcomes {
  readonly #cluster: IndexedState;
  /** Each Service is listed under one of its pods, which is enough to find those that lose all. */
  readonly #services: ReadonlyMap<Pod | undefined, readonly { name: string; backends: readonly Pod[] }[]>;

  constructor(cluster: IndexedState) {
    this.#cluster = cluster;
    const services = cluster.state.services.map((item) => ({
      name: nameOf(item),
      backends: backendsOf(cluster, item),
    }));
    this.#services = Map.groupBy(services, ({ backends }) => backends[0]);
  }

  /** A workload serves while one of its pods does, so it is down until the first is back. */
  of(workload: Workload, fates: Fates): WorkloadForecast | undefined {
    const { id, pods } = workload;
    const own = pods.flatMap((pod) => fates.get(pod) ?? []);
    if (own.length === 0) return undefined;
    // The survivors of an operator's workload may be replicas that accept no writes.
    const undecided = own.filter(({ causes }) => causes.some(({ code }) => code === "operator"));
    if (undecided.length > 0) return { ...id, outcome: "unknown", causes: causesOf(undecided) };
    const serving = pods.filter(isServing);
    if (serving.some((pod) => !fates.has(pod))) {
      const missing = causesOf(own.filter(({ outcome }) => outcome !== "moves" && id.kind !== "DaemonSet"));
      const doubts = this.#doubtsAboutSurvivors(workload, fates);
      if (doubts.length > 0) return { ...id, outcome: "unknown", causes: [...doubts, ...missing] };
      return { ...id, outcome: "serves", seconds: avoidanceSeconds, causes: missing };
    }
    if (serving.length === 0) return { ...id, outcome: "unknown", causes: [cause("notReady")] };
    const exposure = cause(serving.length > 1 ? "colocated" : "oneReplica");
    const results = own.map((fate): WorkloadForecast => ({
      ...id,
      outcome: fate.outcome,
      ...(fate.outcome === "moves" && { seconds: Math.ceil(fate.afterMs / 1_000) }),
      // More replicas would need the same file server.
      causes: fate.causes[0]?.code === "fileServer" ? fate.causes : [...fate.causes, exposure],
    }));
    // A StatefulSet starts its pods in order, so one that is stuck can hold back the rest.
    return results.sort(byOutcome).at(id.kind === "StatefulSet" ? -1 : 0);
  }

  /** The signs in the API that the remaining replicas cannot stand in for the lost ones. */
  #doubtsAboutSurvivors({ id, pods }: Workload, fates: Fates): readonly Cause[] {
    const emptied = pods
      .flatMap((pod) => this.#services.get(pod) ?? [])
      .filter(({ backends }) => backends.every((pod) => fates.has(pod)));
    const doubts = emptied.length === 0 ? [] : [cause("primary", emptied.map(({ name }) => name).join(", "))];
    if (id.kind !== "StatefulSet") return doubts;
    const owner = this.#cluster.ownerOf(pods[0] ?? {});
    const members = owner?.spec?.replicas ?? pods.length;
    const left = pods.filter((pod) => isServing(pod) && !fates.has(pod)).length;
    if (2 * left <= members) doubts.push(cause("majority", `${left} of ${members} remain`));
    const operator = controllerOf({ metadata: owner?.metadata ?? {} });
    if (operator !== undefined) doubts.push(cause("operator", `the controller of its ${operator.kind}`));
    return doubts;
  }
}

function causesOf(fates: readonly Fate[]): readonly Cause[] {
  return [...new Map(fates.flatMap(({ causes }) => causes).map((found) => [found.code, found])).values()];
}

export function byOutcome(left: WorkloadForecast, right: WorkloadForecast): number {
  const rank = bestFirst.indexOf(left.outcome) - bestFirst.indexOf(right.outcome);
  return rank || (left.seconds ?? 0) - (right.seconds ?? 0) || left.causes.length - right.causes.length;
}
