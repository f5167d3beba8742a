// When pods were last paused for a point of their volumes. A probe that a pause has touched says nothing about the pod.
import { BoundedMap, type Clock } from "@triarch/base";

/** Far more than are paused within one probe's timeout. */
const podsMax = 1_024;

export class PodPauses {
  readonly #clock: Clock;
  readonly #endedAtMs = new BoundedMap<string, number>(podsMax);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The pods count as paused until the result is disposed. */
  begin(podUids: readonly string[]): Disposable {
    const note = (endedAtMs: number): void => podUids.forEach((uid) => this.#endedAtMs.setNewest(uid, endedAtMs));
    note(Infinity);
    return { [Symbol.dispose]: () => note(this.#clock.monotonicMs()) };
  }

  /** @param sinceMs monotonic */
  hasPausedSince(podUid: string, sinceMs: number): boolean {
    return (this.#endedAtMs.get(podUid) ?? -Infinity) >= sinceMs;
  }
}
