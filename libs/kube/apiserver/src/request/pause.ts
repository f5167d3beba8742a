// Lets other requests run between the stages of a large one. Small requests never wait.
import type { Stages } from "@triarch/api";
import { systemTimers } from "@triarch/base";

/** A body up to this size is parsed in a few milliseconds. */
const unpausedBodyBytesMax = 64 * 1024;

/** An immediate that is set while I/O is handled runs before the next poll, so one turn is not enough. */
export async function yieldToOthers(): Promise<void> {
  await systemTimers.nextTurn();
  await systemTimers.nextTurn();
}

export function pauseAfterParsing(body: Uint8Array): Promise<void> | undefined {
  return body.length > unpausedBodyBytesMax ? yieldToOthers() : undefined;
}

const sliceMsDefault = 20;

/** For steps of unknown cost: the result pauses only once a slice of time has passed since its last pause. */
export function pauseWhenDue(sliceMsMax = sliceMsDefault): () => Promise<void> | undefined {
  let sliceStartMs = performance.now();
  const pause = async (): Promise<void> => {
    await yieldToOthers();
    sliceStartMs = performance.now();
  };
  return () => (performance.now() - sliceStartMs > sliceMsMax ? pause() : undefined);
}

export async function runStages<T>(stages: Stages<T>, pause: () => Promise<void> | undefined): Promise<T> {
  for (;;) {
    const stage = stages.next();
    if (stage.done === true) return stage.value;
    const paused = pause();
    if (paused !== undefined) await paused;
  }
}
