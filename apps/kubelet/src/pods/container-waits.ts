// Why each container of a pod is waiting, and until when: after a crash, or after a step that failed.
import type { Pod } from "@triarch/apimachinery";
import type { Clock } from "@triarch/base";
import type { Waiting } from "../model/outcomes.ts";
import { allContainers } from "../model/pod-containers.ts";
import { newestByName, type KnownContainer } from "./pod-history.ts";
import { hasEnded } from "./pod-plan.ts";
import { RestartBackoff } from "../model/restart-backoff.ts";

/** A failed step is repeated after this delay, which doubles up to the maximum. */
const retryFirstMs = 500;
const retryMaxMs = 10_000;

export class ContainerWaits {
  /** By container name. */
  readonly reasons = new Map<string, Waiting>();
  readonly #clock: Clock;
  readonly #crashes: RestartBackoff;
  readonly #retries = new Map<string, { readonly delayMs: number; readonly untilMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#crashes = new RestartBackoff(clock, 1);
  }

  untilMs(name: string): number | undefined {
    const untilMs = Math.max(this.#crashes.waitUntilMs(name) ?? 0, this.#retries.get(name)?.untilMs ?? 0);
    return untilMs > this.#clock.nowMs() ? untilMs : undefined;
  }

  stepFailed(name: string, reason?: Waiting): void {
    const delayMs = Math.min(retryMaxMs, 2 * (this.#retries.get(name)?.delayMs ?? retryFirstMs / 2));
    this.#retries.set(name, { delayMs, untilMs: this.#clock.nowMs() + delayMs });
    if (reason !== undefined) this.reasons.set(name, reason);
  }

  stepSucceeded(name: string): void {
    this.#retries.delete(name);
    this.reasons.delete(name);
  }

  /** An input of the failed steps has changed, so they are repeated at once. */
  retryNow(): void {
    this.#retries.clear();
  }

  forgetCrashes(pod: Pod): void {
    for (const { container } of allContainers(pod)) this.#crashes.forget(container.name);
  }

  /** Counts new exits. @param backingOff called once for each back-off */
  noteExits(
    pod: Pod,
    containers: readonly KnownContainer[],
    backingOff: (name: string, message: string) => void,
  ): void {
    const newest = newestByName(containers);
    const podName = `${pod.metadata?.name}_${pod.metadata?.namespace}(${pod.metadata?.uid})`;
    for (const entry of allContainers(pod)) {
      const { name, image } = entry.container;
      const record = newest.get(name);
      if (record?.state.kind === "running" || hasEnded(pod, entry, record)) this.reasons.delete(name);
      else if (record?.state.kind === "exited") {
        // A new image may be the fix.
        if (record.image !== image) this.#crashes.forget(name);
        else this.#crashes.fail(name, record.state.finishedAtMs);
        if (this.#crashes.waitUntilMs(name) === undefined) continue;
        const delay = durationText(this.#crashes.delayMs(name));
        const message = `back-off ${delay} restarting failed container=${name} pod=${podName}`;
        if (this.reasons.get(name)?.message === message) continue;
        this.reasons.set(name, { reason: "CrashLoopBackOff", message });
        backingOff(name, `Back-off restarting failed container ${name} in pod ${podName}`);
      }
    }
  }
}

/** `10s`, `1m20s`, `5m0s` */
function durationText(ms: number): string {
  const seconds = Math.round(ms / 1000);
  return seconds < 60 ? `${seconds}s` : `${Math.floor(seconds / 60)}m${seconds % 60}s`;
}
