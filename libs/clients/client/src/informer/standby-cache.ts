// The objects that a standby keeps, so that as the leader it loads only what has changed. It holds no watch open: it asks
// for the changes now and then, which costs nothing in between.
import { messageOf, type Timers } from "@triarch/base";
import type { Logger } from "@triarch/telemetry";
import type { KubeClient, KubeObject } from "../types.ts";
import { catchUp, catchUpSeconds, listAll, type CacheSource, type Listing } from "./listing.ts";

/** The interval after a refresh that found changes. Each one that finds none doubles it. */
const refreshMsMin = 10_000;
/** Well within the five minutes for which the store keeps changes. */
const refreshMsMax = 120_000;

export interface StandbyCacheOptions<T extends KubeObject> extends CacheSource<T> {
  readonly client: KubeClient;
  readonly timers: Timers;
  readonly logger?: Logger;
}

export class StandbyCache<T extends KubeObject> {
  readonly #options: StandbyCacheOptions<T>;
  #listing: Listing<T> | undefined;
  /** Present from `keep` until `drop` or `take`. */
  #keeping: AbortController | undefined;
  #refreshing: Promise<void> | undefined;
  #timer: { cancel(): void } | undefined;
  #intervalMs = refreshMsMin;

  constructor(options: StandbyCacheOptions<T>) {
    this.#options = options;
  }

  /** Lists the objects, or fetches their changes, now and from then on at intervals. */
  keep(): void {
    if (this.#refreshing !== undefined) return;
    const { signal } = (this.#keeping ??= new AbortController());
    this.#timer?.cancel();
    this.#refreshing = this.#refresh(signal).then((hasChanged) => {
      if (signal.aborted) return;
      this.#refreshing = undefined;
      this.#intervalMs = hasChanged ? refreshMsMin : Math.min(2 * this.#intervalMs, refreshMsMax);
      this.#timer = this.#options.timers.after(this.#intervalMs, () => this.keep());
    });
  }

  drop(): void {
    this.#keeping?.abort();
    this.#timer?.cancel();
    this.#keeping = this.#refreshing = this.#listing = undefined;
  }

  /**
   * Hands the objects over and stops keeping them. Like a list, they include every write that was acknowledged before
   * the call. @returns undefined if there are none, or if they cannot be brought up to date
   */
  async take(signal: AbortSignal): Promise<Listing<T> | undefined> {
    // A list that has begun ends sooner than a new one.
    await this.#refreshing;
    const listing = this.#listing;
    this.drop();
    if (listing === undefined) return undefined;
    const changes = await this.#catchUp(listing, signal).catch(() => undefined);
    return changes === undefined ? undefined : listing;
  }

  /** @returns whether anything has changed */
  async #refresh(signal: AbortSignal): Promise<boolean> {
    const { client, ref, logger } = this.#options;
    try {
      const changes = this.#listing && (await this.#catchUp(this.#listing, signal));
      if (changes !== undefined) return changes > 0;
      const listing = await listAll(client, this.#options, signal);
      if (!signal.aborted) this.#listing = listing;
    } catch (error) {
      if (!signal.aborted) logger?.debug({ resource: ref.resource, error: messageOf(error) }, "failed to refresh");
    }
    return false;
  }

  /** A half-open connection would never end the watch. */
  async #catchUp(listing: Listing<T>, signal: AbortSignal): Promise<number | undefined> {
    const { client, timers } = this.#options;
    const overdue = new AbortController();
    const deadline = timers.after(2_000 * catchUpSeconds, () =>
      overdue.abort(new Error("the server did not end the watch")),
    );
    try {
      return await catchUp(client, this.#options, listing, AbortSignal.any([signal, overdue.signal]));
    } finally {
      deadline.cancel();
    }
  }
}
