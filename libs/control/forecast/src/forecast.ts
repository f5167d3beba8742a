// What the loss of each machine, each zone and all servers would do to each workload. Pure.
import type { Pod } from "@triarch/apimachinery";
import { claimsOf, conditionOf, guardTiming, isFencedInPlace, mobilityOf } from "@triarch/failover";
import { isBeingDeleted, nameOf } from "@triarch/reconcile";
import { cause, stuck } from "./causes.ts";
import { IndexedState, type ClusterState } from "./cluster-state.ts";
import { departureOf } from "./departure.ts";
import { Dependencies } from "./dependencies.ts";
import { Loss } from "./loss.ts";
import { byOutcome, outcomeOf, type Workload } from "./outcome.ts";
import { Placer, type Fates } from "./placement.ts";
import { afterQuotas } from "./quotas.ts";
import { idText, type DownWorkload, type Forecast, type LossForecast, type WorkloadForecast } from "./report.ts";
import { backendsOf } from "./services.ts";
import { Standbys, type Takeovers } from "./standbys.ts";
import { afterFileServers, afterLossOf, fileServers, localClaims, opaqueDrivers } from "./storage.ts";
import { afterAdmission, podWebhooks } from "./webhooks.ts";
import { workloadOf } from "./workloads.ts";

type LossName = Pick<LossForecast, "kind" | "name" | "machines">;

const zoneLabel = "topology.kubernetes.io/zone";

/** @param namespace limits what is reported. The pods of the others still compete for nodes. */
export function forecast(
  state: ClusterState,
  { namespace }: { readonly namespace?: string | undefined } = {},
): Forecast {
  const cluster = new IndexedState(state);
  const placer = new Placer(cluster);
  const standbys = new Standbys(cluster);
  const webhooks = podWebhooks(cluster);
  const servers = fileServers(cluster);
  const isShown = (item: { readonly namespace: string }): boolean => item.namespace === (namespace ?? item.namespace);
  const workloads = workloadsOf(cluster);
  const dependencies = new Dependencies(state, workloads);
  const claims = localClaims(cluster).filter(({ claim }) => isShown(claim));
  const losses = lossesOf(state).map((named): LossForecast => {
    const loss = new Loss(state, named.machines);
    const takeovers = standbys.after(loss);
    const trials = placer
      .place(loss, afterQuotas(cluster, departures(cluster, loss, takeovers)), takeovers)
      .map((fates) => afterFileServers(afterAdmission(fates, webhooks, state.distanceMs ?? 0), loss, servers));
    const worst = new Map<Workload, WorkloadForecast>();
    for (const workload of workloads) {
      const result = worstOf(trials.flatMap((fates) => outcomeOf(cluster, workload, fates) ?? []));
      if (result !== undefined) worst.set(workload, result);
    }
    return {
      ...named,
      keepsQuorum: loss.keepsQuorum,
      workloads: dependencies
        .spread(worst, loss)
        .filter(isShown)
        .sort((left, right) => byOutcome(right, left)),
      claims: claims
        .filter(({ nodes }) => nodes.some((node) => loss.machines.has(node)))
        .map(({ claim, volume }) => {
          const standby = takeovers.get(volume)?.standby;
          return { ...afterLossOf(state, loss.machines, claim), ...(standby && { standby }) };
        }),
    };
  });
  const shown = workloads.filter(({ id }) => isShown(id));
  const drivers = opaqueDrivers(
    cluster,
    shown.flatMap(({ pods }) => pods),
  );
  const down = downWorkloads(cluster, workloads, claims).filter(isShown);
  const allServers = new Set(state.servers.map(({ name }) => name));
  return {
    workloads: shown.map(({ id }) => id),
    losses,
    claims: claims.map(({ claim }) => afterLossOf(state, allServers, claim)),
    drivers,
    nodesWithoutWatchdog: nodesWithoutWatchdog(state),
    ...(down.length > 0 && { down }),
  };
}

