/**
 * Decisions about the quota on the database's files, without effects. The file system is `DiskHealth`'s concern.
 *
 * Invariants:
 *  I1. the alarm is raised at the quota, or when a write was refused that would have passed it, and taken back only
 *      when the size has stayed below `clearFraction` of it for `clearHoldMs`: at the edge it does not flap;
 *  I2. an early warning comes once each time that `warnFraction` is passed.
 */
import type { Clock } from "@triarch/base";
import type { PutRequestInit, RequestOpInit, TxnRequestInit } from "@triarch/etcd-proto";
import type { DiskSpace } from "./disk-health.ts";

/** Source of the costs: etcd server/storage/quota.go. */
const leaseCostBytes = 64;
const putOverheadBytes = 256;

/** Of the quota: the early warning, and where the alarm is taken back. */
export const warnFraction = 0.8;
export const clearFraction = 0.9;
export const clearHoldMs = 5_000;

export interface SpaceReading extends DiskSpace {
  /** Size of the database's files. */
  readonly databaseBytes: number;
}

export type SpaceVerdict =
  | { readonly kind: "fine" }
  /** Soon writes will be refused. */
  | { readonly kind: "warn" }
  /** This member's alarm is to be raised. */
  | { readonly kind: "raise" }
  /** There is room again: this member's alarm is to be taken back. */
  | { readonly kind: "clear" };

export class SpaceGuard {
  readonly quotaBytes: number;
  readonly #clock: Clock;
  #reading: SpaceReading | undefined;
  #roomSinceMs: number | undefined;
  #warned = false;
  #refused = false;

  constructor(options: { readonly quotaBytes: number; readonly clock: Clock }) {
    this.quotaBytes = options.quotaBytes;
    this.#clock = options.clock;
  }

  /** What was measured last; undefined before the first time. */
  get reading(): SpaceReading | undefined {
    return this.#reading;
  }

  /** True from the early warning on until the size is below it again. */
  get isWarning(): boolean {
    return this.#warned;
  }

  /**
   * @param unflushedBytes applied since, not yet in the files
   * @returns whether a write of `costBytes` still fits below the quota; before the first measurement any does. What is
   *   refused here raises the alarm at the next measurement, as in etcd: people are to see why.
   */
  admits(costBytes: number, unflushedBytes: number): boolean {
    if (this.#reading === undefined) return true;
    const fits = this.#reading.databaseBytes + unflushedBytes + costBytes < this.quotaBytes;
    this.#refused ||= !fits;
    return fits;
  }

  /** @param raised this member's alarm is up */
  measured(reading: SpaceReading, raised: boolean): SpaceVerdict {
    this.#reading = reading;
    const { quotaBytes } = this;
    const isFull = reading.databaseBytes >= quotaBytes;
    const raises = !raised && (isFull || this.#refused);
    this.#refused = false;
    if (isFull || raises) this.#roomSinceMs = undefined;
    if (raises) return { kind: "raise" };
    if (isFull) return { kind: "fine" };
    if (raised) return { kind: this.#hasRoom(reading) ? "clear" : "fine" };
    this.#roomSinceMs = undefined;
    const near = reading.databaseBytes >= warnFraction * quotaBytes;
    const verdict: SpaceVerdict = { kind: near && !this.#warned ? "warn" : "fine" }; // I2
    this.#warned = near;
    return verdict;
  }

  /** I1 */
  #hasRoom(reading: SpaceReading): boolean {
    if (reading.databaseBytes >= clearFraction * this.quotaBytes) {
      this.#roomSinceMs = undefined;
      return false;
    }
    const nowMs = this.#clock.monotonicMs();
    this.#roomSinceMs ??= nowMs;
    return nowMs - this.#roomSinceMs >= clearHoldMs;
  }
}

export function costOfPut({ key, value }: PutRequestInit): number {
  return putOverheadBytes + (key?.length ?? 0) + (value?.length ?? 0);
}

/** Of the branch that costs more; nothing for a transaction without puts. */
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
