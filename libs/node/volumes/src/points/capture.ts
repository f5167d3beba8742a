// Captures volumes at one moment: clones them while their pods run, then pauses the pods and clones what has changed since.
import type { Platform } from "@triarch/platform";
import { discard, type Home } from "../pool/home.ts";
import { hasVolumeFailure, VolumeError } from "../programs/volume-error.ts";
import { pauseMsMax } from "./pause.ts";
import { PointBuilder, type ReadyPass } from "./point-builder.ts";

export interface CaptureRequest {
  /** All pooled volumes of some pods. */
  readonly volumes: readonly CapturedVolume[];
  /** Runs `work` while nothing can write to them. @returns the length of the pause. @throws VolumeError "noPoint" */
  readonly whileStill: (work: (signal: AbortSignal) => Promise<unknown>) => Promise<number>;
  readonly signal: AbortSignal;
}

export interface CapturedVolume {
  readonly home: Home;
  /** Of its newest point. */
  readonly previousAtMs?: number | undefined;
  /** In place of a point, `into` gets what has changed since the listing in `since`. Both are relative to `work`. */
  readonly changes?: { readonly since: string | undefined; readonly into: string };
}

export type Capture =
  /** Each volume was equal to its newest point at that time. */
  | { readonly kind: "unchanged"; readonly atMs: number }
  | { readonly kind: "captured"; readonly atMs: number; readonly pauseMs: number };

/** With more changes in a pass, the next would have many too, so it is not made the last. */
const fewChangesMax = 200;
const passesMax = 4;
const pausesMax = 2;

/** @throws VolumeError. Earlier points stay as they are. */
export async function capture(platform: Platform, { volumes, whileStill, signal }: CaptureRequest): Promise<Capture> {
  const checkedAtMs = platform.clock.nowMs();
  const builders = volumes.map(({ home }) => new PointBuilder(platform, home, signal));
  let isChanged = false;
  for (const [index, builder] of builders.entries()) {
    const { previousAtMs, changes } = volumes[index] ?? {};
    const previous = previousAtMs === undefined ? changes?.since : `points/${previousAtMs}`;
    isChanged = (await builder.startFrom(previous, changes !== undefined)) || isChanged;
  }
  if (!isChanged) return { kind: "unchanged", atMs: checkedAtMs };
  try {
    for (const builder of builders) await builder.begin();
    for (let attempt = 1; ; attempt++) {
      await catchUp(builders);
      const taken = await lastPass(platform, builders, whileStill).catch(async (error: unknown) => {
        if (attempt === pausesMax || !hasVolumeFailure(error, "noPoint")) throw error;
        for (const builder of builders) await builder.dropLastPass();
      });
      if (taken === undefined) continue;
      // A clock that was set back must not put a point before an older one.
      const atMs = Math.max(taken.atMs, ...volumes.map(({ previousAtMs = 0 }) => previousAtMs + 1));
      for (const [index, builder] of builders.entries())
        await builder.finish(volumes[index]?.changes?.into ?? `points/${atMs}`);
      return { kind: "captured", atMs, pauseMs: taken.pauseMs };
    }
  } catch (error) {
    // The clones hold space. If this fails too, the next capture removes them.
    const cleanUp = platform.timers.timeout(60_000);
    for (const { home } of volumes) await discard(platform, `${home.work}/capture`, cleanUp).catch(() => undefined);
    throw error;
  }
}

async function catchUp(builders: readonly PointBuilder[]): Promise<void> {
  for (let pass = 1; ; pass++) {
    let [changedCount, listingMs] = [0, 0];
    for (const builder of builders) {
      const outcome = await builder.catchUp();
      changedCount += outcome.changedCount;
      listingMs += outcome.listingMs;
    }
    const isSlow = listingMs > pauseMsMax;
    // Only a second pass shows which files are being rewritten.
    if (!isSlow && ((pass > 1 && changedCount <= fewChangesMax) || pass === passesMax)) return;
    if (pass === passesMax)
      throw new VolumeError("noPoint", "listing its files takes longer than its pods may be paused");
  }
}

async function lastPass(
  platform: Platform,
  builders: readonly PointBuilder[],
  whileStill: CaptureRequest["whileStill"],
): Promise<{ readonly atMs: number; readonly pauseMs: number }> {
  using programs = new DisposableStack();
  const ready: ReadyPass[] = [];
  for (const builder of builders) ready.push(programs.use(await builder.prepareLastPass()));
  let atMs = 0;
  const pauseMs = await whileStill((signal) => {
    atMs = Math.floor(platform.clock.nowMs());
    return Promise.all(ready.map((pass) => pass.clone(signal)));
  });
  for (const pass of ready) await pass.merge();
  return { atMs, pauseMs };
}
