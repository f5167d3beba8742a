/**
 * Leases and the keys attached to them. The set of leases is replicated state, changed only by applied entries
 * (`grant`, `revoke`, `checkpoint`). Expiry is decided only by the leader's lessor (the primary), by its own clock. An
 * expired lease is proposed for revocation and is removed when that entry is applied.
 *
 * Invariants:
 * I1. A key is attached to at most one lease, and only to one that exists.
 * I2. While the lessor is not primary, no lease has a deadline, so none expires.
 * I3. On promotion, every lease's remaining TTL restarts. A lease may live too long, but never too short.
 *
 * Source: etcd server/lease/lessor.go describes the same rules.
 */
import { Heap, type ByteString, type Clock } from "@triarch/base";
import { LeaseError } from "./errors.ts";
import { leaseRowKey, encodeLeaseRow, type LeaseRow } from "./rows.ts";

const leaseTtlSecondsMax = 9_000_000_000;
/** Shorter TTLs are raised to this, because a lease must outlast an election. */
const leaseTtlSecondsMin = 2;
/** The most leases that may expire in one second after a promotion. The rest are spread over the following seconds. */
const revokesPerSecondMax = 1000;
/** An expired lease is returned again after this long if its revoke has not been applied. */
const expiredRetryMs = 3000;
const checkpointIntervalSeconds = 300;

export interface LessorOptions {
  readonly clock: Clock;
  readonly ttlSecondsMin?: number;
}

export interface LeaseTimes {
  /** Rounded down and at least 0. A lessor that is not primary reports the whole TTL. */
  readonly remainingSeconds: number;
  readonly grantedSeconds: number;
  /** Sorted. */
  readonly keys: readonly ByteString[];
}

interface Lease {
  readonly id: bigint;
  readonly ttlSeconds: number;
  /** The remaining TTL at the last checkpoint, or 0 for the whole TTL. */
  checkpointSeconds: number;
  /** Monotonic time. Undefined while the lessor is not primary (I2). */
  expiryMs: number | undefined;
  /** The deadline of this lease's current heap entry. Entries with any other deadline are stale. */
  dueMs: number | undefined;
  nextCheckpointMs: number | undefined;
  readonly keys: Set<ByteString>;
}

/** A changed deadline is pushed again. The stale entry is recognized by its `deadlineMs`, and skipped. */
interface Deadline {
  readonly leaseId: bigint;
  readonly deadlineMs: number;
}

const byDeadline = (left: Deadline, right: Deadline): number => left.deadlineMs - right.deadlineMs;

export class Lessor {
  readonly #clock: Clock;
  readonly #ttlSecondsMin: number;
  readonly #leases = new Map<bigint, Lease>();
  readonly #leaseOfKey = new Map<ByteString, Lease>();
  readonly #due = new Heap(byDeadline);
  readonly #checkpoints = new Heap(byDeadline);
  #primary = false;

  constructor(options: LessorOptions) {
    this.#clock = options.clock;
    this.#ttlSecondsMin = options.ttlSecondsMin ?? leaseTtlSecondsMin;
  }

  get isPrimary(): boolean {
    return this.#primary;
  }

  get size(): number {
    return this.#leases.size;
  }

  /** @returns undefined when there is no such lease */
  grantedSeconds(leaseId: bigint): number | undefined {
    return this.#leases.get(leaseId)?.ttlSeconds;
  }

  has(leaseId: bigint): boolean {
    return this.#leases.has(leaseId);
  }

