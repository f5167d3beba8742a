// Restores a volume's newest saved copy beside it, and compares that with the point that was saved.
import { join } from "node:path";
import { repositoryOf, type VerifyResult } from "@triarch/apimachinery";
import { compareTrees, discard, pointFolder, Repository, runProgram, script, VolumeError } from "@triarch/volumes";
import type { CopiesContext, OnStep } from "./copies-context.ts";
import type { KeptVolume } from "./kept-volume.ts";

const removalTimeoutMs = 3_600_000;

/** @throws VolumeError that names what differs, or what has failed */
export async function verifyVolume(
  { platform, client, changed }: CopiesContext,
  kept: KeptVolume,
  onStep: OnStep,
  callerSignal: AbortSignal,
): Promise<VerifyResult> {
  const [name, { home }] = [repositoryOf(kept.volume), kept];
  if (name === undefined || home === undefined)
    throw new VolumeError("notFound", "the volume has no claim or no directory");
  if (kept.jobs.has("verify")) throw new VolumeError("unavailable", "the volume is already being verified");
  const signal = AbortSignal.any([callerSignal, kept.signal]);
  const target = join(home.work, "verify");
  kept.jobs.add("verify");
  changed();
  try {
    const repository = new Repository(platform, client, name, signal);
    const access = await repository.access("restore");
    const [copy] = access.kind === "open" ? access.copies : [];
    if (access.kind !== "open" || copy === undefined)
      throw new VolumeError("notFound", "the backups have no copy of the volume");
    using _pin = kept.pin(copy.atMs);
    await discard(platform, target, signal);
    await runProgram(platform, script('umask 077; mkdir -p -- "$1"', target), { signal, purpose: "create a folder" });
    const onProgress = (doneBytes: number, totalBytes: number): void => onStep("restoring", doneBytes, totalBytes);
    await repository.fetch(access.password, { copy, target, isConfined: true, onProgress });
    // restic checks the hash of all that it reads.
    if (!copy.isPoint || !kept.points.includes(copy.atMs)) return { copy, comparedWith: "hashes" };
    onStep("comparing");
    await compareTrees(
      platform,
      { expected: join(pointFolder(home, copy.atMs), "data"), actual: join(target, "data") },
      signal,
    );
    return { copy, comparedWith: "point" };
  } finally {
    await discard(platform, target, platform.timers.timeout(removalTimeoutMs)).finally(() =>
      kept.jobs.delete("verify"),
    );
    changed();
  }
}
