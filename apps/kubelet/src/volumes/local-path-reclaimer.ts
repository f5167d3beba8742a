// Deletes the data of this node's released local-path volumes, and reports that on the Node. The provisioner then deletes
// the PersistentVolume.
import { localPath, reclaimingNode, type Node, type PersistentVolume } from "@triarch/apimachinery";
import { confinedNames, isFileName } from "@triarch/base";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { createWorkQueue, type Informer } from "@triarch/informer";
import { removeMountedTree } from "@triarch/machine";
import type { Logger } from "@triarch/telemetry";

export interface ReclaimerOptions {
  readonly client: KubeClient;
  readonly logger: Logger;
  readonly nodeName: string;
  readonly root: string;
  readonly volumes: Informer<PersistentVolume>;
  /** This node only. */
  readonly nodes: Informer<Node>;
}

/** Runs until the signal aborts. The informers must have synced. */
export async function runLocalPathReclaimer(options: ReclaimerOptions, signal: AbortSignal): Promise<void> {
  const { volumes, nodes, nodeName, logger } = options;
  const queue = createWorkQueue();
  volumes.onChange(({ object }) => reclaimingNode(object) === nodeName && queue.add(nodeName));
  nodes.onChange(({ type }) => type === "added" && queue.add(nodeName));
  if (signal.aborted) return;
  signal.addEventListener("abort", () => queue.shutDown(), { once: true });
  while ((await queue.next()) !== undefined) {
    try {
      await reclaim(options);
      queue.forget(nodeName);
    } catch (error) {
      logger.warn({ error }, "failed to reclaim local-path volumes, retrying");
      queue.addRateLimited(nodeName);
    }
    queue.done(nodeName);
  }
}

async function reclaim({ client, volumes, nodes, nodeName, root }: ReclaimerOptions): Promise<void> {
  const names: string[] = [];
  for (const cached of volumes.lister.list().filter((volume) => reclaimingNode(volume) === nodeName)) {
    const name = cached.metadata?.name ?? "";
    // The cache may be behind an operator who has just changed the policy to Retain.
    const current = await client.get<PersistentVolume>(resourceRefs.persistentVolumes, { name });
    if (reclaimingNode(current) !== nodeName) continue;
    // A volume with any other name never got a directory.
    if (isFileName(name)) await removeMountedTree(confinedNames(root, name));
    names.push(name);
  }
  const reported = nodes.lister.get(nodeName)?.metadata?.annotations?.[localPath.reclaimedAnnotation] ?? "";
  if (reported === names.join(",")) return;
  const annotations = { [localPath.reclaimedAnnotation]: names.join(",") || null };
  await client.patch(resourceRefs.nodes, { name: nodeName }, { metadata: { annotations } }, { type: "merge" });
}
