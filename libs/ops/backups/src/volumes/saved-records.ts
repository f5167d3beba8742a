// Keeps the `SavedRecord` of a PersistentVolume true, and validates what a node commits.
import { objectAt, repositoryOf, savedRecordOf, typed, volumeCopies } from "@triarch/apimachinery";
import type { CopyCommit, PersistentVolume, SavedRecord } from "@triarch/apimachinery";
import { clockSkewMsMax } from "../policy/due.ts";
import { isResticId, savedCopyOf, type Copy } from "./names.ts";
import { rejection } from "./orders.ts";
import type { VolumeServer } from "./server.ts";

type Objects = VolumeServer["objects"];

/** @throws StatusError 400 */
export function parseCommit(body: Readonly<Record<string, unknown>>, nowMs: number): CopyCommit {
  const { snapshot, atMs, currentAtMs, isPoint, sizeBytes } = body;
  if (!isResticId(snapshot) || typeof isPoint !== "boolean" || !isCount(sizeBytes))
    throw rejection(400, "a commit needs the whole id of a snapshot, isPoint and sizeBytes");
  if (!isCount(atMs) || !isCount(currentAtMs) || currentAtMs < atMs)
    throw rejection(400, "a commit needs atMs, and a currentAtMs that is not before it");
  if (currentAtMs > nowMs + clockSkewMsMax)
    throw rejection(400, "the copy's time is in the future; synchronize the clocks of the node and the servers");
  return { snapshot, atMs, currentAtMs, isPoint, sizeBytes };
}

export function recordCommit(
  objects: Objects,
  volume: PersistentVolume,
  { commit, newest, location }: { readonly commit: CopyCommit; readonly newest: Copy; readonly location: string },
): Promise<void> {
  return changeRecord(objects, volume, (record) => {
    const isRecorded = record?.snapshot === newest.snapshot && record.location === location;
    const times = [isRecorded ? record.currentAtMs : 0, commit.snapshot === newest.snapshot ? commit.currentAtMs : 0];
    return { ...savedCopyOf(newest), location, currentAtMs: Math.max(newest.atMs, ...times) };
  });
}

/** @param volume as it was before `copies` was listed, so that a commit in between is not undone */
export async function correctRecord(
  objects: Objects,
  volume: PersistentVolume,
  { copies, location }: { readonly copies: readonly Copy[]; readonly location: string },
): Promise<void> {
  const [seen, newest] = [savedRecordOf(volume), copies[0]];
  if (seen?.location !== location || copies.some(({ snapshot }) => snapshot === seen.snapshot)) return;
  await changeRecord(objects, volume, (record) => {
    if (record?.snapshot !== seen.snapshot) return record;
    return newest && { ...savedCopyOf(newest), location, currentAtMs: newest.atMs };
  });
}

function changeRecord(
  objects: Objects,
  volume: PersistentVolume,
  change: (record: SavedRecord | undefined) => SavedRecord | undefined,
): Promise<void> {
  return objects.update("persistentvolumes", volume.metadata?.name ?? "", (object) => {
    const current = typed<PersistentVolume>(object);
    if (current.metadata?.uid !== volume.metadata?.uid || repositoryOf(current) !== repositoryOf(volume)) return;
    const { [volumeCopies.savedAnnotation]: _old, ...others } = current.metadata?.annotations ?? {};
    const record = change(savedRecordOf(current));
    const annotations = { ...others, ...(record && { [volumeCopies.savedAnnotation]: JSON.stringify(record) }) };
    return { ...object, metadata: { ...objectAt(object, "metadata"), annotations } };
  });
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}
