// Lets other requests run between the stages of a large one. Small requests never wait.
import type { Stages } from "@triarch/api";
import type { Platform } from "@triarch/platform";

/** A body up to this size is parsed in a few milliseconds. */
const unpausedBodyBytesMax = 64 * 1024;

/** An immediate that is set while I/O is handled runs before the next poll, so one turn is not enough. */
export async function yieldToOthers(platform: Platform): Promise<void> {
  await platform.timers.nextTurn();
  await platform.timers.nextTurn();
}

export function pauseAfterParsing(platform: Platform, body: Uint8Array): Promise<void> | undefined {
  return body.length > unpausedBodyBytesMax ? yieldToOthers(platform) : undefined;
}

const sliceMsDefault = 20;

/** For steps of unknown cost: the result pauses only once a slice of time has passed since its last pause. */
export function pauseWhenDue(platform: Platform, sliceMsMax = sliceMsDefault): () => Promise<void> | undefined {
  let sliceStartMs = platform.clock.monotonicMs();
  const pause = async (): Promise<void> => {
    await yieldToOthers(platform);
    sliceStartMs = platform.clock.monotonicMs();
  };
  return () => (platform.clock.monotonicMs() - sliceStartMs > sliceMsMax ? pause() : undefined);
}

export async function runStages<T>(stages: Stages<T>, pause: () => Promise<void> | undefined): Promise<T> {
  for (;;) {
    const stage = stages.next();
    if (stage.done === true) return stage.value;
    const paused = pause();
    if (paused !== undefined) await paused;
  }
}
