/**
 * Throttles long reads that are not latency-sensitive (HashKV, snapshots), so that they do not delay Raft traffic.
 * Together they use at most half of a member's time: each slice is followed by a pause of the same length, and
 * concurrent tasks take turns. A slice's duration includes its I/O waits, so the disk is throttled too.
 */
import type { Clock, Timers } from "@triarch/base";
import type { Pause } from "@triarch/mvcc";
import { pause } from "./pause.ts";

/** Caps the duration charged for one slice, because a task may have spent the time waiting for its client. */
const sliceMsMax = 50;

export class BackgroundWork {
  readonly #clock: Clock;
  readonly #timers: Pick<Timers, "after">;
  /** The time at which all pauses owed so far have elapsed. */
  #pausedUntilMs = 0;

  constructor(options: { readonly clock: Clock; readonly timers: Pick<Timers, "after"> }) {
    this.#clock = options.clock;
    this.#timers = options.timers;
  }

  /**
   * Starts the first slice of a task.
   * @param writeCount for a task that a client waits for. It rests only after a slice during which this has changed
   * @returns the function to await between its slices
   */
  begin(writeCount?: () => number): Pause {
    let begunMs = this.#clock.monotonicMs();
    let seenWrites = writeCount?.();
    return async () => {
      const writes = writeCount?.();
      await (writes !== undefined && writes === seenWrites ? pause() : this.#restAfter(begunMs));
      [begunMs, seenWrites] = [this.#clock.monotonicMs(), writes];
    };
  }

  #restAfter(begunMs: number): Promise<void> {
    const nowMs = this.#clock.monotonicMs();
    this.#pausedUntilMs = Math.max(this.#pausedUntilMs, nowMs) + Math.min(nowMs - begunMs, sliceMsMax);
    return new Promise((resolve) => {
      this.#timers.after(this.#pausedUntilMs - nowMs, resolve);
    });
  }
}
