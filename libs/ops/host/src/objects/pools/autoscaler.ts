// Reads the cluster for pools that have bounds, and says which should grow and which machines are idle.
import type { Node, Pod } from "@triarch/apimachinery";
import type { Topology } from "@triarch/data-dir";
import { ConditionTimers } from "@triarch/host-plan";
import {
  idleMachines,
  isUnschedulable,
  machinesWanted,
  poolPolicy,
  type ClusterView,
  type NodePool,
} from "@triarch/pool-plan";
import { listObjects } from "../list-objects.ts";

/** A simulation lists every pod, so it runs no more often than this, or than a fifth of a short `idleAfter`. */
const simulationIntervalMs = 15_000;

export interface ScalingAdvice {
  readonly wanted: ReadonlyMap<string, readonly (string | undefined)[]>;
  /** At most one in the cluster, because its pods need the space on the others. */
  readonly idle: string | undefined;
}

export class Autoscaler {
  readonly #idleTimers = new ConditionTimers();
  #last = { atMs: -Infinity, pending: "" };

  async advise(topology: Topology, pools: readonly NodePool[], nodes: readonly Node[]): Promise<ScalingAdvice> {
    const none = { wanted: new Map(), idle: undefined };
    const growing = pools.filter((pool) => (pool.status?.desired ?? Infinity) < poolPolicy(pool).maxSize);
    const shrinking = pools.filter((pool) => (pool.status?.desired ?? 0) > poolPolicy(pool).minSize);
    if (growing.length + shrinking.length === 0) return none;
    const unbound = await listObjects<Pod>(topology, "/api/v1/pods", "spec.nodeName=,status.phase=Pending");
    const pending = unbound.filter(isUnschedulable).map(({ metadata }) => metadata?.uid);
    const intervalMs = Math.min(simulationIntervalMs, ...shrinking.map((pool) => poolPolicy(pool).idleAfterMs / 5));
    const isDue = performance.now() - this.#last.atMs >= intervalMs || pending.join() !== this.#last.pending;
    if (!isDue || pending.length + shrinking.length === 0) return none;

    const view = await readView(topology, nodes);
    this.#last = { atMs: performance.now(), pending: pending.join() };
    const wanted = machinesWanted(pools, view);
    const machines = pools.flatMap((pool) => pool.status?.machines ?? []);
    const isSettled = machines.every(({ phase }) => phase !== "Draining") && [...wanted.values()].flat().length === 0;
    const idleAfterMs = new Map(
      shrinking.flatMap((pool) =>
        (pool.status?.machines ?? []).map(({ name }) => [name, poolPolicy(pool).idleAfterMs]),
      ),
    );
    const ages = this.#idleTimers.observe(idleMachines([...idleAfterMs.keys()], view), performance.now());
    const idle = [...ages].find(([name, ageMs]) => ageMs >= (idleAfterMs.get(name) ?? Infinity))?.[0];
    return { wanted, idle: isSettled ? idle : undefined };
  }
}

async function readView(topology: Topology, nodes: readonly Node[]): Promise<ClusterView> {
  const storage = "/apis/storage.k8s.io/v1";
  return {
    nodes,
    pods: await listObjects(topology, "/api/v1/pods", "status.phase!=Succeeded,status.phase!=Failed"),
    namespaces: await listObjects(topology, "/api/v1/namespaces"),
    budgets: await listObjects(topology, "/apis/policy/v1/poddisruptionbudgets"),
    claims: await listObjects(topology, "/api/v1/persistentvolumeclaims"),
    volumes: await listObjects(topology, "/api/v1/persistentvolumes"),
    storageClasses: await listObjects(topology, `${storage}/storageclasses`),
    csiNodes: await listObjects(topology, `${storage}/csinodes`),
    csiDrivers: await listObjects(topology, `${storage}/csidrivers`),
    capacities: await listObjects(topology, `${storage}/csistoragecapacities`),
  };
}
