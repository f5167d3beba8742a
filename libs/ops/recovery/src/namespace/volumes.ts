// Reserves the volumes of all claims before the first claim exists, so that no claim can bind to another's volume.
import {
  fileRestore,
  isReservedFor,
  localPath,
  localPathNode,
  objectAt,
  volumeDirectory,
  withoutPendingWork,
  withVolumeAnnotations,
  type JsonObject,
} from "@triarch/apimachinery";
import { assertDefined, assertNever } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { Rejection, type NamespaceApi } from "./api.ts";
import { failedNote, keptNote, unboundNote, type RestoredTime } from "./files-plan.ts";
import type { MissingFiles } from "./files.ts";
import type { OutcomeNote } from "./outcome.ts";
import { annotated, volumeNameOf, type SavedObject } from "./plan.ts";
import { planVolumeStep } from "./volume-plan.ts";
import { metadataField } from "../rows/stored-objects.ts";

export interface VolumeOutcome {
  /** `lacking`: its files are still to be restored. */
  readonly kind: "reserved" | "lacking" | "empty" | "waiting" | "failed";
  readonly note: string;
  /** The claim can be created, but its files cannot be brought back. */
  readonly hasLostFiles?: boolean;
}

interface VolumeContext {
  readonly api: NamespaceApi;
  /** The PersistentVolumes of the backup, by name. */
  readonly volumes: ReadonlyMap<string, JsonObject>;
  readonly files: MissingFiles;
  readonly time: RestoredTime;
  readonly dryRun: boolean;
  readonly signal: AbortSignal | undefined;
}

const volumesPath = "/api/v1/persistentvolumes";
const roundIntervalMs = 250;
/** About half a minute. A claim that still waits then is not created. */
const roundsMax = 120;

/** @returns no outcome for a claim that needs nothing */
export async function reserveVolumes(
  platform: Platform,
  claims: readonly SavedObject[],
  context: VolumeContext,
): Promise<ReadonlyMap<SavedObject, VolumeOutcome | undefined>> {
  const outcomes = new Map<SavedObject, VolumeOutcome | undefined>();
  let waiting = claims.filter(({ object }) => volumeNameOf(object) !== "");
  for (let round = 0; round < (context.dryRun ? 1 : roundsMax) && waiting.length > 0; round++) {
    if (round > 0) await platform.timers.sleep(roundIntervalMs);
    for (const claim of waiting) {
      context.signal?.throwIfAborted();
      outcomes.set(claim, await advance(claim, context).catch(rejectedOutcome));
    }
    waiting = waiting.filter((claim) => outcomes.get(claim)?.kind === "waiting");
  }
  return outcomes;
}

export function volumeNoteOf({ kind, note: text, hasLostFiles = false }: VolumeOutcome): OutcomeNote {
  if (hasLostFiles || kind === "empty" || kind === "failed") return { severity: "failure", text };
  return { severity: kind === "reserved" ? "info" : "warning", text };
}

async function advance(item: SavedObject, context: VolumeContext): Promise<VolumeOutcome | undefined> {
  const { api, volumes, files, time, dryRun } = context;
  const name = volumeNameOf(item.object);
  const savedVolume = volumes.get(name);
  const nodeName = savedVolume && localPathNode(savedVolume);
  // The volume is read first: if a claim binds to it after that, the conditional write fails.
  const volume = await api.get(volumesPath, name);
  const claim = await api.find(item);
  const node = nodeName === undefined ? undefined : await api.get("/api/v1/nodes", nodeName);
  const step = planVolumeStep({ savedClaim: item.object, savedVolume, claim, volume, node });
  /** Only a local-path volume has files that triarch keeps copies of. */
  const own =
    nodeName !== undefined && savedVolume && isReservedFor(savedVolume, item.object) ? savedVolume : undefined;
  switch (step.kind) {
    case "none":
      if (own === undefined || claim === undefined) return undefined;
      if (volumeNameOf(claim) === name && volume !== undefined) return { kind: "reserved", note: keptNote(own, time) };
      if (volumeNameOf(claim) === name || volumeNameOf(claim) === "")
        return { kind: "reserved", note: unboundNote(own, time), hasLostFiles: true };
      return { kind: "reserved", note: `has another volume than in the backup; ${keptNote(own, time)}` };
    case "reserve": {
      if (!dryRun) {
        await api.patch(volumesPath, assertDefined(volume, "a reserved volume exists"), {
          metadata: { annotations: { [localPath.restoreAnnotation]: null } },
          spec: { claimRef: { ...referenceTo(item.object), uid: null, resourceVersion: null } },
        });
      }
      if (step.missing !== undefined)
        return lackingOutcome(assertDefined(savedVolume, "it was saved"), step.missing, context);
      return { kind: "reserved", note: `bound to volume ${name} again${own ? `; ${keptNote(own, time)}` : ""}` };
    }
    case "lacking":
      return lackingOutcome(assertDefined(savedVolume, "it was saved"), step.missing, context);
    case "recreate": {
      const saved = assertDefined(savedVolume, "it was saved");
      if (dryRun && node === undefined) return lackingOutcome(saved, "node", context);
      const note = `gets volume ${name} back if node ${nodeName} still has its data`;
      if (dryRun)
        return { kind: "waiting", note: `${note}, as it is now; otherwise ${(await files.preview(saved)).note}` };
      await api.create(volumesPath, recreated(saved, item.object));
      return { kind: "waiting", note };
    }
    case "gone": {
      const note = `gets a new, empty volume, because ${step.reason}`;
      return own
        ? { kind: "empty", note: `${note}; ${unboundNote(own, time)}`, hasLostFiles: true }
        : { kind: "empty", note };
    }
    case "wait":
      return { kind: "waiting", note: step.reason };
    default:
      return assertNever(step);
  }
}

async function lackingOutcome(
  saved: JsonObject,
  missing: "directory" | "node",
  { files }: VolumeContext,
): Promise<VolumeOutcome> {
  const { note, hasFailed } = await files.preview(saved);
  if (!hasFailed) return { kind: "lacking", note };
  return { kind: "reserved", note: failedNote(saved, missing, note), hasLostFiles: true };
}

function rejectedOutcome(error: unknown): VolumeOutcome {
  if (!(error instanceof Rejection)) throw error;
  return { kind: error.isConflict ? "waiting" : "failed", note: error.message };
}

function recreated(volume: JsonObject, claim: JsonObject): JsonObject {
  const metadata = objectAt(volume, "metadata") ?? {};
  const { name = "", labels = {} } = metadata;
  // A request for an empty directory or for files that was pending in the backup has been served since.
  const served = { [volumeDirectory.stateAnnotation]: "expected", [fileRestore.requestAnnotation]: undefined };
  const annotations = withVolumeAnnotations(withoutPendingWork(volume), served).metadata?.annotations ?? {};
  const spec = { ...objectAt(volume, "spec"), claimRef: referenceTo(claim) };
  const body = { apiVersion: "v1", kind: "PersistentVolume", metadata: { name, labels, annotations }, spec };
  return annotated(body, localPath.restoreAnnotation);
}

function referenceTo(claim: JsonObject): JsonObject {
  const [namespace, name] = [metadataField(claim, "namespace"), metadataField(claim, "name")];
  return { apiVersion: "v1", kind: "PersistentVolumeClaim", namespace, name };
}
