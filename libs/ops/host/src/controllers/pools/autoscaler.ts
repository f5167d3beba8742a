// Reads the cluster for pools that have bounds, and says which should grow and which machines are idle.
import { listObjects } from "@triarch/cluster-api";
import type { Node, Pod } from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import {
  type ClusterView,
  ConditionTimers,
  idleMachines,
  isUnschedulable,
  type MachineClaims,
  machinesWanted,
  type NodePool,
  nodesByName,
  poolPolicy,
  withVolumesMoved,
} from "@triarch/plans";
import type { LeaderPass } from "../leader-task.ts";

/** A simulation lists every pod, so it runs no more often than this, or than a fifth of a short `idleAfter`. */
const simulationIntervalMs = 15_000;

export interface ScalingAdvice {
  readonly wanted: ReadonlyMap<string, readonly (string | undefined)[]>;
  /** At most one in the cluster, because its pods need the space on the others. */
  readonly idle: string | undefined;
  /** The machines that were idle at the last simulation, and have the only copy of a claim that cannot move. */
  readonly idleWithClaims: ReadonlySet<string>;
}

export class Autoscaler {
  readonly #idleTimers = new ConditionTimers();
  #last = { atMs: -Infinity, pending: "" };
  #idleWithClaims: ReadonlySet<string> = new Set();

  async advise(
    { kube, clock }: Pick<LeaderPass, "kube" | "clock">,
    pools: readonly NodePool[],
    nodes: readonly Node[],
    { claims, movable }: MachineClaims,
  ): Promise<ScalingAdvice> {
    const none = { wanted: new Map(), idle: undefined, idleWithClaims: this.#idleWithClaims };
    const growing = pools.filter((pool) => (pool.status?.desired ?? Infinity) < poolPolicy(pool).maxSize);
    const shrinking = pools.filter((pool) => (pool.status?.desired ?? 0) > poolPolicy(pool).minSize);
    if (growing.length + shrinking.length === 0) return none;
    const unbound = await listObjects<Pod>(kube, resourceRefs.pods, {
      fieldSelector: "spec.nodeName=,status.phase=Pending",
    });
    const pending = unbound.filter(isUnschedulable).map(({ metadata }) => metadata?.uid);
    const intervalMs = Math.min(simulationIntervalMs, ...shrinking.map((pool) => poolPolicy(pool).idleAfterMs / 5));
    const isDue = clock.monotonicMs() - this.#last.atMs >= intervalMs || pending.join() !== this.#last.pending;
    if (!isDue || pending.length + shrinking.length === 0) return none;

    const view = await readView(kube, nodes);
    this.#last = { atMs: clock.monotonicMs(), pending: pending.join() };
    const wanted = machinesWanted(pools, view);
    const machines = pools.flatMap((pool) => pool.status?.machines ?? []);
    const isSettled = machines.every(({ phase }) => phase !== "Draining") && [...wanted.values()].flat().length === 0;
    const idleAfterMs = new Map(
      shrinking.flatMap((pool) =>
        (pool.status?.machines ?? []).map(({ name }) => [name, poolPolicy(pool).idleAfterMs]),
      ),
    );
    // Separately, because only so many are simulated at once, and those with claims must not crowd out the others.
    const groups = Map.groupBy(idleAfterMs.keys(), (name) => claims.has(name));
    const moved = { ...view, volumes: withVolumesMoved(view.volumes, nodesByName(nodes), movable) };
    const idleNow = [...groups.values()].flatMap((names) => idleMachines(names, moved));
    const ages = this.#idleTimers.observe(idleNow, clock.monotonicMs());
    const due = [...ages].filter(([name, ageMs]) => ageMs >= (idleAfterMs.get(name) ?? Infinity)).map(([name]) => name);
    this.#idleWithClaims = new Set(due.filter((name) => claims.has(name) && !movable.has(name)));
    const idle = isSettled
      ? (due.find((name) => !claims.has(name)) ?? due.find((name) => movable.has(name)))
      : undefined;
    return { wanted, idle, idleWithClaims: this.#idleWithClaims };
  }
}

async function readView(kube: KubeClient, nodes: readonly Node[]): Promise<ClusterView> {
  const capacities = {
    ...resourceRefs.csiDrivers,
    resource: "csistoragecapacities",
    kind: "CSIStorageCapacity",
    namespaced: true,
  };
  return {
    nodes,
    pods: await listObjects(kube, resourceRefs.pods, { fieldSelector: "status.phase!=Succeeded,status.phase!=Failed" }),
    namespaces: await listObjects(kube, resourceRefs.namespaces),
    budgets: await listObjects(kube, resourceRefs.podDisruptionBudgets),
    claims: await listObjects(kube, resourceRefs.persistentVolumeClaims),
    volumes: await listObjects(kube, resourceRefs.persistentVolumes),
    storageClasses: await listObjects(kube, resourceRefs.storageClasses),
    csiNodes: await listObjects(kube, resourceRefs.csiNodes),
    csiDrivers: await listObjects(kube, resourceRefs.csiDrivers),
    capacities: await listObjects(kube, capacities),
  };
}
