// Keeps every writer away from some claims for a moment.
import { VolumeError, whilePaused } from "@triarch/volumes";
import type { CopiesOptions } from "./copies-context.ts";

/** These claims, and all that share a pod with one of them. A point is one moment of them all. */
export function claimsSharingPods(
  { podVolumes }: Pick<CopiesOptions, "podVolumes">,
  claim: string,
): ReadonlySet<string> {
  const claims = new Set([claim]);
  for (const known of claims)
    for (const uid of podVolumes.holdersOf(known)) for (const other of podVolumes.claimsOf(uid)) claims.add(other);
  return claims;
}

/** @returns the length of the pause. @throws VolumeError "noPoint" unless nothing could write during `work` */
export async function whileStill(
  options: CopiesOptions,
  claims: readonly string[],
  work: (signal: AbortSignal) => Promise<unknown>,
  signal: AbortSignal,
): Promise<number> {
  const before = await writersOf(options, claims);
  const folders = [...before.values()].flatMap((folder) => folder ?? []);
  let pauseMs = 0;
  if (folders.length === 0) await work(signal);
  else {
    using _pause = options.pauses.begin([...before.keys()]);
    pauseMs = await whilePaused(options.platform, { root: options.cgroups?.freezerRoot ?? "", folders }, work, {
      signal,
    });
  }
  const after = await writersOf(options, claims);
  if (JSON.stringify([...before]) !== JSON.stringify([...after]))
    throw new VolumeError("noPoint", "one of its pods has started or ended during the pause");
  return pauseMs;
}

/** The freezer of each pod, by its uid. A pod has none before its first process. */
async function writersOf(
  { podVolumes, cgroups }: CopiesOptions,
  claims: readonly string[],
): Promise<ReadonlyMap<string, string | undefined>> {
  const writers = new Map<string, string | undefined>();
  for (const uid of claims.flatMap((claim) => podVolumes.holdersOf(claim))) {
    const freezer = await cgroups?.freezerOf(uid);
    if (freezer === undefined && (cgroups === undefined || (await cgroups.processCount(uid)) > 0))
      throw new VolumeError("noPoint", "its pods cannot be paused without cgroup v2; boot the node with that");
    writers.set(uid, freezer);
  }
  return writers;
}
