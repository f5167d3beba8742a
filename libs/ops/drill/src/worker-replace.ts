// The scenario `worker-replace`: a worker of a NodePool dies, and the pool must replace it.
import type { PersistentVolume, PersistentVolumeClaim } from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { objectsGroup } from "@triarch/cluster-api";
import { localClaims, poolPolicy, type NodePool } from "@triarch/plans";
import type { Scenario } from "./scenario.ts";

const ref = { group: objectsGroup, version: "v1alpha1", namespaced: false, resource: "nodepools", kind: "NodePool" };
/** A fault cannot be held much longer. With a longer `replaceAfter`, the drill deletes the Node to skip the wait. */
const replaceAfterMsMax = 90_000;
const condemnedMsMax = 200_000;
const replacedMsMax = 20 * 60_000;

export const workerReplace: Scenario = {
  name: "worker-replace",
  description: "kill the kubelet of a NodePool's agent; the pool must delete that machine and create another",
  needs: ["two nodes", "node pool"],
  deadlineMs: condemnedMsMax + replacedMsMax,
  run: async (drill) => {
    const { client } = drill;
    const workers = await replaceableAgents(client);
    const busy = await drill.busyNode();
    const { name, pool } = assertDefined(workers.find((worker) => worker.name === busy) ?? workers[0], "a worker");
    const read = async () => (await client.get<NodePool>(ref, { name: pool.metadata.name })).status;
    const phase = async () => (await read())?.machines.find((machine) => machine.name === name)?.phase ?? "Deleting";

    await drill.destroyWorker(name);
    await drill.awaitPodsMovedFrom(name);
    await drill.until(`the pool to notice ${name}`, async () => (await phase()) !== "Ready", condemnedMsMax);
    if (poolPolicy(pool).replaceAfterMs > replaceAfterMsMax) await client.delete(resourceRefs.nodes, { name });
    await drill.until(`the pool to delete ${name}`, async () => (await phase()) === "Deleting", condemnedMsMax);
    const isReplaced = async (): Promise<boolean> => {
      const status = await read();
      return status?.state === "Ready" && status.machines.every((machine) => machine.name !== name);
    };
    await drill.recovery(() => drill.until(`NodePool ${pool.metadata.name} to be ready`, isReplaced, replacedMsMax));
  },
};

/** A machine with the only copy of a claim is left alone: the drill would stop its pods, and the pool would keep it. */
export async function replaceableAgents(client: KubeClient): Promise<readonly { name: string; pool: NodePool }[]> {
  const pools = (await client.list<NodePool>(ref)).items.filter(({ status }) => status?.state === "Ready");
  const workers = pools.flatMap((pool) => (pool.status?.machines ?? []).map(({ name }) => ({ name, pool })));
  if (workers.length === 0) return [];
  const volumes = await client.list<PersistentVolume>(resourceRefs.persistentVolumes);
  const claims = await client.list<PersistentVolumeClaim>(resourceRefs.persistentVolumeClaims);
  const held = localClaims(new Set(workers.map(({ name }) => name)), volumes.items, claims.items);
  return workers.filter(({ name }) => !held.has(name));
}
