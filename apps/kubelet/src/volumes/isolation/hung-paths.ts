// The paths on which a call has not returned. Further calls fail at once, so the pods that wait cost no more threads.
import { backoffDelayMs, BoundedMap, type Clock } from "@triarch/base";

/** A call can hang for ever on a file system that has been replaced, so the path is tried again at doubling intervals. */
const retry = { firstMs: 60_000, maxMs: 3_600_000 };
const slowPatienceMaxMs = 600_000;
/** Beyond this, the path that was slow first is forgotten. */
const slowPathsMax = 256;

export interface Attempt {
  readonly path: string;
  /** Names work whose steps can be slow, so that quick work on the same path does not reset its patience. */
  readonly task?: string | undefined;
}

interface Hang {
  /** The calls that have not returned. */
  calls: number;
  retryAtMs: number;
  mountId: Promise<string | undefined>;
}

export class HungPaths {
  readonly #clock: Clock;
  readonly #mountIdOf: (path: string) => Promise<string | undefined>;
  /** At most one entry for each call in flight. */
  readonly #hangs = new Map<string, Hang>();
  /** The patience for attempts whose last call returned late. */
  readonly #slow = new BoundedMap<string, number>(slowPathsMax);

  /** @param mountIdOf must neither touch the path nor reject */
  constructor(clock: Clock, mountIdOf: (path: string) => Promise<string | undefined>) {
    this.#clock = clock;
    this.#mountIdOf = mountIdOf;
  }

  /** Whether a call may begin. Of the callers that find a retry due, only the first may. */
  async admits(path: string): Promise<boolean> {
    const hang = this.#hangs.get(path);
    if (hang === undefined) return true;
    const isRemounted = (await hang.mountId) !== (await this.#mountIdOf(path));
    if (isRemounted && this.#hangs.get(path) === hang) this.#hangs.delete(path);
    if (isRemounted) return true;
    if (this.#clock.monotonicMs() < hang.retryAtMs) return false;
    this.#postpone(hang);
    return true;
  }

  /** A file system that is only slow gets more time at the next attempt. 0 for any other. */
  patienceMs(attempt: Attempt): number {
    return this.#slow.get(keyOf(attempt)) ?? 0;
  }

  /** @returns the function to call when the overdue call has returned */
  overdue(attempt: Attempt, waitedMs: number): () => void {
    const { path } = attempt;
    const beganAtMs = this.#clock.monotonicMs() - waitedMs;
    const hang = this.#hangs.get(path) ?? { calls: 0, retryAtMs: 0, mountId: this.#mountIdOf(path) };
    if (hang.calls === 0) this.#postpone(hang);
    hang.calls += 1;
    this.#hangs.set(path, hang);
    return () => {
      hang.calls -= 1;
      if (hang.calls === 0 && this.#hangs.get(path) === hang) this.#hangs.delete(path);
      this.#slow.set(keyOf(attempt), Math.min(slowPatienceMaxMs, 2 * (this.#clock.monotonicMs() - beganAtMs)));
    };
  }

  responded(attempt: Attempt): void {
    this.#hangs.delete(attempt.path);
    this.#slow.delete(keyOf(attempt));
  }

  #postpone(hang: Hang): void {
    hang.retryAtMs = this.#clock.monotonicMs() + backoffDelayMs(hang.calls, retry);
  }
}

function keyOf({ path, task = "" }: Attempt): string {
  return `${task}:${path}`;
}
