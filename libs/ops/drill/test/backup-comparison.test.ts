import t from "tap";
import { comparableRevision, countDifferences } from "../src/backup-comparison.ts";

const window = (from: number, to: number) => ({ from: { revision: from }, to: { revision: to } });

t.test("the backup is read at a fixed revision, so a write after the snapshot is no difference", async (t) => {
  const windows = [window(10, 20), window(30, 40)];
  t.equal(comparableRevision(windows, 35), 35, "the backup has passed the snapshot");
  t.equal(comparableRevision(windows, 45), 40, "the backup ends before it");
  t.equal(comparableRevision(windows, 25), 20, "a later window is not used");
  t.equal(comparableRevision(windows, 5), undefined);
});

t.test("a missing, an outdated and an undeleted key each count", async (t) => {
  const live = new Map(Object.entries({ same: 1, missing: 5, outdated: 6 }));
  const stored = new Map(Object.entries({ same: 1, outdated: 2, undeleted: 3 }));
  t.equal(countDifferences(live, stored), 3);
});
