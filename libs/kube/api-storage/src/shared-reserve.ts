// What each account has taken from the store's reserve "shared" through this API server.
//
// A write must leave `marginFactor` times its account's usage free. One account therefore gets at most a quarter of the
// reserve, and n of them n / (n + 3): whatever the others have done, there is room for one that has used little.
// This is the dynamic threshold with which a switch shares its buffer among ports, and needs no agreement among servers.
import { BoundedMap, type Clock } from "@triarch/base";

const marginFactor = 3;
/** A superseded revision occupies the store until a compaction, which by default takes between one and two of these. */
export const historyPeriodMs = 300_000;
/** Past this, the account that has not been charged for the longest is forgotten. The store's bound still holds. */
const accountsMax = 10_000;

interface Usage {
  /** By how much its objects have grown. */
  liveBytes: number;
  /** The revisions that were superseded in the current period, and in each of the two before. */
  historyBytes: number[];
  period: number;
}

export class SharedReserve {
  readonly #clock: Clock;
  readonly #accounts = new BoundedMap<string, Usage>(accountsMax);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** False while the store is below its quota. */
  get isInUse(): boolean {
    return this.#accounts.size > 0;
  }

  /**
   * Charges the account before `write` begins, so that concurrent writes see each other, and refunds it if nothing is written.
   */
  async spend<T>(
    account: string,
    change: SizeChange,
    write: (marginBytes: number) => Promise<T>,
    isWritten: (outcome: T) => boolean,
  ): Promise<T> {
    const usage = this.#usageOf(account);
    // The size is charged as live at first, so a refund needs no history.
    usage.liveBytes += change.addedBytes;
    let hasWritten = false;
    try {
      const outcome = await write(
        marginFactor * usage.historyBytes.reduce((sum, bytes) => sum + bytes, usage.liveBytes),
      );
      hasWritten = isWritten(outcome);
      return outcome;
    } finally {
      if (hasWritten) supersede(usage, change.supersededBytes);
      else usage.liveBytes = Math.max(0, usage.liveBytes - change.addedBytes);
    }
  }

  /** An object of the account was deleted. */
  release(account: string, sizeBytes: number): void {
    if (this.#accounts.has(account)) supersede(this.#usageOf(account), sizeBytes);
  }

  /** The store accepts ordinary writes again. */
  reset(): void {
    this.#accounts.clear();
  }

  #usageOf(account: string): Usage {
    const period = Math.floor(this.#clock.monotonicMs() / historyPeriodMs);
    const usage = this.#accounts.get(account) ?? { liveBytes: 0, historyBytes: [0, 0, 0], period };
    const elapsed = Math.min(period - usage.period, usage.historyBytes.length);
    usage.historyBytes = [...Array<number>(elapsed).fill(0), ...usage.historyBytes].slice(0, usage.historyBytes.length);
    usage.period = period;
    this.#accounts.setNewest(account, usage);
    return usage;
  }
}

export interface SizeChange {
  readonly addedBytes: number;
  /** The size of the revision that the write replaces. */
  readonly supersededBytes: number;
}

/** An account is not credited with more than it was charged. */
function supersede(usage: Usage, sizeBytes: number): void {
  const movedBytes = Math.min(sizeBytes, usage.liveBytes);
  usage.liveBytes -= movedBytes;
  usage.historyBytes[0] = (usage.historyBytes[0] ?? 0) + movedBytes;
}
