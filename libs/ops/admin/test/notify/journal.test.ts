import { deepStrictEqual, ok } from "node:assert/strict";
import * as fc from "fast-check";
import t from "tap";
import { emptyJournal, mergeJournals, nextNotice, pruned, retentionMs } from "../../src/notify/journal.ts";
import type { Incident, Journal, Notice } from "../../src/notify/journal.ts";

function incident(id: string, kinds: readonly Notice["kind"][], delivered: Incident["delivered"]): Incident {
  const notices = kinds.map((kind, atMs) => ({ kind, atMs, title: id, text: "" }));
  return { id, revision: kinds.length, code: "member", key: "quorum", failures: [], notices, delivered };
}

const histories = fc.constantFrom<Notice["kind"][]>(
  ["firing"],
  ["firing", "update"],
  ["firing", "resolved"],
  ["firing", "update", "update"],
);
const counts = fc.record({ a: fc.nat(3), b: fc.nat(3) }, { requiredKeys: [], noNullPrototype: true });
const journals = fc
  .record({
    sender: fc.record({ name: fc.constantFrom("s1", "s2"), term: fc.nat(2) }, { noNullPrototype: true }),
    copies: fc.uniqueArray(fc.tuple(fc.constantFrom("x", "y"), histories, counts), { selector: ([id]) => id }),
  })
  .map(({ sender, copies }): Journal => ({
    formatVersion: 1,
    sender,
    incidents: copies.map((copy) => incident(...copy)),
  }));

t.test("copies merge in any order (J1), and no receiver's count falls (J2)", async (t) => {
  const property = fc.property(journals, journals, journals, (a, b, c) => {
    const both = mergeJournals(a, b);
    deepStrictEqual(both, mergeJournals(b, a));
    deepStrictEqual(mergeJournals(both, c), mergeJournals(a, mergeJournals(b, c)));
    deepStrictEqual(mergeJournals(both, a), both);
    for (const { id, delivered } of a.incidents)
      ok((both.incidents.find((merged) => merged.id === id)?.delivered["a"] ?? 0) >= (delivered["a"] ?? 0));
  });
  await t.resolves(fc.assert(property, { seed: 1, numRuns: 500 }));
});

t.test("a new receiver gets what is open and what reached nobody", async (t) => {
  const owed = (known: Incident) => nextNotice({ ...emptyJournal, incidents: [known] }, "new")?.index;
  t.equal(owed(incident("open", ["firing"], { old: 1 })), 0);
  t.equal(owed(incident("untold", ["firing", "resolved"], { old: 0 })), 0);
  t.equal(owed(incident("told", ["firing", "resolved"], { old: 2 })), undefined);
});

t.test("only an incident that is over expires", async (t) => {
  const incidents = [incident("open", ["firing"], {}), incident("over", ["firing", "resolved"], {})];
  t.equal(pruned({ ...emptyJournal, incidents }, retentionMs).incidents.length, 2);
  t.same(pruned({ ...emptyJournal, incidents }, retentionMs + 1).incidents, incidents.slice(0, 1));
});
