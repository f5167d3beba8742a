import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { utf8 } from "@triarch/base";
import { systemPlatform } from "@triarch/platform";
import { compareHistories, runsMax, withNewRun, type Run, type Sighting } from "../src/history/evidence.ts";
import { HistoryFile } from "../src/history/history-file.ts";
import { parseSummary } from "../src/history/parse.ts";
import { haveDiverged, termSpansMax, withCommitted, type TermSpan } from "../src/history/term-spans.ts";

/** Each word is an entry: its term, and then its data. */
function spansOf(log: string): readonly TermSpan[] {
  return log.split(" ").reduce<readonly TermSpan[]>((spans, word, i) => {
    const data = utf8(word.replace(/^\d+/, ""));
    return withCommitted(spans, { index: i + 1, term: parseInt(word), type: "normal", data });
  }, []);
}

t.test("two logs have diverged unless one continues the other", async (t) => {
  const diverged = (left: string, right: string) => {
    const [one, other] = [spansOf(left), spansOf(right)];
    t.equal(haveDiverged(one, other), haveDiverged(other, one));
    return haveDiverged(one, other);
  };
  t.notOk(diverged("2 2a", "2 2a 2b 3 3c 5"));
  t.notOk(diverged("2 2a 3", "2 2a 3 3b"));
  t.ok(diverged("2 2a 2b", "2 2a 3 3c 3d"), "one has continued the term");
  t.ok(diverged("2 2a 3 3b", "2 2a 4 4b"), "other terms");
  t.ok(diverged("2 2a 3 3b 3x", "2 2a 3 3c 3x"), "the same terms and indexes, with other data");
  t.ok(diverged("2 2a 2b 3 3c", "2 2a 3 3d 3e"), "the same term from another index");
  const installed = withCommitted(spansOf("2 2a"), { index: 5, term: 3 });
  t.notOk(haveDiverged(installed, spansOf("2 2a 2b 3 3c 3d")), "a snapshot skips entries");
  t.equal(spansOf(Array.from({ length: 100 }, (_, i) => i + 1).join(" ")).length, termSpansMax);
});

t.test("a member is reverted if a peer has seen a run or an index that its disk lacks", async (t) => {
  const runs = withNewRun(withNewRun(withNewRun([], "a", 0), "b", 100), "c", 200);
  const verdict = (sighting: Sighting | undefined, own: readonly Run[] = runs) =>
    compareHistories({ runs: own, spans: [] }, { runs: [], spans: [], sighting });
  t.equal(verdict(undefined), "same");
  t.equal(verdict({ number: 2, id: "b", index: 200 }), "same", "a restart");
  t.equal(verdict({ number: 3, id: "c", index: 900 }), "same", "the current run");
  t.equal(verdict({ number: 2, id: "b", index: 201 }), "reverted", "an image of a running member");
  t.equal(verdict({ number: 3, id: "x", index: 200 }), "reverted", "an image of a stopped one");
  t.equal(verdict({ number: 9, id: "x", index: 200 }), "reverted");
  t.equal(verdict({ number: 1, id: "a", index: 5 }, withNewRun([], "z", 900)), "reverted", "an image of 0.4.0");
  const later = Array.from({ length: 50 }).reduce<readonly Run[]>((all, _, i) => withNewRun(all, `r${i}`, 300), runs);
  t.equal(later.length, runsMax);
  t.equal(verdict({ number: 2, id: "b", index: 200 }, later), "same", "a forgotten run proves nothing");

  const witness = { runs, spans: spansOf("2 2a 2b"), sighting: { number: 3, id: "x", index: 1 } };
  t.equal(compareHistories(witness, { runs, spans: spansOf("2 2a 3") }), "peerReverted");
  t.equal(compareHistories(witness, witness), "diverged", "a clone must not stop the original");
});

t.test("a peer's summary is validated", async (t) => {
  const summary = { runs: withNewRun([], "a", 0), spans: spansOf("2 2a") };
  t.match(parseSummary(JSON.parse(JSON.stringify(summary))), summary);
  const long = Array.from({ length: runsMax + 1 }, () => summary.runs[0]);
  for (const bad of [null, { ...summary, runs: long }, { ...summary, spans: [null] }, { ...summary, sighting: 1 }])
    t.throws(() => parseSummary(bad), /a history has an invalid/);
});

t.test("the file keeps the largest history, and the previous one after a torn write", async (t) => {
  const path = join(t.testdir({}), "history");
  const open = () => new HistoryFile(systemPlatform, path);
  const large = Number.MAX_SAFE_INTEGER;
  const many = <T>(item: T): T[] => Array.from({ length: 32 }, () => item);
  const run = { number: large, id: "f".repeat(32) };
  const full = {
    runs: many({ ...run, lastIndex: large }),
    spans: many({ term: large, first: large, last: large, sample: { index: large, checksum: 2 ** 32 - 1 } }),
    sightings: new Map(many(0).map((_, i) => [2n ** 63n + BigInt(i), { ...run, index: large }])),
  };
  const file = open();
  t.same((await file.read()).runs, []);
  await file.write(full);
  t.match(await open().read(), full);
  await file.write({ ...full, runs: [{ number: 7, id: "torn" }] });
  t.match((await open().read()).runs, [{ id: "torn" }]);
  writeFileSync(path, readFileSync(path, "latin1").replace("torn", "tore"), "latin1");
  t.match(await open().read(), full);
});
