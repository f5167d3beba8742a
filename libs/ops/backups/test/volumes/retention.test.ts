import t from "tap";
import { seededRng } from "@triarch/base";
import { policyOfSpec, type BackupRecords } from "../../src/index.ts";
import type { Copy } from "../../src/volumes/names.ts";
import { commitsPerDayMax, dayMs, expiredCopies, isAbandoned, mayCommit } from "../../src/volumes/retention.ts";
import { retentionOf } from "../../src/volumes/upkeep.ts";

const hourMs = 3_600_000;
/** A Wednesday, at noon. */
const nowMs = Date.UTC(2027, 0, 6, 12);
const retention = { nowMs, intervalMs: 6 * hourMs, keepCount: 4 };

function copiesAged(hours: readonly number[], atMs?: number): Copy[] {
  return hours.map((age) => {
    const receivedAtMs = nowMs - age * hourMs;
    return { snapshot: String(age), receivedAtMs, atMs: atMs ?? receivedAtMs, isPoint: true, sizeBytes: 1 };
  });
}

function keptAges(copies: readonly Copy[], changes: object = {}): number[] {
  const expired = expiredCopies(copies, { ...retention, ...changes });
  return copies.filter((copy) => !expired.includes(copy)).map(({ snapshot }) => Number(snapshot));
}

t.test("the period of the snapshots stays, with the copy before it", async (t) => {
  t.same(keptAges(copiesAged([1, 23, 24, 25, 26])), [1, 23, 24, 25]);
  t.same(keptAges(copiesAged([1, 23, 24]), { keepAgeMs: 6 * hourMs }), [1, 23]);
  t.same(keptAges(copiesAged([9_000, 9_001])), [9_000], "the newest, however old");
  t.same(keptAges(copiesAged([-500, 1, 30, 40])), [-500, 1, 30], "one from the future displaces none");
  const hourly = copiesAged(Array.from({ length: 500 }, (_, age) => age + 0.5));
  const thinned = (changes: object) => keptAges(hourly, changes).filter((age) => age > 25);
  t.same(thinned({ keepHourly: 27 }), [25.5, 26.5]);
  t.same(thinned({ keepDaily: 4 }), [36.5, 60.5]);
  t.same(thinned({ keepWeekly: 3 }), [60.5, 228.5]);
});

t.test("forged times and a flood of commits displace no earlier copy", async (t) => {
  const rng = seededRng(7);
  for (let round = 0; round < 200; round++) {
    const ages = Array.from({ length: 40 }, () => 1 + rng.next() * 600).sort((left, right) => left - right);
    const [real, changes] = [copiesAged([0.9, ...ages]), { keepHourly: 5, keepDaily: 5, keepWeekly: 3 }];
    const flood = copiesAged(
      Array.from({ length: 400 }, (_, i) => (i + 1) / 1_000),
      rng.int(2) * nowMs,
    );
    const kept = keptAges([...flood, ...real], changes);
    const lost = keptAges(real, changes).filter((age) => !kept.includes(age));
    if (lost.length > 0) t.fail(`round ${round} lost the copies of ${lost.join()} hours ago`);
  }
  const ofToday = copiesAged(Array.from({ length: commitsPerDayMax }, (_, i) => i / 100));
  t.same(
    [mayCommit(ofToday.slice(1), nowMs), mayCommit(ofToday, nowMs), mayCommit(ofToday, nowMs + dayMs)],
    [true, false, true],
  );
});

t.test("a repository without a claim outlasts every snapshot that has the claim", async (t) => {
  t.same([isAbandoned(nowMs - 30 * hourMs, retention), isAbandoned(nowMs - 31 * hourMs, retention)], [false, true]);
  const weekly = { ...retention, keepWeekly: 4 };
  t.same([isAbandoned(nowMs - 28 * dayMs, weekly), isAbandoned(nowMs - 29 * dayMs, weekly)], [false, true]);
  t.notOk(isAbandoned(nowMs - 48 * hourMs, { ...retention, keepHourly: 8 }), "eight snapshots cover 48 hours");
});

t.test("nothing expires while the retention is held, deletion is denied, or a twin runs", async (t) => {
  const location = "s3://vault";
  const policy = policyOfSpec({ s3: { url: location }, keep: 3, volumes: true }, "/d");
  const under = (
    changes: object,
    destination: object = {},
    saving: { location: string } | { reason: "declined" } = { location },
  ) => {
    const records = { policy, destinations: [{ location, ...destination }], ...changes } as unknown as BackupRecords;
    return retentionOf({ records, saving, own: undefined, sources: [] }, nowMs)?.keepCount;
  };
  t.equal(under({}), 3);
  t.equal(under({ isRetentionHeld: true }), undefined);
  t.equal(under({}, { deniesDeletion: true }), undefined);
  t.equal(under({}, { runningHistories: ["other"] }), undefined);
  t.equal(under({}, {}, { reason: "declined" }), undefined);
});
