// Deletes this node's ResourceSlices of a driver that is gone, so that no pod is scheduled for devices that cannot be
// prepared. A driver that returns publishes them again. The delay lets a driver restart without that.
import type { ResourceSlice } from "@triarch/apimachinery";
import { backoffDelayMs, type Clock, messageOf, type Timers } from "@triarch/base";
import { resourceRefs, type KubeClient } from "@triarch/client";
import type { Logger } from "@triarch/telemetry";
import { orUndefined } from "../../containers/config-source.ts";
import { SerialTask } from "../../model/serial-task.ts";

export interface SliceWiperOptions {
  readonly client: Pick<KubeClient, "get" | "list" | "delete">;
  readonly nodeName: string;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Pick<Logger, "debug" | "info" | "warn">;
  /** Whether a plugin of the driver is connected. */
  readonly isUsable: (driver: string) => boolean;
  /** Default: Kubernetes' delay. */
  readonly wipeDelayMs?: number | undefined;
}

const defaultWipeDelayMs = 30_000;
const retryDelays = { firstMs: 1_000, maxMs: 60_000 };
/** Further drivers keep their slices until the kubelet restarts. */
const pendingMax = 1_024;

export class SliceWiper {
  readonly #options: SliceWiperOptions;
  readonly #rounds: SerialTask;
  /** The monotonic time at which each unusable driver loses its slices. */
  readonly #dueAtMs = new Map<string, number>();
  /** Whether the drivers that had slices when the kubelet started are known. */
  #hasListed = false;
  #failures = 0;

  constructor(options: SliceWiperOptions) {
    this.#options = options;
    this.#rounds = new SerialTask(options.timers, () =>
      this.#round().catch((error: unknown) => {
        const level = this.#failures === 0 ? "warn" : "debug";
        options.logger[level]({ error: messageOf(error) }, "failed to check the node's ResourceSlices, retrying");
        return backoffDelayMs(this.#failures++, retryDelays);
      }),
    );
  }

  start(): void {
    this.#rounds.request();
  }

  close(): void {
    void this.#rounds.close();
  }

  /** The driver may have become usable or unusable. */
  driverChanged(driver: string): void {
    const { isUsable, clock, wipeDelayMs = defaultWipeDelayMs } = this.#options;
    if (isUsable(driver)) return void this.#dueAtMs.delete(driver);
    if (this.#dueAtMs.has(driver) || this.#dueAtMs.size >= pendingMax) return;
    this.#dueAtMs.set(driver, clock.monotonicMs() + wipeDelayMs);
    this.#rounds.request();
  }

  async #round(): Promise<number | undefined> {
    const { clock } = this.#options;
    if (!this.#hasListed) for (const { spec } of await this.#slices()) this.driverChanged(spec.driver);
    this.#hasListed = true;
    for (const [driver, dueAtMs] of this.#dueAtMs)
      if (dueAtMs <= clock.monotonicMs()) await this.#wipe(driver, dueAtMs);
    this.#failures = 0;
    if (this.#dueAtMs.size === 0) return undefined;
    return Math.max(0, Math.min(...this.#dueAtMs.values()) - clock.monotonicMs());
  }

  async #wipe(driver: string, dueAtMs: number): Promise<void> {
    const { client, logger } = this.#options;
    const isStillDue = (): boolean => this.#dueAtMs.get(driver) === dueAtMs;
    for (const { metadata: { name = "", uid = "" } = {}, spec } of await this.#slices()) {
      if (spec.driver !== driver || !isStillDue()) continue;
      await orUndefined(client.delete(resourceRefs.resourceSlices, { name }, { preconditions: { uid } }));
      logger.info({ driver, slice: name }, "deleted a ResourceSlice, because its driver is not running");
    }
    if (isStillDue()) this.#dueAtMs.delete(driver);
  }

  async #slices(): Promise<readonly ResourceSlice[]> {
    const { client, nodeName } = this.#options;
    const fieldSelector = `spec.nodeName=${nodeName}`;
    return (await client.list<ResourceSlice>(resourceRefs.resourceSlices, { fieldSelector })).items;
  }
}
