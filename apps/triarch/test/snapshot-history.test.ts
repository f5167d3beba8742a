import t from "tap";
import type { HistoryEntry } from "@triarch/recovery";
import { restoreHint } from "../src/commands/snapshot-history.ts";

function entry(revision: number, change: HistoryEntry["change"], rest: Partial<HistoryEntry> = {}): HistoryEntry {
  return { time: "", isExact: true, revision, change, namespace: "", manager: "", fields: [], ...rest };
}

const terminating = entry(20, "changed", { fields: [".metadata.deletionTimestamp", ".status.phase"] });
const deleted = [entry(10, "created"), terminating, entry(25, "changed"), entry(30, "deleted")];

t.test("a graceful deletion is undone from its first change", async (t) => {
  t.equal(restoreHint(deleted), "The state before the deletion began is --to-revision 19.");
  t.match(restoreHint(deleted.slice(0, -1)), "--to-revision 19.", "also while it is in progress");
});

t.test("any other change is undone alone", async (t) => {
  const hint = "The state before the last change is --to-revision 49.";
  t.equal(restoreHint([entry(10, "created"), entry(50, "deleted")]), hint, "an immediate deletion");
  t.equal(restoreHint([...deleted, entry(40, "created"), entry(50, "changed")]), hint, "a recreated object");
  t.equal(restoreHint([...deleted, entry(50, "changed", { namespace: "other" })]), hint, "another namespace");
});

t.test("a change that only a snapshot shows has no revision before it", async (t) => {
  t.equal(restoreHint([entry(10, "present", { isExact: false })]), undefined);
});
