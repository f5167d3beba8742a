// Tells a drain that needs the operator from one whose obstacle passes, as after the uncordon of another node.
import type { Clock } from "@triarch/base";

const passingMsMax = 10_000;

export class BlockedWatch {
  readonly #clock: Clock;
  #sinceMs: number | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  hasLasted(isBlocked: boolean): boolean {
    const nowMs = this.#clock.monotonicMs();
    this.#sinceMs = isBlocked ? (this.#sinceMs ?? nowMs) : undefined;
    return nowMs - (this.#sinceMs ?? nowMs) > passingMsMax;
  }
}
