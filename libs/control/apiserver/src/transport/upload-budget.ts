// Shares memory among the request bodies that are still arriving. When it runs out, the owner that holds the most loses
// its oldest upload, so a client that stalls its uploads displaces only its own.

/** The shared owner of all uploads without valid credentials. */
export const anonymousOwner = "anonymous";

export interface Upload {
  /** The upload has lost its memory and must be rejected. */
  evict(): void;
}

interface Account {
  readonly owner: string;
  bytes: number;
  /** The bytes of each upload, oldest first. */
  readonly uploads: Map<Upload, number>;
}

/**
 * Invariants, after every call:
 * 1. All uploads together hold at most `bytesMax`.
 * 2. Those of `anonymousOwner` hold at most `anonymousBytesMax`.
 */
export class UploadBudget {
  readonly #bytesMax: number;
  readonly #anonymousBytesMax: number;
  readonly #accounts = new Map<string, Account>();
  readonly #accountOf = new Map<Upload, Account>();
  #bytes = 0;

  constructor(limits: { readonly bytesMax: number; readonly anonymousBytesMax: number }) {
    this.#bytesMax = limits.bytesMax;
    this.#anonymousBytesMax = limits.anonymousBytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Sets what `upload` holds and who owns it. This may evict any upload, including this one.
   * Cost: O(1), and O(owners) for each eviction.
   */
  hold(upload: Upload, owner: string, bytes: number): void {
    if (this.#accountOf.get(upload)?.owner !== owner) this.release(upload);
    const account = this.#accounts.get(owner) ?? { owner, bytes: 0, uploads: new Map<Upload, number>() };
    const added = bytes - (account.uploads.get(upload) ?? 0);
    account.uploads.set(upload, bytes);
    account.bytes += added;
    this.#bytes += added;
    this.#accounts.set(owner, account);
    this.#accountOf.set(upload, account);
    while (owner === anonymousOwner && account.bytes > this.#anonymousBytesMax) this.#evictOldest(account); // I2
    while (this.#bytes > this.#bytesMax) this.#evictOldest(this.#largest(account)); // I1
  }

  release(upload: Upload): void {
    const account = this.#accountOf.get(upload);
    if (account === undefined) return;
    const bytes = account.uploads.get(upload) ?? 0;
    account.bytes -= bytes;
    this.#bytes -= bytes;
    account.uploads.delete(upload);
    this.#accountOf.delete(upload);
    if (account.uploads.size === 0) this.#accounts.delete(account.owner);
  }

  #largest(requester: Account): Account {
    let largest = requester;
    for (const account of this.#accounts.values()) if (account.bytes > largest.bytes) largest = account;
    return largest;
  }

  #evictOldest({ uploads }: Account): void {
    const [oldest] = uploads.keys();
    if (oldest === undefined) return;
    this.release(oldest);
    oldest.evict();
  }
}
