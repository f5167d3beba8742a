// Applies the retention to the bucket. A locked bucket denies deletions for a time, or for ever, and that is no failure.
import type { S3Location } from "../io/s3-location.ts";
import type { Catalog } from "../catalog/catalog.ts";
import { obsoleteFiles } from "../catalog/upload-plan.ts";
import { retentionScope, type SeriesContext } from "./series.ts";

/** After this many denials the remaining files, which are younger, are taken to be locked too. */
const denialsMax = 10;
const pauseAfterDenialMs = 3_600_000;

export class BucketPruner {
  readonly #context: SeriesContext;
  readonly #location: S3Location;
  #deniedAtMs: number | undefined;

  constructor(context: SeriesContext, location: S3Location) {
    this.#context = context;
    this.#location = location;
  }

  get isDenied(): boolean {
    return this.#deniedAtMs !== undefined;
  }

  async prune(remote: Catalog, signal: AbortSignal): Promise<void> {
    const { schedule, clock, transfers } = this.#context;
    if (clock.monotonicMs() < (this.#deniedAtMs ?? -Infinity) + pauseAfterDenialMs) return;
    const obsolete = new Set(obsoleteFiles(remote, schedule, retentionScope(this.#context)));
    const recoveryFiles = new Set(remote.recoveryFiles().map(({ name }) => name));
    const files = remote.allFiles().filter(({ name }) => obsolete.has(name));
    let denials = 0;
    for (const { name, series } of files.sort((left, right) => left.atMs - right.atMs)) {
      if (signal.aborted || denials === denialsMax) break;
      // An older series keeps its keys until its snapshots are really gone.
      if (recoveryFiles.has(name) && series !== this.#context.series && remote.snapshots(series).length > 0) continue;
      if (await transfers.call("remove", this.#location, name)) remote.remove(name);
      else denials += 1;
    }
    this.#deniedAtMs = denials > 0 ? clock.monotonicMs() : undefined;
  }
}