  /** Applied on every member. @throws LeaseError "leaseExists" | "leaseTtlTooLarge" */
  grant(request: { readonly id: bigint; readonly ttlSeconds: number }): {
    readonly ttlSeconds: number;
    readonly row: LeaseRow;
  } {
    const { id } = request;
    if (request.ttlSeconds > leaseTtlSecondsMax) {
      throw new LeaseError({ code: "leaseTtlTooLarge", ttlSeconds: request.ttlSeconds });
    }
    if (this.#leases.has(id)) throw new LeaseError({ code: "leaseExists", leaseId: id });
    const ttlSeconds = Math.max(request.ttlSeconds, this.#ttlSecondsMin);
    const lease = this.#add({ id, ttlSeconds, checkpointSeconds: 0 });
    if (this.#primary) this.#extend(lease, this.#clock.monotonicMs() + ttlSeconds * 1000);
    return { ttlSeconds, row: encodeLeaseRow({ id, ttlSeconds, checkpointSeconds: 0 }) };
  }

  /**
   * Applied on every member. The caller deletes `keys` from the store in one transaction and the row `rowKey`.
   * @throws LeaseError "leaseNotFound"
   */
  revoke(leaseId: bigint): { readonly keys: readonly ByteString[]; readonly rowKey: Uint8Array } {
    const lease = this.#get(leaseId);
    const keys = [...lease.keys].sort();
    for (const key of keys) this.#leaseOfKey.delete(key);
    this.#leases.delete(leaseId);
    return { keys, rowKey: leaseRowKey(leaseId) };
  }

  /** Applied on every member. Records a long lease's remaining TTL for the next primary. Unknown leases are ignored. */
  checkpoint(leaseId: bigint, remainingSeconds: number): LeaseRow | undefined {
    const lease = this.#leases.get(leaseId);
    if (lease === undefined) return undefined;
    lease.checkpointSeconds = remainingSeconds;
    if (this.#primary) this.#scheduleCheckpoint(lease);
    return encodeLeaseRow({ id: leaseId, ttlSeconds: lease.ttlSeconds, checkpointSeconds: remainingSeconds });
  }

  /**
   * Restarts the lease's TTL. Only the primary may call it.
   * @returns `clearCheckpoint` if a checkpoint of 0 must be proposed, or the next primary would shorten the lease
   * @throws LeaseError "leaseNotFound" (also if the lease has expired) | "notPrimary"
   */
  renew(leaseId: bigint): { readonly ttlSeconds: number; readonly clearCheckpoint: boolean } {
    if (!this.#primary) throw new LeaseError({ code: "notPrimary" });
    const lease = this.#get(leaseId);
    const nowMs = this.#clock.monotonicMs();
    if (lease.expiryMs !== undefined && lease.expiryMs <= nowMs)
      throw new LeaseError({ code: "leaseNotFound", leaseId });
    const clearCheckpoint = lease.checkpointSeconds > 0;
    lease.checkpointSeconds = 0;
    this.#extend(lease, nowMs + lease.ttlSeconds * 1000);
    return { ttlSeconds: lease.ttlSeconds, clearCheckpoint };
  }

  /** @returns undefined if the lease does not exist, or has expired on the primary */
  timeToLive(leaseId: bigint): LeaseTimes | undefined {
    const lease = this.#leases.get(leaseId);
    if (lease === undefined) return undefined;
    const remainingMs = this.#remainingMs(lease);
    if (remainingMs <= 0) return undefined;
    const keys = [...lease.keys].sort();
    return { remainingSeconds: Math.floor(remainingMs / 1000), grantedSeconds: lease.ttlSeconds, keys };
  }

  /** The attached keys in no particular order, even if the lease has expired. Empty if the lease does not exist. */
  keysOf(leaseId: bigint): readonly ByteString[] {
    return [...(this.#leases.get(leaseId)?.keys ?? [])];
  }

  /** @returns 0 if the key is attached to none */
  leaseOf(key: ByteString): bigint {
    return this.#leaseOfKey.get(key)?.id ?? 0n;
  }

  /** Soonest to expire first. */
  leaseIds(): readonly bigint[] {
    return [...this.#leases.values()]
      .sort((left, right) => this.#remainingMs(left) - this.#remainingMs(right) || (left.id < right.id ? -1 : 1))
      .map(({ id }) => id);
  }

  /** Attaches the key to this lease, detaching it from any other. */
  attach(leaseId: bigint, key: ByteString): void {
    const lease = this.#get(leaseId);
    this.detach(key);
    lease.keys.add(key);
    this.#leaseOfKey.set(key, lease);
  }

  detach(key: ByteString): void {
    const lease = this.#leaseOfKey.get(key);
    if (lease === undefined) return;
    lease.keys.delete(key);
    this.#leaseOfKey.delete(key);
  }

  /**
   * Call when this member becomes leader. Every lease's remaining TTL restarts (I3).
   * @param extensionMs added to each lease, to make up for the time that an election may have taken
   */
  promote(extensionMs: number): void {
    this.#primary = true;
    this.#due.clear();
    this.#checkpoints.clear();
    const nowMs = this.#clock.monotonicMs() + extensionMs;
    const leases = [...this.#leases.values()].sort((left, right) => wholeSeconds(left) - wholeSeconds(right));
    // Limit the expiries in each second to what can be applied, and move the overflow to the next second.
    let windowSeconds = -1;
    let inWindow = 0;
    for (const lease of leases) {
      const seconds = wholeSeconds(lease);
      if (seconds > windowSeconds) {
        windowSeconds = seconds;
        inWindow = 0;
      } else if (inWindow === revokesPerSecondMax) {
        windowSeconds += 1;
        inWindow = 0;
      }
      inWindow += 1;
      this.#extend(lease, nowMs + windowSeconds * 1000);
    }
  }

  /** Call when this member stops being leader. No lease expires here afterwards (I2). */
  demote(): void {
    this.#primary = false;
    this.#due.clear();
    this.#checkpoints.clear();
    for (const lease of this.#leases.values()) {
      lease.expiryMs = undefined;
      lease.dueMs = undefined;
      lease.nextCheckpointMs = undefined;
    }
  }

  /**
   * Returns up to `leasesMax` expired leases whose revocation should be proposed. Each is returned again after
   * `expiredRetryMs` if it still exists. Empty while the lessor is not primary.
   */
  takeExpired(leasesMax: number): readonly bigint[] {
    const nowMs = this.#clock.monotonicMs();
    const expired: bigint[] = [];
    for (let top = this.#due.peek(); top !== undefined && expired.length < leasesMax; top = this.#due.peek()) {
      if (top.deadlineMs > nowMs) break;
      this.#due.pop();
      const lease = this.#leases.get(top.leaseId);
      if (lease?.dueMs !== top.deadlineMs) continue;
      expired.push(lease.id);
      lease.dueMs = nowMs + expiredRetryMs;
      this.#due.push({ leaseId: lease.id, deadlineMs: lease.dueMs });
    }
    return expired;
  }

  /** Long leases whose remaining TTL should be proposed as a checkpoint, at most `leasesMax`. */
  takeCheckpoints(leasesMax: number): readonly { readonly id: bigint; readonly remainingSeconds: number }[] {
    const nowMs = this.#clock.monotonicMs();
    const taken: { id: bigint; remainingSeconds: number }[] = [];
    for (
      let top = this.#checkpoints.peek();
      top !== undefined && taken.length < leasesMax;
      top = this.#checkpoints.peek()
    ) {
      if (top.deadlineMs > nowMs) break;
      this.#checkpoints.pop();
      const lease = this.#leases.get(top.leaseId);
      if (lease?.nextCheckpointMs !== top.deadlineMs) continue;
      lease.nextCheckpointMs = undefined;
      const remainingMs = this.#remainingMs(lease);
      if (remainingMs > 0) taken.push({ id: lease.id, remainingSeconds: Math.ceil(remainingMs / 1000) });
    }
    return taken;
  }

  /**
   * Replaces all leases with the stored ones and demotes the lessor. The store restores the attachments from its rows.
   */
  restore(
    leases: Iterable<{ readonly id: bigint; readonly ttlSeconds: number; readonly checkpointSeconds: number }>,
  ): void {
    this.#leases.clear();
    this.#leaseOfKey.clear();
    this.demote();
    for (const lease of leases) this.#add(lease);
  }

  #add(init: Pick<Lease, "id" | "ttlSeconds" | "checkpointSeconds">): Lease {
    const lease: Lease = {
      id: init.id,
      ttlSeconds: Math.max(init.ttlSeconds, this.#ttlSecondsMin),
      checkpointSeconds: init.checkpointSeconds,
      expiryMs: undefined,
      dueMs: undefined,
      nextCheckpointMs: undefined,
      keys: new Set(),
    };
    this.#leases.set(lease.id, lease);
    return lease;
  }

  #get(leaseId: bigint): Lease {
    const lease = this.#leases.get(leaseId);
    if (lease === undefined) throw new LeaseError({ code: "leaseNotFound", leaseId });
    return lease;
  }

  #remainingMs(lease: Lease): number {
    return lease.expiryMs === undefined ? wholeSeconds(lease) * 1000 : lease.expiryMs - this.#clock.monotonicMs();
  }

  #extend(lease: Lease, expiryMs: number): void {
    lease.expiryMs = expiryMs;
    lease.dueMs = expiryMs;
    this.#due.push({ leaseId: lease.id, deadlineMs: expiryMs });
    this.#scheduleCheckpoint(lease);
    this.#dropStaleDeadlines();
  }

  #scheduleCheckpoint(lease: Lease): void {
    if (lease.ttlSeconds <= checkpointIntervalSeconds) return;
    lease.nextCheckpointMs = this.#clock.monotonicMs() + checkpointIntervalSeconds * 1000;
    this.#checkpoints.push({ leaseId: lease.id, deadlineMs: lease.nextCheckpointMs });
  }

  /** Renewals leave stale heap entries, so the heaps are rebuilt once they hold more than four per lease. */
  #dropStaleDeadlines(): void {
    const entriesMax = 4 * this.#leases.size + 1024;
    if (this.#due.items.length + this.#checkpoints.items.length <= entriesMax) return;
    this.#due.clear();
    this.#checkpoints.clear();
    for (const { id, dueMs, nextCheckpointMs } of this.#leases.values()) {
      if (dueMs !== undefined) this.#due.push({ leaseId: id, deadlineMs: dueMs });
      if (nextCheckpointMs !== undefined) this.#checkpoints.push({ leaseId: id, deadlineMs: nextCheckpointMs });
    }
  }
}

function wholeSeconds(lease: Lease): number {
  return lease.checkpointSeconds > 0 ? lease.checkpointSeconds : lease.ttlSeconds;
}
