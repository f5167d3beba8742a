// One full snapshot, from the store to a file in the directory. The file gets its name only after its plaintext has been
// restored into a scratch directory and hashed like the running store, so a server needs no private key.
import { join } from "node:path";
import type { Platform } from "@triarch/platform";
import { cipherOf } from "../io/protection.ts";
import { writeChunks } from "../io/files.ts";
import { snapshotName } from "../catalog/names.ts";
import { digestOf } from "../format/change-sum.ts";
import { backupKeys, encodeRecord, type PublishRecord } from "../policy/records.ts";
import { requireFreeSpace } from "../storage/backup-directory.ts";
import { leads } from "./backup-store.ts";
import { bundleOf, type SeriesContext } from "./series.ts";

export interface TakenSnapshot {
  readonly name: string;
  readonly revision: number;
  readonly sizeBytes: number;
  readonly hash: number;
}

/** The file, the restored copy, and room for the rest of the machine. */
const spaceFactor = 3;

/** @throws Error that names the cause; nothing of the attempt is left, and older snapshots stay */
export async function takeSnapshot(
  platform: Platform,
  context: SeriesContext,
  signal: AbortSignal,
): Promise<TakenSnapshot> {
  const { schedule, series, store, directory, transfers, clock, installation, continuous, lineage } = context;
  const { recipients, keyFile, compress = false } = schedule;
  const cipher = cipherOf(schedule);
  // The plaintext of an encrypted backup stays off the backup medium.
  const scratchDir = cipher === undefined ? directory.temporaryPath("scratch") : store.scratchDir;
  const [snapshotFile, output] = [join(scratchDir, "snapshot.db"), directory.temporaryPath("part")];
  await directory.prepare();
  await platform.files.rm(scratchDir, { recursive: true, force: true });
  await platform.files.mkdir(scratchDir, { recursive: true, mode: 0o700 });
  try {
    // In the same turn as the snapshot, and before a compaction can pass its revision.
    const startRevision = store.revision();
    const summing = continuous.directory ? lineage?.sumAt(startRevision) : undefined;
    summing?.catch(() => undefined); // It is awaited below, unless the snapshot fails first.
    await using snapshot = await store.snapshot();
    // Rounded up, so that a restore to a time never starts from a snapshot with later changes.
    const atMs = Math.ceil(clock.nowMs() / 1000) * 1000;
    await requireFreeSpace(platform, scratchDir, spaceFactor * snapshot.sizeBytes);
    await writeChunks(snapshotFile, snapshot.chunks, { signal, platform });
    const { revision, hash } = await snapshot.verify(snapshotFile, join(scratchDir, "restored"), signal);
    await requireFreeSpace(platform, directory.path, snapshot.sizeBytes);
    const bundle = await bundleOf(platform, schedule, installation);
    const protection = { recipients, keyFile };
    const sizeBytes = await transfers.call("pack", { snapshotFile, output, compress, protection, bundle });
    const sum = revision === startRevision ? await summing : await lineage?.sumAt(revision);
    const name = snapshotName({ atMs, revision, series, digest: sum && digestOf(sum) }, { compress, cipher });
    await platform.files.rm(scratchDir, { recursive: true, force: true });
    if (lineage !== undefined && !continuous.directory) await recordName(context, name);
    await directory.publishSnapshot(output, name, sizeBytes);
    return { name, revision, sizeBytes, hash };
  } finally {
    await platform.files.rm(scratchDir, { recursive: true, force: true });
    await platform.files.rm(output, { force: true });
  }
}

/**
 * A snapshot without a digest cannot prove its origin. If this member is paused or dies before it has recorded the
 * result, the next leader knows the file by this record, and does not take it for a clone's.
 * @throws if the name is not recorded and this member may have been replaced as the leader
 */
async function recordName({ store, records }: SeriesContext, name: string): Promise<void> {
  const [key, record] = [backupKeys.publish(store.member), { name } satisfies PublishRecord];
  try {
    await store.write(new Map([[key, encodeRecord(record)]]), new Map());
  } catch (error) {
    // A full store rejects the write, and needs its snapshot all the more.
    await store.readBarrier();
    if (!leads(store)) throw error;
    records.set(key, record);
  }
}
