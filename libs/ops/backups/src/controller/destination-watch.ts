// Checks that the files of this series in one destination are this store's own, and otherwise ends the history.
// Other histories are left alone: `OtherHistories` observes them, and `Announcer` tells them of this one.
import { BackupError } from "../io/errors.ts";
import { Catalog, stateOf, tipSegment, type Segment, type Snapshot, type StoredFile } from "../catalog/catalog.ts";
import {
  backupKeys,
  decodeLast,
  lastSnapshotKey,
  type ArchivedState,
  type GapRecord,
  type PublishRecord,
} from "../policy/records.ts";
import { Announcer } from "./announcer.ts";
import { leads } from "./backup-store.ts";
import type { Destination } from "./destination.ts";
import type { HistoryEnd } from "./history-keeper.ts";
import type { Ancestry, Lineage } from "./lineage.ts";
import { OtherHistories, type Neighbours } from "./other-histories.ts";
import type { SeriesContext } from "./series.ts";

export class DestinationWatch {
  readonly #context: SeriesContext;
  readonly #destination: Destination;
  readonly #others: OtherHistories;
  readonly #announcer: Announcer;
  /** Listed, and not yet proven to be this store's. */
  #unchecked = new Catalog();

  constructor(context: SeriesContext, destination: Destination) {
    this.#context = context;
    this.#destination = destination;
    this.#others = new OtherHistories(context, destination);
    this.#announcer = new Announcer(context, destination);
  }

  /** As of the last listing. */
  get neighbours(): Neighbours {
    return this.#others.neighbours;
  }

  get hasOtherHistories(): boolean {
    return this.#others.count > 0;
  }

  /**
   * Precedes the first write to the destination.
   * @returns whether the newest segment, or else the newest snapshot, may be continued
   * @throws BackupError if it ends the history, or any other error if the store has no quorum
   */
  async open(): Promise<Ancestry> {
    const { lineage, series, store } = this.#context;
    const { catalog } = this.#destination;
    this.#others.begin();
    const [[snapshot], segment] = [catalog.snapshots(series), tipSegment(catalog.segments(series))];
    if (lineage === undefined || (snapshot ?? segment) === undefined) return "ancestor";
    await lineage.catchUp();
    const ofSnapshot = snapshot && (await this.#check(lineage, snapshot));
    // Without a digest, the only evidence is the store's own record of its snapshots.
    const last = decodeLast(store.read(lastSnapshotKey)?.value);
    const recorded = last?.series === series ? last.revision : undefined;
    if (snapshot !== undefined && snapshot.revision > (recorded ?? Infinity) && this.#isUnaccounted(snapshot))
      this.end({ cause: "unproven", detail: `the store has no record of ${this.#locationOf(snapshot)}` });
    return segment === undefined ? (ofSnapshot ?? "unknown") : this.#check(lineage, segment);
  }

  /**
   * Follows each listing, and precedes any pruning.
   * @param appeared the files that this member has not written
   * @throws as `open`
   */
  async review(appeared: readonly StoredFile[] = []): Promise<void> {
    const { lineage } = this.#context;
    if (lineage === undefined) return;
    for (const file of appeared) this.#unchecked.add(file);
    await this.#checkAppeared(lineage);
    await this.#announcer.introduce();
    await this.#announcer.announce(this.#others.observe());
  }

  /** For a tip that is not proven. @throws BackupError, since that ends a history with an anchor */
  leave(tip: Snapshot | Segment): void {
    const { lineage, records, clock } = this.#context;
    const { location } = this.#destination;
    // The change of version has lost nothing, so it is no gap.
    if (lineage !== undefined && tip.digest === undefined)
      this.end({ cause: "upgrade", detail: `an earlier version has written ${this.#locationOf(tip)}` });
    const afterRevision = stateOf(tip).revision;
    records.set(backupKeys.gap, {
      location,
      afterRevision,
      fromMs: tip.atMs,
      untilMs: clock.nowMs(),
    } satisfies GapRecord);
    if (lineage !== undefined)
      this.end({ cause: "unproven", detail: `the store can no longer prove that it continues ${location}` });
  }

  /** @throws BackupError always */
  end(end: HistoryEnd): never {
    this.#context.endHistory(end);
    throw new BackupError(`${end.detail}, so a new history begins`);
  }

  async #check(lineage: Lineage, file: Snapshot | Segment): Promise<Ancestry> {
    const state = stateOf(file);
    const ancestry = await lineage.ancestryOf(state);
    if (ancestry === "diverged")
      this.end({ cause: "diverged", detail: `${this.#locationOf(file)} has changes that the store does not have` });
    return ancestry === "unknown" && this.#isOwnState(state) ? "ancestor" : ancestry;
  }

  /** The bucket's last segment may be older than the store's history, as in an idle cluster or after an outage. */
  #isOwnState({ digest }: ArchivedState): boolean {
    const { directory, series, records } = this.#context;
    if (digest === undefined || this.#destination.catalog === directory.catalog) return false;
    return (
      records.get<ArchivedState>(backupKeys.uploaded)?.digest === digest ||
      directory.catalog.segments(series).some((own) => own.digest === digest || own.previous === digest) ||
      directory.catalog.snapshots(series).some((own) => own.digest === digest)
    );
  }

  async #checkAppeared(lineage: Lineage): Promise<void> {
    const { series, store } = this.#context;
    const unchecked = this.#unchecked;
    const [[snapshot], segment] = [unchecked.snapshots(series), tipSegment(unchecked.segments(series))];
    // Older files may have been put back from a copy, so only the newest of each kind tells of a writer.
    const { catalog } = this.#destination;
    const highest = Math.max(1, ...catalog.notices(series).map(({ number }) => number));
    const notice = unchecked.notices(series).find(({ number }) => number >= highest);
    const isNewest = catalog.snapshots(series).every(({ atMs }) => atMs <= (snapshot?.atMs ?? 0));
    if ((snapshot ?? segment ?? notice) !== undefined) {
      await lineage.catchUp();
      for (const file of [snapshot, segment]) if (file !== undefined) await this.#check(lineage, file);
      // Only a leader writes these, so unless that was a former one, their writer is a clone.
      const foreign =
        (notice === undefined || this.#announcer.excuse(notice.number) ? undefined : notice) ??
        (snapshot !== undefined && isNewest && this.#isUnaccounted(snapshot) ? snapshot : undefined);
      if (foreign !== undefined && leads(store))
        this.end({ cause: "diverged", detail: `a copy of this cluster has written ${this.#locationOf(foreign)}` });
    }
    this.#unchecked = new Catalog();
  }

  /** Whether a snapshot has neither a digest nor a member's record that it is about to appear. */
  #isUnaccounted({ name }: Snapshot): boolean {
    const { continuous, store, records } = this.#context;
    const isOf = (member: string): boolean => records.get<PublishRecord>(backupKeys.publish(member))?.name === name;
    return !continuous.directory && !store.voters().some(isOf);
  }

  #locationOf({ name }: StoredFile): string {
    return `${this.#destination.location}/${name}`;
  }
}
