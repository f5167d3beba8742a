import t from "tap";
import type { HistoryEntry } from "@triarch/recovery";
import { historyRows } from "../src/topics/backup-topics.ts";

function entry(revision: number, change: HistoryEntry["change"], rest: Partial<HistoryEntry> = {}): HistoryEntry {
  return { time: "", isExact: true, revision, change, namespace: "", manager: "", fields: [], ...rest };
}

/** Returns the restore revision of each row, oldest first. */
function restoreRevisions(entries: readonly HistoryEntry[]): readonly number[] {
  return historyRows(entries)
    .map((row) => row.restoreRevision)
    .reverse();
}

const terminating = entry(20, "changed", { fields: [".metadata.deletionTimestamp", ".status.phase"] });
const deleted = [entry(10, "created"), entry(15, "changed"), terminating, entry(25, "changed"), entry(30, "deleted")];

t.test("every row of a graceful deletion offers the revision before the deletion began", async (t) => {
  t.same(restoreRevisions(deleted), [9, 14, 19, 19, 19]);
});

t.test("any other row offers the revision before its own change", async (t) => {
  t.same(restoreRevisions([entry(10, "created"), entry(50, "deleted")]), [9, 49], "an immediate deletion");
  const recreated = [...deleted, entry(40, "created"), entry(50, "changed")];
  t.same(restoreRevisions(recreated).slice(-2), [39, 49], "a recreated object");
  t.equal(restoreRevisions([...deleted, entry(50, "changed", { namespace: "other" })]).at(-1), 49, "another namespace");
});

t.test("the start of a deletion is found among the fields that a row omits", async (t) => {
  const labels = Array.from({ length: 30 }, (_, i) => `.metadata.labels.l${i}`);
  const start = entry(20, "changed", { fields: [...labels, ...terminating.fields] });
  t.same(restoreRevisions([start, entry(30, "deleted")]), [19, 19]);
});
