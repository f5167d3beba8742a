// How soon the node's disk must be measured again, so that a steady writer is stopped near the threshold. Pure.
import { reservedBy, type Level, type Threshold } from "./eviction-plan.ts";

export const restMsMin = 1_000;

export class DiskForecast {
  #last: { readonly available: number; readonly atMs: number } | undefined;

  /** @returns half of the time until the threshold, or below it until the disk is full, at the present rate */
  restMs({ available, capacity }: Level, thresholds: readonly Threshold[], atMs: number): number {
    const last = this.#last;
    this.#last = { available, atMs };
    if (last === undefined || last.available <= available) return Infinity;
    const margin = available - reservedBy(thresholds, "nodefs.available", capacity);
    const leftMs = ((margin > 0 ? margin : available) * (atMs - last.atMs)) / (last.available - available);
    return Math.max(restMsMin, leftMs / 2);
  }
}
