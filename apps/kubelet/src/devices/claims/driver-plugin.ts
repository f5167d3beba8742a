// One registered instance of a DRA driver. It stays connected, so that its exit is noticed although its socket remains.
import { backoffDelayMs, type Clock, messageOf } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { socketClient, type GrpcClient } from "@triarch/grpc";
import { ConfigError } from "../../containers/config-source.ts";
import type { PluginEndpoint } from "../../volumes/csi/driver-registry.ts";
import { DeviceHealth } from "./device-health.ts";
import { claimMethods, healthMethod, healthVersions, pluginVersions, type PreparedDevice } from "./driver-api.ts";

export interface ClaimName {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
}

export interface DriverPluginOptions {
  readonly clock: Clock;
  readonly timers: Platform["timers"];
  readonly logger: Pick<Logger, "debug">;
  /** Default: Kubernetes' limit. */
  readonly callTimeoutMs?: number | undefined;
  readonly connectionChanged: () => void;
  readonly healthChanged: () => void;
}

/** The outcome for each claim of a call, by uid. */
export type Outcomes<T> = ReadonlyMap<string, T | Error>;

const defaultCallTimeoutMs = 45_000;
const retryDelays = { firstMs: 250, maxMs: 5_000 };
const healthRetryMs = 5_000;

export class DriverPlugin {
  readonly driver: string;
  readonly health: DeviceHealth;
  isConnected = false;
  readonly #options: DriverPluginOptions;
  readonly #client: GrpcClient;
  readonly #methods: ReturnType<typeof claimMethods>;
  readonly #closed = new AbortController();

  /** @throws ConfigError if the plugin has no version of the service that the kubelet has */
  constructor({ name, socketPath, versions }: PluginEndpoint, options: DriverPluginOptions) {
    const version = pluginVersions.find((known) => versions.includes(`${known}.DRAPlugin`));
    if (version === undefined) {
      const known = pluginVersions.map((prefix) => `${prefix}.DRAPlugin`).join(" or ");
      throw new ConfigError(`DRA driver ${name} offers [${versions.join(", ")}], and the kubelet needs ${known}`);
    }
    this.driver = name;
    this.health = new DeviceHealth(options, options.healthChanged);
    this.#options = options;
    this.#client = socketClient(socketPath);
    this.#methods = claimMethods(version);
    void this.#stayConnected();
    const healthVersion = healthVersions.find((known) => versions.includes(`${known}.DRAResourceHealth`));
    if (healthVersion !== undefined) void this.#followHealth(healthMethod(healthVersion));
  }

  /** A call ends only at its timeout, so that a later one does not overtake it. It never rejects. */
  prepare(claims: readonly ClaimName[]): Promise<Outcomes<{ readonly devices: readonly PreparedDevice[] }>> {
    const call = this.#client.call(this.#methods.prepare, { claims }, this.#callOptions());
    return this.#outcomes("NodePrepareResources", claims, call);
  }

  /** As `prepare`. */
  unprepare(claims: readonly ClaimName[]): Promise<Outcomes<object>> {
    const call = this.#client.call(this.#methods.unprepare, { claims }, this.#callOptions());
    return this.#outcomes("NodeUnprepareResources", claims, call);
  }

  close(): void {
    this.#closed.abort();
    this.#client.close();
    this.health.clear();
  }

  #callOptions(): { readonly timeoutMs: number } {
    return { timeoutMs: this.#options.callTimeoutMs ?? defaultCallTimeoutMs };
  }

  async #outcomes<Result extends { readonly error: string }>(
    method: string,
    claims: readonly ClaimName[],
    call: Promise<{ readonly claims: readonly { readonly uid: string; readonly result: Result | undefined }[] }>,
  ): Promise<Outcomes<Result>> {
    const subject = `${method} of DRA driver ${this.driver}`;
    try {
      const results = new Map((await call).claims.map(({ uid, result }) => [uid, result]));
      const outcomeOf = ({ uid, name }: ClaimName): Result | Error => {
        const result = results.get(uid);
        if (result === undefined) return new Error(`${subject} skipped ResourceClaim ${name}`);
        return result.error === "" ? result : new Error(`${subject} failed for ResourceClaim ${name}: ${result.error}`);
      };
      return new Map(claims.map((claim) => [claim.uid, outcomeOf(claim)]));
    } catch (cause) {
      return new Map(claims.map(({ uid }) => [uid, new Error(`${subject}: ${messageOf(cause)}`, { cause })]));
    }
  }

  async #stayConnected(): Promise<void> {
    const { signal } = this.#closed;
    const setConnected = (isConnected: boolean): void => {
      if (signal.aborted || isConnected === this.isConnected) return;
      this.isConnected = isConnected;
      this.#options.connectionChanged();
    };
    for (let failures = 0; !signal.aborted; failures++) {
      await this.#client.holdConnection(() => setConnected(true));
      if (this.isConnected) failures = 0;
      setConnected(false);
      await this.#pause(backoffDelayMs(failures, retryDelays));
    }
  }

  async #followHealth(method: ReturnType<typeof healthMethod>): Promise<void> {
    const { signal } = this.#closed;
    while (!signal.aborted) {
      try {
        for await (const { devices } of this.#client.stream(method, {}, { signal })) this.health.update(devices);
      } catch (error) {
        this.#options.logger.debug({ driver: this.driver, error: messageOf(error) }, "lost a driver's health stream");
      }
      this.health.clear();
      await this.#pause(healthRetryMs);
    }
  }

  #pause(delayMs: number): Promise<void> {
    return this.#options.timers.sleep(delayMs, { signal: this.#closed.signal }).catch(() => undefined);
  }
}
