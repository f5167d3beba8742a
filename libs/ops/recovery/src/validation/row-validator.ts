// Decodes the rows of a snapshot on several threads, to find those that the API server could not serve. A batch goes to
// a worker whose queue has space; otherwise the calling thread decodes it, so no queue grows and no core is idle.
import type { EncryptionConfiguration } from "@triarch/encryption";
import type { Platform } from "@triarch/platform";
import { failuresOf, type RowBatch, type RowFailure } from "./row-batch.ts";
import { RowDecoder } from "../rows/stored-objects.ts";
import { ValidationThread } from "./validation-thread.ts";

const batchBytes = 256 * 1024;
/** Of one worker. A batch that is larger by itself is decoded by the calling thread. */
export const queuedBytesMax = 4 * 1024 * 1024;
/** The calling thread reads and loads the rows, and cannot keep more workers busy. */
const agentsMax = 4;
/** Less is decoded in about the time that a worker needs to start. */
const bytesPerWorkerMin = 8 * 1024 * 1024;

/** How many workers are worth starting for a snapshot of this size. One core is left to the calling thread. */
export function workersFor(platform: Platform, sizeBytes: number, cores = platform.os.availableParallelism()): number {
  return Math.min(cores - 1, agentsMax, Math.floor(sizeBytes / bytesPerWorkerMin));
}

export class RowValidator implements AsyncDisposable {
  readonly #decoder: RowDecoder;
  readonly #threads: readonly ValidationThread[];
  /** Of every row so far; a row's number is its index. */
  readonly #keys: string[] = [];
  readonly #reasons = new Map<number, string>();
  /** Of the last rows, which are in no batch yet. */
  #values: (Uint8Array | undefined)[] = [];
  #valuesBytes = 0;

  constructor(platform: Platform, encryption: EncryptionConfiguration | undefined, workers: number) {
    this.#decoder = new RowDecoder(encryption);
    const onFailures = (failures: readonly RowFailure[]): void => this.#record(failures);
    this.#threads = Array.from({ length: workers }, () => new ValidationThread(platform, encryption, onFailures));
  }

  /** The bytes that workers have received and not yet decoded. */
  get queuedBytes(): number {
    return this.#threads.reduce((sum, thread) => sum + thread.queuedBytes, 0);
  }

  /**
   * Adds the next version of a key that the API serves.
   * @param value undefined for a deletion. Its bytes must not change afterwards.
   */
  add(key: string, value: Uint8Array | undefined): void {
    this.#keys.push(key);
    this.#values.push(value);
    this.#valuesBytes += key.length + (value?.length ?? 0);
    if (this.#valuesBytes >= batchBytes) this.#dispatch();
  }

  /**
   * @returns the keys whose newest version cannot be served, with the reasons, in the order of those versions
   * @throws Error if a worker has failed, because its rows were then not validated
   */
  async finish(): Promise<ReadonlyMap<string, string>> {
    this.#record(failuresOf(this.#takeBatch(), this.#decoder));
    await Promise.all(this.#threads.map((thread) => thread.drained()));
    const unreadable = new Map<string, string>();
    if (this.#reasons.size === 0) return unreadable;
    for (const [row, key] of this.#keys.entries()) {
      const reason = this.#reasons.get(row);
      unreadable.delete(key);
      if (reason !== undefined) unreadable.set(key, reason);
    }
    return unreadable;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#threads.map((thread) => thread.close()));
  }

  #dispatch(): void {
    const batch = this.#takeBatch();
    const [idlest] = this.#threads.toSorted((left, right) => left.queuedBytes - right.queuedBytes);
    if (idlest !== undefined && idlest.queuedBytes + batch.sizeBytes <= queuedBytesMax) idlest.submit(batch);
    else this.#record(failuresOf(batch, this.#decoder));
  }

  #takeBatch(): RowBatch {
    const firstRow = this.#keys.length - this.#values.length;
    const batch = { firstRow, keys: this.#keys.slice(firstRow), values: this.#values, sizeBytes: this.#valuesBytes };
    this.#values = [];
    this.#valuesBytes = 0;
    return batch;
  }

  #record(failures: readonly RowFailure[]): void {
    for (const { row, reason } of failures) this.#reasons.set(row, reason);
  }
}
