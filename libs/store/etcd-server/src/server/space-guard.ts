/**
 * Makes the decisions about the quota on live data, without side effects. `DiskHealth` covers the file system.
 *
 * Invariants:
 * I1. The alarm is raised when the largest possible request no longer fits, so that all members raise it together, or
 *     when a write was rejected. It is cleared only when the size has stayed below `clearFraction` for `clearHoldMs`.
 * I2. An early warning is given once each time the size rises past `warnFraction`.
 * I3. Writes that may use a reserve stop at a fixed distance above the quota, or above the size at which the alarm was
 *     raised if that is larger, as it is after the quota was lowered.
 */
import type { Clock } from "@triarch/base";
import type { PutRequestInit, RequestOpInit, TxnRequestInit } from "@triarch/etcd-proto";
import type { SpaceReserve } from "../store-client.ts";
import type { DiskSpace } from "./disk-health.ts";
import { requestBytesMax } from "./limits.ts";

/** Source of the costs: etcd server/storage/quota.go. */
const leaseCostBytes = 64;
const putOverheadBytes = 256;

/** Fractions of the quota at which the early warning is given and the alarm is cleared. */
const warnFraction = 0.8;
const clearFraction = 0.9;
export const clearHoldMs = 5_000;
/** With a small quota, the alarm is raised at most this fraction of it early. */
const headroomFractionMax = 0.01;
/** One reserve: this fraction of the quota, and at least `reserveBytesMin`. */
const reserveFraction = 0.1;
const reserveBytesMin = 8 * 1024 * 1024;
/** A tenant can use up "cleanup", and many tenants together most of "shared", so each has another reserve on top. */
const reservesOf: Readonly<Record<SpaceReserve, number>> = { cleanup: 1, shared: 2, control: 3 };

export interface SpaceReading extends DiskSpace {
  /** Size of the live data. */
  readonly databaseBytes: number;
}

export type SpaceVerdict =
  | { readonly kind: "fine" }
  /** Writes will soon be rejected. */
  | { readonly kind: "warn" }
  /** Raise this member's alarm. */
  | { readonly kind: "raise" }
  /** Space is available again, so clear this member's alarm. */
  | { readonly kind: "clear" };

export class SpaceGuard {
  readonly quotaBytes: number;
  readonly #clock: Clock;
  #reading: SpaceReading | undefined;
  #belowSinceMs: number | undefined;
  #warned = false;
  #rejectedWrite = false;
  #raisedAtBytes = 0;

  constructor(options: { readonly quotaBytes: number; readonly clock: Clock }) {
    this.quotaBytes = options.quotaBytes;
    this.#clock = options.clock;
  }

  /** The last measurement, or undefined before the first. */
  get reading(): SpaceReading | undefined {
    return this.#reading;
  }

  /** True from the early warning on until the size is below it again. */
  get isWarning(): boolean {
    return this.#warned;
  }

  /** Whether a write fits below the quota. A rejection raises the alarm at the next measurement, as in etcd. */
  admits(sizeAfterBytes: number): boolean {
    const fits = sizeAfterBytes < this.quotaBytes;
    this.#rejectedWrite ||= !fits;
    return fits;
  }

  /** I3 */
  admitsToReserve(sizeAfterBytes: number, reserve: SpaceReserve): boolean {
    const reserveBytes = Math.max(reserveBytesMin, reserveFraction * this.quotaBytes);
    return sizeAfterBytes < Math.max(this.quotaBytes, this.#raisedAtBytes) + reservesOf[reserve] * reserveBytes;
  }

  /** I1 */
  isFull(sizeBytes: number): boolean {
    const headroomBytes = Math.min(requestBytesMax, Math.ceil(headroomFractionMax * this.quotaBytes));
    return sizeBytes + headroomBytes >= this.quotaBytes;
  }

  /** @param raised whether this member's alarm is currently raised */
  measured(reading: SpaceReading, raised: boolean): SpaceVerdict {
    this.#reading = reading;
    const { quotaBytes } = this;
    const isFull = this.isFull(reading.databaseBytes);
    const raises = !raised && (isFull || this.#rejectedWrite);
    this.#rejectedWrite = false;
    if (isFull || raises) this.#belowSinceMs = undefined;
    if (!raised) this.#raisedAtBytes = raises ? reading.databaseBytes : 0;
    if (raises) return { kind: "raise" };
    if (isFull) return { kind: "fine" };
    if (raised) return { kind: this.#canClear(reading) ? "clear" : "fine" };
    this.#belowSinceMs = undefined;
    const near = reading.databaseBytes >= warnFraction * quotaBytes;
    const verdict: SpaceVerdict = { kind: near && !this.#warned ? "warn" : "fine" }; // I2
    this.#warned = near;
    return verdict;
  }

  /** I1 */
  #canClear(reading: SpaceReading): boolean {
    if (reading.databaseBytes >= clearFraction * this.quotaBytes) {
      this.#belowSinceMs = undefined;
      return false;
    }
    const nowMs = this.#clock.monotonicMs();
    this.#belowSinceMs ??= nowMs;
    return nowMs - this.#belowSinceMs >= clearHoldMs;
  }
}

/** By how much the live data may grow on a full disk. All three fit into its headroom, in the log and the database. */
export function fullDiskReserveBytes(reserve: SpaceReserve): number {
  return reservesOf[reserve] * reserveBytesMin;
}

export function costOfPut({ key, value }: PutRequestInit): number {
  return putOverheadBytes + (key?.length ?? 0) + (value?.length ?? 0);
}

/** Returns the cost of the more expensive branch, which is 0 for a transaction without puts. */
export function costOfTxn({ success, failure }: TxnRequestInit): number {
  const costOf = ({ requestPut, requestTxn }: RequestOpInit): number => {
    if (requestPut !== undefined) return costOfPut(requestPut);
    return requestTxn === undefined ? 0 : costOfTxn(requestTxn);
  };
  const sum = (operations: readonly RequestOpInit[] | undefined): number =>
    (operations ?? []).reduce((total, operation) => total + costOf(operation), 0);
  return Math.max(sum(success), sum(failure));
}

export const costOfLease = leaseCostBytes;
