// No container starts at an address to which another pod's Service may send requests. After a reboot or a restore, the
// API still shows the addresses of pods that have no sandbox, and the network's own state does not have them.
import { isReady, type Pod } from "@triarch/apimachinery";
import { messageOf, serialQueue } from "@triarch/base";
import type { AddressReservations } from "@triarch/cni";
import type { ContainerRuntime, Sandbox, SandboxConfig } from "@triarch/cri";
import type { Informer } from "@triarch/client";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { AddressClaims } from "../model/address-claims.ts";
import { uidOf } from "../model/pod-containers.ts";
import { SerialTask } from "../model/serial-task.ts";

/** For how long an address stays withheld once the API no longer shows it. */
const lingerMs = 60_000;
/** What a node that reaches the API needs to follow it. It replaces `lingerMs` when no other address is left. */
const followMs = 5_000;
const sweepMs = 10_000;
const attemptsMax = 3;
const providerPollMs = 250;
const providerWaitMsMax = 60_000;
/** host-local's words. */
const rangeIsFull = "no IP addresses available";

export interface PodAddressesOptions {
  readonly runtime: Pick<ContainerRuntime, "createSandbox" | "removeSandbox">;
  /** Undefined with a third-party network. */
  readonly reservations: Pick<AddressReservations, "list" | "withhold"> | undefined;
  readonly logger: Pick<Logger, "warn">;
}

export class PodAddresses {
  readonly #platform: Pick<Platform, "clock" | "timers">;
  readonly #options: PodAddressesOptions;
  readonly #claims: AddressClaims;
  readonly #sweeps: SerialTask;
  readonly #onDisk = serialQueue();
  readonly #whileFull = serialQueue();
  /** The pod whose own former address is not withheld at the moment. */
  #returningUid: string | undefined;

  constructor(platform: Pick<Platform, "clock" | "timers">, options: PodAddressesOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#claims = new AddressClaims(options.reservations === undefined ? followMs : lingerMs);
    this.#sweeps = new SerialTask(platform.timers, () => this.#withhold().then(() => sweepMs));
  }

  /** Call it before any sandbox is created or removed. A static pod starts before the API responds. */
  async start(): Promise<void> {
    const { reservations } = this.#options;
    if (reservations === undefined) return;
    this.#claims.setInherited(await reservations.list().catch((error: unknown) => this.#failed(error)), this.#nowMs());
    this.#sweeps.request();
  }

  /** @param pods the node's, which have been listed */
  follow(pods: Pick<Informer<Pod>, "onChange">): void {
    this.#claims.setInherited([], this.#nowMs());
    pods.onChange((event) => {
      const { object: pod } = event;
      if (event.type === "updated" && uidOf(event.previous) !== uidOf(pod))
        this.#claims.remove(event.previous, this.#nowMs());
      if (event.type !== "deleted" && (this.#options.reservations !== undefined || isReady(pod)))
        this.#claims.update(pod, this.#nowMs());
      else this.#claims.remove(pod, this.#nowMs());
    });
  }

  close(): Promise<void> {
    return this.#sweeps.close();
  }

  /** @throws Error as the runtime does, or if it hands out only addresses that other pods claim */
  async createSandbox(config: SandboxConfig, signal: AbortSignal): Promise<Sandbox> {
    const { runtime, reservations } = this.#options;
    if (config.hostNetwork) return runtime.createSandbox(config);
    if (reservations === undefined) return this.#createWithProvider(config, signal);
    try {
      return await this.#create(config, signal);
    } catch (error) {
      if (!messageOf(error).includes(rangeIsFull)) throw error;
      return this.#whileFull(() => this.#createInFullRange(config, signal));
    }
  }

  /** The address is checked afterwards too, because a dead sandbox may release one at any moment. */
  async #create(config: SandboxConfig, signal: AbortSignal): Promise<Sandbox> {
    const { runtime } = this.#options;
    for (let attempt = 1; ; attempt++) {
      await this.#withhold();
      signal.throwIfAborted();
      const sandbox = await runtime.createSandbox(config);
      const contested = this.#contested(sandbox);
      if (contested === undefined) return sandbox;
      await runtime.removeSandbox(sandbox.id);
      if (attempt === attemptsMax)
        throw new Error(`the network assigned ${contested}, which Services may still use for another pod; retrying`);
    }
  }

  /** One pod at a time gets its own address back, so a node whose pods fill its range starts them all again. */
  async #createInFullRange(config: SandboxConfig, signal: AbortSignal): Promise<Sandbox> {
    this.#claims.expire(this.#nowMs() - followMs);
    this.#returningUid = config.pod.uid;
    try {
      return await this.#create(config, signal);
    } finally {
      this.#returningUid = undefined;
    }
  }

  /**
   * A provider cannot be told which addresses to skip, and may offer the same one every time. So the pod waits until
   * this kubelet has reported the former holder as not ready, and the nodes have had time to follow.
   */
  async #createWithProvider(config: SandboxConfig, signal: AbortSignal): Promise<Sandbox> {
    const sandbox = await this.#options.runtime.createSandbox(config);
    const deadlineMs = this.#nowMs() + providerWaitMsMax;
    while (this.#contested(sandbox) !== undefined) {
      if (this.#nowMs() >= deadlineMs) {
        await this.#options.runtime.removeSandbox(sandbox.id);
        throw new Error(`the network assigned ${sandbox.ip}, which the API shows for another ready pod; retrying`);
      }
      await this.#platform.timers.sleep(providerPollMs, { signal });
    }
    return sandbox;
  }

  #contested({ pod, ip, ips = [ip ?? ""] }: Sandbox): string | undefined {
    const claimed = this.#claims.claimed(this.#nowMs(), pod.uid);
    return ips.find((address) => claimed.has(address));
  }

  /** A failure only costs attempts. */
  async #withhold(): Promise<void> {
    await this.#onDisk(async () =>
      this.#options.reservations?.withhold(this.#claims.claimed(this.#nowMs(), this.#returningUid)),
    ).catch((error: unknown) => this.#failed(error));
  }

  #failed(error: unknown): [] {
    this.#options.logger.warn({ error: messageOf(error) }, "cannot withhold the former addresses of pods");
    return [];
  }

  #nowMs(): number {
    return this.#platform.clock.monotonicMs();
  }
}
