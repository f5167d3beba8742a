// The KMS plugins of an API server. A plugin that is down does not make the server unready: most of a cluster works
// without new Secrets, and the plugin may itself be a pod.
import { assertDefined, type Clock } from "@triarch/base";
import { type KmsProvider, type KmsSeeds, parseEnvelope, PluginSeeds } from "@triarch/encryption";
import type { StoreKeyValue } from "@triarch/etcd-server";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";

/** A plugin may pass each status request on to a service that charges for it. */
const refreshIntervalMs = 10_000;
const retryIntervalMs = 2_000;

export class KmsPlugins {
  readonly #platform: Platform;
  readonly #plugins: ReadonlyMap<string, PluginSeeds>;
  readonly #logger: Logger;
  /** The key prefixes, such as `/registry/secrets/`, under which a row could not be decrypted. */
  readonly #affected = new Set<string>();
  /** Those under which a cache may hold as unreadable what can now be read. */
  readonly #recovered = new Set<string>();

  readonly seeds: KmsSeeds = {
    forWriting: (provider) => this.#of(provider).forWriting(),
    unwrapped: (provider, wrapped) => this.#of(provider).unwrapped(wrapped),
    keyId: (provider) => this.#of(provider).keyId,
  };

  constructor(platform: Platform, providers: readonly KmsProvider[], clock: Clock, logger: Logger) {
    this.#platform = platform;
    this.#plugins = new Map(providers.map((provider) => [provider.name, new PluginSeeds(provider, clock)]));
    this.#logger = logger;
  }

  /** For GET /debug/kms. */
  get report(): readonly { name: string; keyId: string | undefined; problem: string | undefined }[] {
    return [...this.#plugins].map(([name, { keyId, problem }]) => ({ name, keyId, problem }));
  }

  /**
   * Resolves after the first call to each plugin, and repeats it until the signal aborts.
   * @param reload returns false if the caches under the prefix are still loading
   */
  async follow(reload: (prefix: string) => boolean, signal: AbortSignal): Promise<void> {
    if (signal.aborted) return;
    const before = JSON.stringify(this.report);
    const recoveries = await Promise.all(this.#plugins.values().map((plugin) => plugin.refresh()));
    if (recoveries.includes(true)) for (const prefix of this.#affected) this.#recovered.add(prefix);
    for (const prefix of this.#recovered) if (reload(prefix)) this.#recovered.delete(prefix);
    const plugins = this.report;
    const isHealthy = plugins.every(({ problem }) => problem === undefined);
    if (JSON.stringify(plugins) !== before)
      this.#logger[isHealthy ? "info" : "error"]({ plugins }, "the state of the KMS plugins has changed");
    this.#platform.timers
      .after(isHealthy ? refreshIntervalMs : retryIntervalMs, () => void this.follow(reload, signal))
      .unref();
  }

  /** Requests the seeds of these rows. @returns undefined if there is nothing to wait for */
  prepare(rows: readonly (StoreKeyValue | undefined)[]): Promise<void> | undefined {
    let fetching: Promise<void> | undefined;
    for (const row of rows.filter((given) => given !== undefined)) {
      for (const [name, plugin] of this.#plugins) {
        const envelope = parseEnvelope(name, row.value);
        if (envelope === undefined || plugin.stateOf(envelope) === "known") continue;
        fetching = Promise.resolve(fetching).then(async () => {
          if (plugin.stateOf(envelope) === "new") await plugin.fetch(envelope);
          if (plugin.stateOf(envelope) === "failed") this.#affected.add(`${row.key.split("/", 3).join("/")}/`);
        });
      }
    }
    return fetching;
  }

  #of({ name }: KmsProvider): PluginSeeds {
    return assertDefined(this.#plugins.get(name), "the providers are fixed at the start");
  }
}
