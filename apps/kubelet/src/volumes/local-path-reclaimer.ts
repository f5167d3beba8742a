// Sets aside the data of this node's released local-path volumes, and reports that on the Node. The provisioner then deletes
// the PersistentVolume. The data returns if a restore brings the volume back within the retention period.
// It also reports the directories that are missing, and those that the provisioner does not know of yet.
import {
  directoryStateOf,
  folderOfVolume,
  holdingOf,
  localPath,
  localPathNode,
  reclaimingNode,
  volumeDirectory,
  volumeFolder,
  type Node,
  type PersistentVolume,
  typedSettings,
  type Settings,
} from "@triarch/apimachinery";
import { messageOf, type Clock } from "@triarch/base";
import { createWorkQueue, type Informer, type KubeClient, resourceRefs } from "@triarch/client";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import type { DeletedVolumes } from "./deleted-volumes.ts";
import { HungPathError } from "./isolation/isolated-files.ts";
import type { LocalVolumes } from "./local-volumes.ts";
import { PoolError } from "./volume-pools.ts";

const expiryIntervalMs = 60_000;
/** While a directory is missing. */
const searchIntervalMs = 5_000;
/** Of each kind, so that the report fits a Node's annotations. */
const reportedMax = 1_000;

export interface ReclaimerOptions {
  readonly client: KubeClient;
  readonly logger: Logger;
  readonly nodeName: string;
  readonly clock: Clock;
  readonly deletedVolumes: Pick<DeletedVolumes, "prepare" | "keep" | "removeWhile">;
  readonly recordClaims?: (volumes: readonly PersistentVolume[]) => Promise<void>;
  readonly volumeSubfolder?: string | undefined;
  readonly localVolumes: Pick<LocalVolumes, "follow" | "inspect">;
  readonly settings?: Settings | undefined;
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
  const queue = createWorkQueue({ platform });
  options.localVolumes.follow(() => queue.add(nodeName));
  volumes.onChange(({ object }) => localPathNode(object) === nodeName && queue.add(nodeName));
  // The report differs from the last one written after a restore, and while the cache lags behind that write.
  nodes.onChange((event) => {
    const reportOf = ({ metadata }: Node) => metadata?.annotations?.[localPath.restoredAnnotation];
    if (event.type === "added" || (event.type === "updated" && reportOf(event.object) !== reportOf(event.previous)))
      queue.add(nodeName);
  });
  if (signal.aborted) return;
  signal.addEventListener("abort", () => queue.shutDown(), { once: true });
  while ((await queue.next()) !== undefined) {
    try {
      const isComplete = await reconcile(options).finally(() => expire(options));
      queue.addAfter(nodeName, isComplete ? expiryIntervalMs : searchIntervalMs);
      queue.forget(nodeName);
    } catch (error) {
      logger.warn({ error }, "failed to reclaim local-path volumes, retrying");
      queue.addRateLimited(nodeName);
    }
    queue.done(nodeName);
  }
}

function ownVolumes({ volumes, nodeName }: ReclaimerOptions): readonly PersistentVolume[] {
  return volumes.lister.list().filter((volume) => localPathNode(volume) === nodeName);
}

/** @returns whether every volume has its directory */
async function reconcile(options: ReclaimerOptions): Promise<boolean> {
  const { client, clock, logger, deletedVolumes, localVolumes, nodeName } = options;
  const reclaimed: string[] = [];
  const entries = { found: [] as string[], missing: [] as string[] };
  const own = ownVolumes(options);
  if (own.length > 0) await deletedVolumes.prepare();
  const copied = options.volumes.lister.list().filter((volume) => holdingOf(volume)?.keepers?.includes(nodeName));
  await options.recordClaims?.([...new Set([...own, ...copied])]).catch((error: unknown) => {
    logger.warn({ error: messageOf(error) }, "failed to record the claims of the local-path volumes");
  });
  const follow = async (cached: PersistentVolume): Promise<void> => {
    const { name = "", uid, annotations } = cached.metadata ?? {};
    // It is neither found nor missing yet.
    if (holdingOf(cached)?.handover?.phase === "arriving") return;
    if (reclaimingNode(cached) === undefined) {
      const data = await inspect(localVolumes, cached, logger);
      const isAwaited = directoryStateOf(cached) !== "expected" || annotations?.[localPath.restoreAnnotation];
      if (data === "missing" || isAwaited) entries[data].push(`${uid}=${data}`);
      return;
    }
    // The cache may be behind an operator who has just changed the policy to Retain.
    const current = await client.get<PersistentVolume>(resourceRefs.persistentVolumes, { name });
    if (reclaimingNode(current) !== nodeName) return;
    if ((await deletedVolumes.keep(current, clock.nowMs())) === "removed")
      logger.warn({ volume: name }, "removed a deleted volume at once, because its disk is too full to set it aside");
    reclaimed.push(name);
  };
  for (const cached of own) {
    await follow(cached).catch((error: unknown) => {
      // It is neither found nor missing, and the other volumes must still be reported.
      if (!(error instanceof HungPathError || error instanceof PoolError) && folderOfVolume(cached) === undefined)
        throw error;
      logger.warn({ volume: cached.metadata?.name, error: messageOf(error) }, "skipped a local-path volume");
    });
  }
  const restored = [entries.found, entries.missing].flatMap((kind) => kind.slice(0, reportedMax));
  const subfolder =
    options.volumeSubfolder === undefined ? [] : [volumeFolder.subfolderPrefix + options.volumeSubfolder];
  await report(options, {
    [localPath.reclaimedAnnotation]: reclaimed.join(",") || null,
    [localPath.restoredAnnotation]: [volumeDirectory.completeReport, ...subfolder, ...restored].join(","),
  });
  return entries.missing.length === 0;
}

/** A disk that is too full for a new directory must not keep the released volumes from being removed. */
async function inspect(
  localVolumes: ReclaimerOptions["localVolumes"],
  volume: PersistentVolume,
  logger: Logger,
): Promise<"found" | "missing"> {
  try {
    return await localVolumes.inspect(volume);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).syscall === undefined && (error as Error).name !== "VolumeError") throw error;
    logger.warn({ volume: volume.metadata?.name, error }, "cannot create or bring back a volume's directory");
    return "missing";
  }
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
  const { deletedVolumes, clock, logger, settings = {} } = options;
  const { deletedVolumeRetentionMs } = typedSettings(settings);
  const removed = await deletedVolumes.removeWhile((atMs) => atMs + deletedVolumeRetentionMs <= clock.nowMs());
  if (removed.length > 0) logger.info({ volumes: removed }, "removed deleted volumes after their retention period");
}
