// Which further machines pending pods need, found by running the scheduler's filters on simulated nodes.
import type { Node, Pod } from "@triarch/apimachinery";
import { seededRng } from "@triarch/base";
import { defaultProfile, Planner, type ClusterCache, type Profile } from "@triarch/scheduling";
import { cacheOf, isDaemonPod, keyOf, listersOf, type ClusterView } from "./cluster-view.ts";
import {
  hostnameLabel,
  isSetAside,
  machineLabels,
  poolPolicy,
  zoneLabel,
  type NodePool,
  type NodeTemplate,
  type PoolMachine,
} from "./node-pool.ts";

/** Further pending pods are considered once these have their nodes. */
const simulatedPodsMax = 500;
export const simulationProfile: Profile = { ...defaultProfile, preempts: false };
/** For a pool that has never had a node. Its first machine shows how large they are. */
const unsizedProfile: Profile = {
  ...simulationProfile,
  filters: new Map([...defaultProfile.filters].filter(([name]) => name !== "NodeResourcesFit")),
};

/** The default scheduler found no node for it, and it does not wait for a preemption. */
export function isUnschedulable(pod: Pod): boolean {
  const { metadata, spec, status } = pod;
  const scheduled = status?.conditions?.find(({ type }) => type === "PodScheduled");
  const isWaiting = !spec?.nodeName && !status?.nominatedNodeName && metadata?.deletionTimestamp === undefined;
  const usesDefault = (spec?.schedulerName ?? defaultProfile.schedulerName) === defaultProfile.schedulerName;
  return isWaiting && usesDefault && scheduled?.reason === "Unschedulable" && !isDaemonPod(pod);
}

/** The labels that the pool sets are left out, so that a change of them shows in the simulation at once. */
export function templateOf({ spec }: NodePool, { metadata, status }: Node): NodeTemplate {
  const own = [hostnameLabel, ...Object.keys(spec.labels ?? {}), ...(spec.zones?.length ? [zoneLabel] : [])];
  const labels = Object.entries(metadata?.labels ?? {}).filter(([key]) => !own.includes(key));
  return { labels: Object.fromEntries(labels), allocatable: status?.allocatable ?? {} };
}

/** @returns for each pool, the zones of the machines to add. Of several pools that fit a pod, the first grows. */
export function machinesWanted(
  pools: readonly NodePool[],
  view: ClusterView,
): ReadonlyMap<string, readonly (string | undefined)[]> {
  const simulation = new Simulation(view);
  const wanted = new Map(pools.map(({ metadata }) => [metadata.name, [] as (string | undefined)[]]));
  for (const pool of pools) {
    const machines = pool.status?.machines ?? [];
    const starting = machines.filter(({ phase }) => phase === "Creating" || phase === "Joining");
    for (const machine of starting) simulation.addNode(pool, machine);
  }
  const pending = view.pods.filter(isUnschedulable).slice(0, simulatedPodsMax);
  for (const pod of pending) {
    if (simulation.place(pod, simulationProfile)) continue;
    for (const pool of pools) {
      const zones = wanted.get(pool.metadata.name) ?? [];
      const added = mayGrow(pool, zones.length) ? simulation.growFor(pod, pool, zones) : undefined;
      if (added === undefined) continue;
      zones.push(added.zone);
      break;
    }
  }
  return wanted;
}

/** A pool that cannot create the machines it already wants is not given more. */
function mayGrow(pool: NodePool, added: number): boolean {
  const { desired = 0, machines = [], template, state } = pool.status ?? {};
  const live = machines
    .filter((machine) => !isSetAside(machine))
    .filter(({ phase }) => ["Creating", "Joining", "Ready", "NotReady"].includes(phase)).length;
  if (state === "Paused" || live < desired || desired + added >= poolPolicy(pool).maxSize) return false;
  return template !== undefined || live + added === 0;
}

class Simulation {
  readonly #view: ClusterView;
  readonly #cache: ClusterCache;
  readonly #planner: Planner;
  /** The real node that each simulated one resembles. */
  readonly #models = new Map<string, string>();

  constructor(view: ClusterView) {
    this.#view = view;
    this.#cache = cacheOf(view);
    const listers = listersOf(view, (name) => this.#models.get(name) ?? name);
    this.#planner = new Planner(this.#cache, listers, seededRng(1));
  }

  /** @param only the node that must be chosen */
  place(pod: Pod, profile: Profile, only?: string): boolean {
    const key = keyOf(pod);
    const pinned = only === undefined ? pod : { ...pod, spec: { containers: [], ...pod.spec, nodeName: only } };
    const decision = this.#planner.plan(key, pinned, profile);
    if (decision.kind === "node") this.#cache.setPod(key, pod, decision.nodeName);
    return decision.kind === "node";
  }

  /** Tries a new machine in each zone, the emptiest first. @returns the one that took the pod */
  growFor(pod: Pod, pool: NodePool, added: readonly (string | undefined)[]): Pick<PoolMachine, "zone"> | undefined {
    const taken = [...(pool.status?.machines ?? []).map(({ zone }) => zone), ...added];
    const size = (zone: string): number => taken.filter((other) => other === zone).length;
    const zones = (pool.spec.zones ?? []).toSorted((left, right) => size(left) - size(right));
    const profile = pool.status?.template === undefined ? unsizedProfile : simulationProfile;
    for (const zone of zones.length > 0 ? zones : [undefined]) {
      const name = `${pool.metadata.name}-simulated-${added.length}`;
      const daemons = this.addNode(pool, { name, zone });
      if (this.place(pod, profile, name)) return { zone };
      for (const key of daemons) this.#cache.removePod(key);
      this.#cache.removeNode(name);
    }
    return undefined;
  }

  /** Adds a node with the DaemonSet pods that the pool's other nodes run. @returns the keys of those pods */
  addNode(pool: NodePool, { name, zone }: Pick<PoolMachine, "name" | "zone">): readonly string[] {
    const { labels = {}, allocatable = {} } = pool.status?.template ?? {};
    this.#cache.setNode({
      metadata: { name, labels: { ...labels, ...machineLabels(pool, zone), [hostnameLabel]: name } },
      spec: { taints: pool.spec.taints ?? [] },
      status: { allocatable },
    });
    const model = pool.status?.machines.find(({ phase }) => phase === "Ready")?.name;
    if (model === undefined || [...(this.#cache.node(name)?.pods ?? [])].some(({ pod }) => isDaemonPod(pod))) return [];
    this.#models.set(name, model);
    const daemons = this.#view.pods.filter((pod) => pod.spec?.nodeName === model && isDaemonPod(pod));
    return daemons.map((pod) => {
      const key = `${keyOf(pod)}@${name}`;
      this.#cache.setPod(key, pod, name);
      return key;
    });
  }
}
