// A ready server sends a heartbeat to its subscribers, which costs both sides far less than a probe. The health monitor
// probes a server only when its heartbeats are late or have ended.
import type { Clock } from "@triarch/base";
import type { Platform, PlatformTimer } from "@triarch/platform";

/** Servers of earlier releases have no heartbeats, so a subscription that ends is not repeated sooner than this. */
const resubscribeAfterMs = 5_000;

export interface HeartbeatHandlers {
  onHeartbeat(): void;
  /** Called once, also after a cancellation. */
  onEnd(): void;
}

/** Opens a server's heartbeat stream. @returns a function that cancels it */
export type Subscribe = (url: string, handlers: HeartbeatHandlers) => () => void;

export interface HeartbeatsOptions {
  readonly url: string;
  readonly subscribe: Subscribe;
  readonly clock: Clock;
  /** The longest gap between heartbeats that counts as on time. */
  readonly timeoutMs: number;
  readonly onHeartbeat: () => void;
  /** Heartbeats were on time, and are now late or have ended. */
  readonly onMissing: () => void;
}

/** One client's subscription to one server. */
export class Heartbeats {
  readonly #platform: Platform;
  readonly #options: HeartbeatsOptions;
  #cancel: (() => void) | undefined;
  #subscribedAtMs = -Infinity;
  /** Set while heartbeats are on time. */
  #deadline: PlatformTimer | undefined;

  constructor(platform: Platform, options: HeartbeatsOptions) {
    this.#platform = platform;
    this.#options = options;
  }

  get areOnTime(): boolean {
    return this.#deadline !== undefined;
  }

  /** Has no effect while a subscription is open, or soon after the last attempt. */
  subscribe(): void {
    const { url, clock, subscribe } = this.#options;
    if (this.#cancel !== undefined || clock.monotonicMs() - this.#subscribedAtMs < resubscribeAfterMs) return;
    this.#subscribedAtMs = clock.monotonicMs();
    this.#cancel = subscribe(url, {
      onHeartbeat: () => this.#onHeartbeat(),
      onEnd: () => {
        this.#cancel = undefined;
        this.#onMissing();
      },
    });
  }

  cancel(): void {
    this.#clearDeadline();
    this.#cancel?.();
  }

  #onHeartbeat(): void {
    this.#deadline?.refresh();
    this.#deadline ??= this.#platform.timers.after(this.#options.timeoutMs, () => this.#onMissing()).unref();
    this.#options.onHeartbeat();
  }

  #onMissing(): void {
    if (!this.areOnTime) return;
    this.#clearDeadline();
    this.#options.onMissing();
  }

  #clearDeadline(): void {
    this.#deadline?.cancel();
    this.#deadline = undefined;
  }
}
