import { formatFencingToken, type Lease } from "@triarch/apimachinery";
import type { Platform } from "@triarch/platform";
import { ApiError, type KubeClient } from "../types.ts";
import { resourceRefs } from "../resource-refs.ts";
import {
  alertAfterReturnMs,
  isHolderServerLost,
  isHolderServerUnhealthy,
  isOwnServerUnhealthy,
  outOfTouchAfterMs,
  successorLeadMs,
  successorOf,
  survivorOf,
  takeoverDelayMs,
  withFencingAnnotations,
} from "./fencing.ts";
import type { LeaderElectionOptions } from "./leader-election.ts";

/** A release conflicts only with a renewal that was still in flight. */
const releaseAttemptsMax = 3;
/** While a renewal gets no response, the holder reads the Lease at this interval. */
const overdueRenewalMs = 1_000;

type LeaseRecordOptions = LeaderElectionOptions & {
  readonly leaseDurationMs: number;
  /** A request that is stuck on a server that passes its health checks must leave time for another. */
  readonly requestTimeoutMs: number;
};

/** The Lease as last seen, and when it was last seen to change. */
export class LeaseRecord {
  readonly #platform: Platform;
  readonly #options: LeaseRecordOptions;
  #lease: Lease | undefined;
  #changedAtMs = 0;
  #writtenAtMs = -Infinity;
  /** Since the first read that succeeded after the holder's server was lost. */
  #loss: { readonly sinceMs: number; slowestReadMs: number } | undefined;
  /** The holder that has renewed without its server, or while this standby was out of touch, until that server is healthy again. */
  #survivor: string | undefined;
  #wasOwnServerUnhealthy = false;
  #ownServerReturnedAtMs = -Infinity;
  #isSuccessor = false;
  #reported: string | undefined;

  constructor(platform: Platform, options: LeaseRecordOptions) {
    this.#platform = platform;
    this.#options = options;
  }

  /** When the last successful write was sent. No other candidate can have seen it earlier. */
  get writtenAtMs(): number {
    return this.#writtenAtMs;
  }

  get heldByOther(): boolean {
    const holder = this.#lease?.spec?.holderIdentity ?? "";
    return holder !== "" && holder !== this.#options.identity;
  }

