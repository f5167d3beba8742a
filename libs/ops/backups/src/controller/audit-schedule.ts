// When the leader lists the bucket. A listing is billed like an upload, so a cluster at rest does it rarely. Pure.
import type { BackupLimits } from "./backup-store.ts";

type Limits = Pick<BackupLimits, "bucketAuditMs" | "historyAuditMs" | "listingAgeMsMax">;

export interface Neighbourhood {
  /** The bucket has another history's files. */
  readonly hasOthers: boolean;
  readonly isOtherRunning: boolean;
}

/** All times are monotonic. */
export class AuditSchedule {
  readonly #limits: Limits;
  readonly #startedAtMs: number;
  #full: { readonly atMs: number; readonly requestCount: number };
  #historiesAtMs: number;

  constructor(limits: Limits, nowMs: number) {
    this.#limits = limits;
    this.#startedAtMs = nowMs;
    this.#full = { atMs: nowMs, requestCount: 1 };
    this.#historiesAtMs = nowMs;
  }

  /** @param atMs when the listing began */
  listed(scope: "all" | "histories", atMs: number, requestCount: number): void {
    this.#historiesAtMs = atMs;
    if (scope === "all") this.#full = { atMs, requestCount };
  }

  due(nowMs: number, { hasOthers, isOtherRunning }: Neighbourhood): "all" | "histories" | undefined {
    const { bucketAuditMs, historyAuditMs } = this.#limits;
    if (nowMs - this.#full.atMs >= this.#full.requestCount * bucketAuditMs) return "all";
    // Another cluster that is at rest responds to this leader's first notice only after its own next listing.
    const awaitsNotice = isOtherRunning || (hasOthers && nowMs - this.#startedAtMs < 2 * bucketAuditMs);
    return awaitsNotice && nowMs - this.#historiesAtMs >= historyAuditMs ? "histories" : undefined;
  }

  /** Whether the last listing is too old for a cluster that writes or deletes. */
  isOutdated(nowMs: number): boolean {
    return nowMs - this.#full.atMs >= this.#limits.listingAgeMsMax;
  }
}
