// Sets aside the data of this node's released local-path volumes, and reports that on the Node. The provisioner then deletes
// the PersistentVolume. The data returns if a restore brings the volume back within the retention period.
import { localPath, localPathNode, reclaimingNode, type Node, type PersistentVolume } from "@triarch/apimachinery";
import type { Clock } from "@triarch/base";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { createWorkQueue, type Informer } from "@triarch/informer";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import type { DeletedVolumes } from "./deleted-volumes.ts";

const defaultRetentionMs = 24 * 3_600_000;
const expiryIntervalMs = 60_000;

export interface ReclaimerOptions {
  readonly client: KubeClient;
  readonly logger: Logger;
  readonly nodeName: string;
  readonly clock: Clock;
  readonly deletedVolumes: DeletedVolumes;
  readonly deletedVolumeRetentionMs?: number | undefined;
  readonly volumes: Informer<PersistentVolume>;
  /** This node only. */
  readonly nodes: Informer<Node>;
}

/** Runs until the signal aborts. The informers must have synced. */
export async function runLocalPathReclaimer(
  platform: Platform,
  options: ReclaimerOptions,
  signal: AbortSignal,
): Promise<void> {
  const { volumes, nodes, nodeName, logger } = options;
  const queue = createWorkQueue(undefined, { platform });
  volumes.onChange(({ object }) => localPathNode(object) === nodeName && queue.add(nodeName));
  nodes.onChange(({ type }) => type === "added" && queue.add(nodeName));
  if (signal.aborted) return;
  signal.addEventListener("abort", () => queue.shutDown(), { once: true });
  while ((await queue.next()) !== undefined) {
    try {
      await reconcile(options).finally(() => expire(options));
      queue.addAfter(nodeName, expiryIntervalMs);
      queue.forget(nodeName);
    } catch (error) {
      logger.warn({ error }, "failed to reclaim local-path volumes, retrying");
      queue.addRateLimited(nodeName);
    }
    queue.done(nodeName);
  }
}

async function reconcile(options: ReclaimerOptions): Promise<void> {
  const { client, clock, logger, volumes, deletedVolumes, nodeName } = options;
  const reclaimed: string[] = [];
  const restored: string[] = [];
  const own = volumes.lister.list().filter((volume) => localPathNode(volume) === nodeName);
  if (own.length > 0) await deletedVolumes.prepare();
  for (const cached of own) {
    const { name = "", uid, annotations } = cached.metadata ?? {};
    if (reclaimingNode(cached) === undefined) {
      const data = (await deletedVolumes.restore(cached)) ? "found" : "missing";
      if (annotations?.[localPath.restoreAnnotation] !== undefined) restored.push(`${uid}=${data}`);
      continue;
    }
    // The cache may be behind an operator who has just changed the policy to Retain.
    const current = await client.get<PersistentVolume>(resourceRefs.persistentVolumes, { name });
    if (reclaimingNode(current) !== nodeName) continue;
    if ((await deletedVolumes.keep(current, clock.nowMs())) === "removed")
      logger.warn({ volume: name }, "removed a deleted volume at once, because its disk is too full to set it aside");
    reclaimed.push(name);
  }
  await report(options, {
    [localPath.reclaimedAnnotation]: reclaimed.join(",") || null,
    [localPath.restoredAnnotation]: restored.join(",") || null,
  });
}

async function report(
  { client, nodes, nodeName }: ReclaimerOptions,
  annotations: Readonly<Record<string, string | null>>,
): Promise<void> {
  const reported = nodes.lister.get(nodeName)?.metadata?.annotations;
  if (Object.entries(annotations).every(([key, value]) => (reported?.[key] ?? null) === value)) return;
  await client.patch(resourceRefs.nodes, { name: nodeName }, { metadata: { annotations } }, { type: "merge" });
}

async function expire(options: ReclaimerOptions): Promise<void> {
  const { deletedVolumes, clock, logger, deletedVolumeRetentionMs = defaultRetentionMs } = options;
  const removed = await deletedVolumes.removeWhile((atMs) => atMs + deletedVolumeRetentionMs <= clock.nowMs());
  if (removed.length > 0) logger.info({ volumes: removed }, "removed deleted volumes after their retention period");
}
