// The seeds of one plugin in a server's memory. Reads of known seeds continue while the plugin is down.
import { BoundedMap, type Clock, messageOf } from "@triarch/base";
import type { KmsProvider } from "../configuration.ts";
import { KmsError, type Seed, seedId, type WrappedSeed, wrappedSeedOf } from "./envelope.ts";
import { newSeed, readKeyId, unwrapSeed } from "./plugin-client.ts";

/** As in Kubernetes: the key may have been replaced since the plugin last responded. */
const writableWithoutPluginMs = 180_000;
/** Each start of an API server makes one. Beyond this, the oldest is dropped, and decrypted again when it is needed. */
const seedsMax = 10_000;
const retriesPerRefreshMax = 100;

export class PluginSeeds {
  readonly provider: KmsProvider;
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #secrets = new BoundedMap<string, Uint8Array>(seedsMax);
  /** Only `refresh` tries these again, so that a read does not wait for each of them. */
  readonly #failed = new BoundedMap<string, { readonly wrapped: WrappedSeed; readonly reason: string }>(seedsMax);
  #current: { readonly seed: Seed; readonly confirmedAtMs: number } | undefined;
  #outage: string | undefined;

  constructor(provider: KmsProvider, clock: Pick<Clock, "monotonicMs">) {
    this.provider = provider;
    this.#clock = clock;
  }

  get keyId(): string | undefined {
    return this.#current?.seed.wrapped.keyId;
  }

  get problem(): string | undefined {
    return this.#outage ?? this.#failed.values().next().value?.reason;
  }

  /** Follows a new key, and retries the seeds that failed. @returns whether one of those is now known */
  async refresh(): Promise<boolean> {
    try {
      const keyId = await readKeyId(this.provider);
      const seed =
        this.#current !== undefined && keyId === this.keyId ? this.#current.seed : await newSeed(this.provider);
      this.#secrets.setNewest(seedId(seed.wrapped), seed.secret);
      this.#current = { seed, confirmedAtMs: this.#clock.monotonicMs() };
      this.#outage = undefined;
    } catch (error) {
      this.#outage = messageOf(error);
      return false;
    }
    const retried = [...this.#failed].slice(0, retriesPerRefreshMax);
    await Promise.all(retried.map(([, { wrapped }]) => this.fetch(wrapped)));
    return retried.some(([id]) => this.#secrets.has(id));
  }

  stateOf(wrapped: WrappedSeed): "known" | "failed" | "new" {
    const id = seedId(wrapped);
    if (this.#secrets.has(id)) return "known";
    return this.#failed.has(id) ? "failed" : "new";
  }

  /** It never rejects: `unwrapped` throws the failure. */
  async fetch(given: WrappedSeed): Promise<void> {
    const [id, wrapped] = [seedId(given), wrappedSeedOf(given)];
    try {
      if (this.#outage !== undefined) throw new KmsError(this.#outage);
      this.#secrets.setNewest(id, await unwrapSeed(this.provider, wrapped));
      this.#failed.delete(id);
    } catch (error) {
      this.#failed.setNewest(id, { wrapped, reason: messageOf(error) });
    }
  }

  /** @throws KmsError */
  unwrapped(wrapped: WrappedSeed): Uint8Array {
    const id = seedId(wrapped);
    const secret = this.#secrets.get(id);
    if (secret !== undefined) return secret;
    throw new KmsError(
      this.#failed.get(id)?.reason ?? `the KMS plugin ${this.provider.name} has not decrypted its seed`,
    );
  }

  /** @throws KmsError */
  forWriting(): Seed {
    const { seed, confirmedAtMs = -Infinity } = this.#current ?? {};
    if (seed !== undefined && this.#clock.monotonicMs() - confirmedAtMs < writableWithoutPluginMs) return seed;
    throw new KmsError(this.#outage ?? `the KMS plugin ${this.provider.name} has not responded`);
  }
}
