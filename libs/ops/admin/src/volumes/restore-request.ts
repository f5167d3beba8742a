// Recognizes the request of an interrupted `triarch volume restore`. Pure.
//
// A second restore would replace what the first has set aside, so that `--undo` could not bring it back. A request's id
// therefore begins with a digest of the command as it was typed, and the volume is marked until a command has shown the outcome.
import { createHash } from "node:crypto";
import {
  fileRestoreOf,
  restoreOutcomeOf,
  withFileRestore,
  withVolumeAnnotations,
  type FileRestore,
  type PersistentVolume,
} from "@triarch/apimachinery";

/** On a PersistentVolume: the id of a request whose outcome no command has shown yet. */
export const awaitedAnnotation = "triarch.dev/restore-awaited";
/** After this time from its start, the same command means a new restore, unless the first is still pending. */
const repeatMsMax = 3_600_000;

export function commandDigest(typed: readonly unknown[]): string {
  return createHash("sha256").update(JSON.stringify(typed)).digest("hex").slice(0, 12);
}

export function newRequestId(digest: string, nowMs: number, randomHex: string): string {
  return `${digest}-${Math.floor(nowMs).toString(36)}-${randomHex}`;
}

export function withAwaitedRestore(volume: PersistentVolume, request: FileRestore): PersistentVolume {
  return withVolumeAnnotations(withFileRestore(volume, request), { [awaitedAnnotation]: request.id });
}

/** @returns the id of the request that the same command has made, if that command has not seen its end */
export function interruptedRequestOf(volume: PersistentVolume, digest: string, nowMs: number): string | undefined {
  const id = volume.metadata?.annotations?.[awaitedAnnotation] ?? "";
  const [ofCommand, started = ""] = id.split("-");
  if (ofCommand !== digest) return undefined;
  const [request, outcome] = [fileRestoreOf(volume), restoreOutcomeOf(volume)];
  if (request !== undefined) return request !== "unusable" && request.id === id ? id : undefined;
  const isRecent = nowMs - Number.parseInt(started, 36) < repeatMsMax;
  return outcome?.id === id && outcome.state !== "failed" && isRecent ? id : undefined;
}
