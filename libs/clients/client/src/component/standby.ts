// When a standby prepares to lead. The successor keeps caches. Another standby only loads its code, when it may have to step in.
import type { Timers } from "@triarch/base";

/** A new successor waits this long, so that its lists do not slow the takeover or the start that gave it the role. */
const successorDelayMs = 10_000;

/** A `StandbyCache`. */
export interface KeptCache {
  keep(): void;
  drop(): void;
}

export class Standby implements Disposable {
  readonly #timers: Timers;
  readonly #caches: readonly KeptCache[];
  readonly #loadCode: (() => void) | undefined;
  #role: "other" | "successor" | "leader" = "other";
  #timer: { cancel(): void } | undefined;

  constructor(timers: Timers, caches: readonly KeptCache[], loadCode: (() => void) | undefined) {
    this.#timers = timers;
    this.#caches = caches;
    this.#loadCode = loadCode;
  }

  onSuccessor(isSuccessor: boolean): void {
    if (this.#role === "leader") return;
    this.#role = isSuccessor ? "successor" : "other";
    this.#timer?.cancel();
    if (isSuccessor) this.#timer = this.#timers.after(successorDelayMs, () => this.#prepare());
    else this.#drop();
  }

  onHolderLost(): void {
    if (this.#role === "successor") this.#prepare();
    else if (this.#role === "other") this.#loadCode?.();
  }

  onLeading(): void {
    this.#role = "leader";
    this.#timer?.cancel();
  }

  [Symbol.dispose](): void {
    this.#timer?.cancel();
    this.#drop();
  }

  #prepare(): void {
    this.#loadCode?.();
    for (const cache of this.#caches) cache.keep();
  }

  #drop(): void {
    for (const cache of this.#caches) cache.drop();
  }
}