  get isHolderServerLost(): boolean {
    return isHolderServerLost(this.#lease, this.#options.fencing);
  }

  /** The health of a server has changed. A server that returns, however briefly, starts the takeover delay again. */
  noteServerHealth(): void {
    if (!this.isHolderServerLost) this.#loss = undefined;
    if (!isHolderServerUnhealthy(this.#lease, this.#options.fencing)) this.#survivor = undefined;
    const isUnhealthy = isOwnServerUnhealthy(this.#options.fencing);
    if (this.#wasOwnServerUnhealthy && !isUnhealthy) this.#ownServerReturnedAtMs = this.#options.clock.monotonicMs();
    this.#wasOwnServerUnhealthy = isUnhealthy;
  }

  /**
   * Whether this candidate holds the Lease, and a standby may consider its server lost: it is unhealthy or just back. The
   * health of the other servers plays no part, because the standby may judge them differently.
   */
  get mayLookLost(): boolean {
    const { identity, clock, fencing } = this.#options;
    if (this.#lease?.spec?.holderIdentity !== identity) return false;
    return isOwnServerUnhealthy(fencing) || clock.monotonicMs() - this.#ownServerReturnedAtMs < alertAfterReturnMs;
  }

  /** Whether a takeover may be near: the holder's server is or may look lost, or the Lease is free and left to the successor. */
  get isAlert(): boolean {
    return this.isHolderServerLost || this.mayLookLost || this.#isLeftToSuccessor();
  }

  /** Infinity unless an early takeover is still ahead. */
  get untilTakeoverMs(): number {
    const leftMs = this.#abandonedAtMs() - this.#options.clock.monotonicMs();
    return leftMs > 0 ? Math.ceil(leftMs) + 1 : Infinity;
  }

  /**
   * Records another candidate's renewal from a watch. An event may be stale, which can only delay a takeover: an attempt
   * reads the Lease again before it claims it.
   */
  observeRenewal(lease: Lease): void {
    const isSameHolder = this.heldByOther && lease.spec?.holderIdentity === this.#lease?.spec?.holderIdentity;
    const isNewer = Number(lease.metadata?.resourceVersion) > Number(this.#lease?.metadata?.resourceVersion);
    if (isSameHolder && isNewer) this.#observe(lease);
  }

  /** Whether another candidate has renewed within `ms`, and its server is healthy. */
  isRenewedWithin(ms: number): boolean {
    return this.heldByOther && !this.isHolderServerLost && this.#options.clock.monotonicMs() - this.#changedAtMs < ms;
  }

  /** One attempt; false when another candidate holds the Lease or the request failed. */
  async tryAcquireOrRenew(): Promise<boolean> {
    try {
      return await this.#attempt();
    } catch (error) {
      if (!(error instanceof ApiError) || error.code !== 409) {
        this.#options.logger?.error(
          { lease: this.#options.name, error: String(error) },
          "failed to acquire or renew lease",
        );
      }
      return false;
    }
  }

  /** Releases the Lease if this candidate holds it. A failure is logged: the Lease then expires by itself. */
  async release(): Promise<void> {
    const { client, identity, name, namespace = "kube-system", logger } = this.#options;
    for (let attempt = 1; ; attempt += 1) {
      try {
        const lease = await client.get<Lease>(resourceRefs.leases, { namespace, name });
        const spec = { ...lease.spec, holderIdentity: "", leaseDurationSeconds: 1, renewTime: this.#now() };
        if (lease.spec?.holderIdentity === identity) await client.update(resourceRefs.leases, { ...lease, spec });
      } catch (error) {
        if (error instanceof ApiError && error.code === 409 && attempt < releaseAttemptsMax) continue;
        logger?.warn({ lease: name, error: String(error) }, "failed to release lease; it will expire");
      }
      return;
    }
  }

  async #attempt(): Promise<boolean> {
    const { client, identity } = this.#options;
    // An acquisition that was stored without a response has given the fenced client no token, so it is repeated.
    if (this.#lease?.spec?.holderIdentity === identity && this.#writtenAtMs > -Infinity) {
      // The holder renews with one request. A conflict or a fenced write means that the Lease must be read again.
      try {
        return await this.#renew(this.#lease);
      } catch (error) {
        if (!(error instanceof ApiError) || ![404, 409, 412].includes(error.code)) throw error;
      }
    }
    const key = this.#key();
    let current: Lease;
    const readAtMs = this.#options.clock.monotonicMs();
    try {
      current = await client.get<Lease>(resourceRefs.leases, key, this.#bounded());
    } catch (error) {
      if (!(error instanceof ApiError) || error.code !== 404) throw error;
      // The holder of a deleted Lease still believes that it leads.
      if (this.#validForOther()) return false;
      const spec = { ...this.#claimedSpec(undefined), leaseTransitions: 0 };
      await this.#write(() => client.create<Lease>(resourceRefs.leases, { metadata: this.#annotated(key), spec }));
      return true;
    }
    if (current.metadata?.resourceVersion !== this.#lease?.metadata?.resourceVersion) this.#observe(current);
    this.#noteRead(readAtMs);
    if (this.#validForOther() || this.#isLeftToSuccessor()) return false;
    await this.#claim(current, client);
    return true;
  }

  /**
   * A server that has just come back may lose the write, which then waits for its timeout. A holder that was replaced in
   * the meantime must not wait with it.
   * @returns false if another candidate holds the Lease
   */
  async #renew(lease: Lease): Promise<boolean> {
    const { client, fencing } = this.#options;
    const settled = new AbortController();
    const renewed = this.#claim(lease, fencing?.client ?? client).then(() => true);
    const replaced = this.#untilReplaced(settled.signal).then(() => false);
    return await Promise.race([renewed, replaced]).finally(() => settled.abort());
  }

  async #untilReplaced(signal: AbortSignal): Promise<void> {
    const { client, identity } = this.#options;
    for (;;) {
      await this.#platform.timers.sleep(overdueRenewalMs, { signal });
      // The renewal reports any failure.
      const lease = await client.get<Lease>(resourceRefs.leases, this.#key(), { signal }).catch(() => undefined);
      const holder = lease?.spec?.holderIdentity ?? "";
      if (lease !== undefined && holder !== "" && holder !== identity) return this.#observe(lease);
    }
  }

  #key(): { readonly namespace: string; readonly name: string } {
    return { namespace: this.#options.namespace ?? "kube-system", name: this.#options.name };
  }

  /** The update is conditional on the resourceVersion of `current`. */
  #claim(current: Lease, client: KubeClient): Promise<void> {
    const claimed = {
      ...current,
      metadata: this.#annotated(current.metadata ?? {}),
      spec: this.#claimedSpec(current.spec),
    };
    return this.#write(() => client.update<Lease>(resourceRefs.leases, claimed, this.#bounded()));
  }

  #annotated(metadata: NonNullable<Lease["metadata"]>): NonNullable<Lease["metadata"]> {
    const { identity, fencing } = this.#options;
    if (fencing === undefined) return metadata;
    return { ...metadata, annotations: withFencingAnnotations(metadata.annotations ?? {}, identity, fencing) };
  }

  #claimedSpec(spec: Lease["spec"]): NonNullable<Lease["spec"]> {
    const { identity, leaseDurationMs } = this.#options;
    const own = spec?.holderIdentity === identity;
    const now = this.#now();
    return {
      ...spec,
      holderIdentity: identity,
      leaseDurationSeconds: Math.max(1, Math.ceil(leaseDurationMs / 1_000)),
      renewTime: now,
      acquireTime: own ? (spec.acquireTime ?? now) : now,
      leaseTransitions: (spec?.leaseTransitions ?? 0) + (own ? 0 : 1),
    };
  }

  #bounded(): { readonly signal: AbortSignal } {
    return { signal: this.#platform.timers.timeout(this.#options.requestTimeoutMs) };
  }

  #validForOther(): boolean {
    const seconds = this.#lease?.spec?.leaseDurationSeconds;
    const durationMs = seconds === undefined ? this.#options.leaseDurationMs : seconds * 1_000;
    const nowMs = this.#options.clock.monotonicMs();
    return this.heldByOther && nowMs - this.#changedAtMs < durationMs && nowMs < this.#abandonedAtMs();
  }

  #abandonedAtMs(): number {
    if (this.#loss === undefined || !this.heldByOther) return Infinity;
    const { sinceMs, slowestReadMs } = this.#loss;
    const hasHolderSurvived = this.#survivor === this.#lease?.spec?.holderIdentity;
    return (
      Math.max(this.#changedAtMs, sinceMs) +
      takeoverDelayMs({ slowestReadMs, hasHolderSurvived }, this.#options.fencing) +
      this.#precedenceMs()
    );
  }

  #isLeftToSuccessor(): boolean {
    const isFree = this.#lease !== undefined && !this.#lease.spec?.holderIdentity;
    return isFree && this.#options.clock.monotonicMs() - this.#changedAtMs < this.#precedenceMs();
  }

  /** How long this candidate lets the successor go first. */
  #precedenceMs(): number {
    const { fencing } = this.#options;
    const successor = successorOf(this.#lease, fencing);
    return successor?.healthy === true && successor.url !== fencing?.server ? successorLeadMs : 0;
  }

  #noteRead(startedMs: number): void {
    // A suspicion ends without an event.
    if (!this.isHolderServerLost) return this.noteServerHealth();
    const nowMs = this.#options.clock.monotonicMs();
    if (this.#loss === undefined) this.#loss = { sinceMs: nowMs, slowestReadMs: 0 };
    else this.#loss.slowestReadMs = Math.max(this.#loss.slowestReadMs, nowMs - startedMs);
  }

  #reportSuccession(): void {
    const { fencing, onSuccessor } = this.#options;
    const isSuccessor = fencing !== undefined && successorOf(this.#lease, fencing)?.url === fencing.server;
    if (isSuccessor === this.#isSuccessor) return;
    this.#isSuccessor = isSuccessor;
    onSuccessor?.(isSuccessor);
  }

  async #write(send: () => Promise<Lease>): Promise<void> {
    const sentAtMs = this.#options.clock.monotonicMs();
    const lease = await send();
    this.#observe(lease);
    this.#writtenAtMs = sentAtMs;
    const { name, namespace = "kube-system", identity: holderIdentity, fencing } = this.#options;
    fencing?.onToken(formatFencingToken({ namespace, name, uid: lease.metadata?.uid ?? "", holderIdentity }));
  }

  #observe(lease: Lease): void {
    const nowMs = this.#options.clock.monotonicMs();
    const wasOutOfTouch = this.#lease === undefined || nowMs - this.#changedAtMs > outOfTouchAfterMs;
    this.#lease = lease;
    this.#changedAtMs = nowMs;
    this.#survivor = wasOutOfTouch ? lease.spec?.holderIdentity : (survivorOf(lease) ?? this.#survivor);
    this.noteServerHealth();
    if (this.heldByOther) this.#reportSuccession();
    const holder = lease.spec?.holderIdentity ?? "";
    if (holder !== "" && holder !== this.#reported) {
      this.#reported = holder;
      this.#options.onNewLeader?.(holder);
    }
  }

  /** MicroTime. */
  #now(): string {
    return new Date(this.#options.clock.nowMs()).toISOString().replace("Z", "000Z");
  }
}
