// Everything that the open pages share. Nothing here sends a request unless a subscriber reads it.
import { readClaimFacts, readForecast, type ClaimFacts } from "@triarch/admin";
import { systemClock, systemTimers } from "@triarch/base";
import type { TrafficPoint } from "@triarch/console-model";
import type { Connection } from "./connection.ts";
import type { ClusterFacts } from "./facts.ts";
import { forecastCache } from "./forecast-cache.ts";
import { cachedRead, SharedResource } from "./lifetime.ts";
import { factsReader } from "./read-facts.ts";
import { RowCache, type RowSource } from "./row-cache.ts";
import { TrafficSampler } from "./traffic.ts";

/** A new search or page is a new subscription, and must not list the resource again. */
export const lingerMs = 3_000;
const scrapeIntervalMs = 2_500;
/** The claims are read from all volumes and nodes. */
const claimsAgeMs = 3_000;

export class LiveCluster {
  readonly connection: Connection;
  readonly facts: () => Promise<ClusterFacts>;
  readonly traffic: () => Promise<readonly TrafficPoint[]>;
  readonly forecast: ReturnType<typeof forecastCache>;
  readonly claims: () => Promise<readonly ClaimFacts[]>;
  /** An entry is removed when it closes, so the limit on subscriptions bounds this. */
  readonly #caches = new Map<string, SharedResource<Promise<RowCache<unknown>>>>();

  constructor(connection: Connection) {
    this.connection = connection;
    this.facts = factsReader(connection);
    this.forecast = forecastCache(systemClock, async () =>
      readForecast(await connection.administration(), { signal: connection.signal }),
    );
    this.claims = cachedRead(
      systemClock,
      () => claimsAgeMs,
      async () => readClaimFacts(await connection.client()),
    );
    const sampler = new TrafficSampler(connection);
    this.traffic = cachedRead(
      systemClock,
      () => scrapeIntervalMs,
      async () => sampler.sample((await this.facts()).apiUrls),
    );
    connection.signal.addEventListener("abort", () => {
      for (const cache of [...this.#caches.values()]) cache.close();
    });
  }

  /** Watches a resource until `signal` aborts. @returns a function that reads the current rows */
  watch<Row>(source: RowSource<never, Row>, namespace: string, signal: AbortSignal): () => Promise<readonly Row[]> {
    const key = `${source.ref.resource}/${namespace}`;
    const open = async (closed: AbortSignal): Promise<RowCache<Row>> => {
      closed.addEventListener("abort", () => this.#caches.delete(key));
      return new RowCache(await this.connection.client(), source, namespace, closed);
    };
    const shared = this.#caches.get(key) ?? new SharedResource(open, systemTimers, lingerMs);
    this.#caches.set(key, shared);
    // Each resource has one source, so the key determines the type of the rows.
    const cache = shared.use(signal) as Promise<RowCache<Row>>;
    cache.catch(() => undefined);
    return async () => (await cache).rows();
  }
}
