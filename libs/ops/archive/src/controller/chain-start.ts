// Decides where a member's recorder begins: at the tip of its directory, but only if that is an ancestor of its store.
import { tipOf } from "../catalog/catalog.ts";
import type { ChangeSum } from "../format/change-sum.ts";
import { backupKeys, type GapRecord } from "../policy/records.ts";
import { leads } from "./backup-store.ts";
import type { DestinationWatch } from "./destination-watch.ts";
import type { Ancestry } from "./lineage.ts";
import type { SeriesContext } from "./series.ts";

export interface ChainStart {
  readonly revision: number;
  /** Undefined in a history without an anchor. */
  readonly sum: ChangeSum | undefined;
}

/** @param ancestry of the directory's tip. @throws BackupError if it ends the history */
export async function findChainStart(
  context: SeriesContext,
  watch: DestinationWatch,
  ancestry: Ancestry,
): Promise<ChainStart> {
  const { store, directory, series, lineage, records, clock, logger } = context;
  const tip = tipOf(directory.catalog.segments(series)) ?? directory.catalog.snapshots(series)[0];
  if (tip !== undefined && ancestry !== "ancestor") {
    const afterRevision = tip.revision;
    logger.warn({ afterRevision }, "the archived changes cannot be continued; a snapshot starts a new chain");
    // A follower's directory lacks what happened while it was down, which the leader's has.
    if (leads(store)) {
      const gap: GapRecord = { location: directory.path, afterRevision, fromMs: tip.atMs, untilMs: clock.nowMs() };
      if (tip.revision < store.revision()) records.set(backupKeys.gap, gap);
      const detail = `the store can no longer prove that it continues ${directory.path}`;
      if (lineage !== undefined) watch.end({ cause: "unproven", detail });
    }
  }
  const revision = tip !== undefined && ancestry === "ancestor" ? tip.revision : store.revision();
  const sum = await lineage?.sumAt(revision);
  if (lineage !== undefined && sum === undefined)
    watch.end({ cause: "unproven", detail: "the changes since the last archived one have been compacted" });
  return { revision, sum };
}
