// The time from a change of a pod until the rules for its Service are in the kernel.
import { type EndpointSlice, lastChangeTriggerTime, parseTime } from "@triarch/apimachinery";

/** While syncs fail, changes beyond this are not measured. */
const pendingChangesMax = 10_000;

export class ProgrammingLatency {
  readonly #startedAtMs: number;
  #pendingMs: number[] = [];

  /** @param startedAtMs changes before this time were programmed by an earlier process */
  constructor(startedAtMs: number) {
    this.#startedAtMs = startedAtMs;
  }

  sliceChanged(slice: EndpointSlice, previous: EndpointSlice | undefined): void {
    const trigger = triggerOf(slice);
    if (trigger === triggerOf(previous) || this.#pendingMs.length >= pendingChangesMax) return;
    const triggerMs = parseTime(trigger) ?? 0;
    if (triggerMs >= this.#startedAtMs) this.#pendingMs.push(triggerMs);
  }

  /** Call it when a sync plans its rules. @returns a function to call if they were written, which gives each latency */
  planned(): (nowMs: number) => readonly number[] {
    const count = this.#pendingMs.length;
    return (nowMs) => this.#pendingMs.splice(0, count).map((triggerMs) => Math.max(0, nowMs - triggerMs) / 1000);
  }
}

function triggerOf(slice: EndpointSlice | undefined): string {
  return slice?.metadata?.annotations?.[lastChangeTriggerTime] ?? "";
}