function downWorkloads(
  { state }: IndexedState,
  placed: readonly Workload[],
  claims: ReturnType<typeof localClaims>,
): readonly DownWorkload[] {
  const placedIds = new Set(placed.map(({ id }) => idText(id)));
  const nodesOf = new Map(claims.map(({ claim, nodes }) => [`${claim.namespace}/${claim.name}`, nodes]));
  const unplaced = state.pods.filter(
    (pod) => !isBeingDeleted(pod) && conditionOf(pod, "PodScheduled")?.status === "False",
  );
  return [...Map.groupBy(unplaced, (pod) => idText(workloadOf(pod)))]
    .filter(([id]) => !placedIds.has(id))
    .map(([, pods]) => ({
      ...workloadOf(pods[0] ?? {}),
      machines: [...new Set(pods.flatMap(claimsOf).flatMap((claim) => nodesOf.get(claim) ?? []))].sort(),
    }));
}

/** A guard adds its watchdog's timeout to the time within which its pods stop. */
function nodesWithoutWatchdog({ guards }: ClusterState): readonly string[] {
  const without = guards.filter(
    ({ commitment }) => commitment !== undefined && commitment.stopMs <= guardTiming.stopMs,
  );
  return without.map(({ node }) => node).sort();
}

function worstOf(results: readonly WorkloadForecast[]): WorkloadForecast | undefined {
  const worst = results.toSorted(byOutcome).at(-1);
  if (worst === undefined || results.every(({ outcome }) => outcome === worst.outcome)) return worst;
  return { ...worst, causes: [...worst.causes, cause("race")] };
}

function workloadsOf(cluster: IndexedState): readonly Workload[] {
  const idOf = (pod: Pod): string => idText(workloadOf(pod));
  const selections = cluster.state.services.flatMap((service) => {
    const backends = backendsOf(cluster, service);
    return [...new Set(backends.map(idOf))].map((id) => ({ id, service, backends }));
  });
  const services = Map.groupBy(selections, ({ id }) => id);
  const groups = Map.groupBy(
    cluster.pods.filter((pod) => !isBeingDeleted(pod)),
    idOf,
  );
  return [...groups].map(([id, pods]) => ({ id: workloadOf(pods[0] ?? {}), pods, services: services.get(id) ?? [] }));
}

function lossesOf({ servers, nodes }: ClusterState): readonly LossName[] {
  const zones = new Map(servers.map(({ name, zone }) => [name, zone]));
  for (const node of nodes)
    zones.set(nameOf(node), node.metadata?.labels?.[zoneLabel] ?? zones.get(nameOf(node)) ?? "");
  const names = [...zones.keys()].sort();
  const byZone = [...Map.groupBy(names, (name) => zones.get(name) ?? "")].filter(([zone]) => zone !== "");
  return [
    ...names.map((name): LossName => ({ kind: "machine", name, machines: [name] })),
    ...byZone.map(([name, machines]): LossName => ({ kind: "zone", name, machines })),
    { kind: "servers", name: "", machines: servers.map(({ name }) => name).sort() },
  ];
}

function departures(cluster: IndexedState, loss: Loss, takeovers: Takeovers): Fates {
  const fates: Fates = new Map();
  const isFenced = (pod: Pod): boolean => isFencedInPlace(pod) || mobilityOf(pod, cluster.volumeOf) === "fenced";
  for (const name of cluster.state.nodes.map(nameOf)) {
    const lost = loss.nodes.get(name);
    if (lost === undefined && !loss.stopsFencedPods(name)) continue;
    for (const pod of cluster.podsOn(name).filter((candidate) => !isBeingDeleted(candidate))) {
      if (lost !== undefined) fates.set(pod, departureOf(cluster, loss, pod, lost, takeovers));
      else if (isFenced(pod)) fates.set(pod, stuck("waits", "selfFenced"));
    }
  }
  return fates;
}
