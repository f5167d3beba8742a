import t from "tap";
import { checkHistory, type DatabaseRecord } from "../src/checks/data-rules.ts";

type Run = DatabaseRecord["runs"][number];

/** A state is `LOG|PAGES`, and a write is acknowledged at the second that follows its `@`. */
function run(host: string, fromSeconds: number, found: string, ...written: string[]): Run {
  const writes = written.map((text) => {
    const [state = "", seconds] = text.split("@");
    return { files: state.split("|"), ...(seconds !== undefined && { acknowledgedAtMs: 1_000 * Number(seconds) }) };
  });
  return { pod: "database1-0", host, fromMs: 1_000 * fromSeconds, found: found.split("|"), writes };
}

const first = run("s1", 0, "|", "a|@10", "a|b@20", "c|b@30", "c|d");
const powerCut = new Map([["s1", [{ fromMs: 31_000, untilMs: 200_000 }]]]);
const statedAs = (seconds: number) => ({ statements: [{ atMs: 50_000, ofMs: 1_000 * seconds }] });

function verdictOn(found: string, terms: Partial<DatabaseRecord> = {}, ...later: Run[]) {
  const runs = [first, run("s2", 60, found), ...later];
  return checkHistory({ runs, statements: [], promoteWithinMs: undefined, troubles: new Map(), ...terms });
}

t.test("a start finds every acknowledged write, and may find one more", async (t) => {
  for (const found of ["c|b", "c|d"]) t.strictSame(verdictOn(found), { finding: undefined, losses: [] });
  t.match(verdictOn("a|b").finding, /on s2 without 1 writes that s1 acknowledged, although nothing has allowed/);
  t.match(verdictOn("|").finding, /without 3 writes/);
});

t.test("the volumes are of one moment, also after a promotion", async (t) => {
  t.match(verdictOn("a|d", statedAs(5)).finding, /no moment of its history: a \| d/);
});

t.test("a promotion gives up only the writes after the time that it has stated", async (t) => {
  const laterFiles = [{ index: 0, states: ["c", "c"] }];
  t.strictSame(verdictOn("a|b", statedAs(25)), { finding: undefined, losses: [{ host: "s1", count: 1, laterFiles }] });
  t.match(verdictOn("a|", statedAs(25)).finding, /the first 5000 ms before the time that was stated/);
  t.match(verdictOn("a|b", { statements: [{ atMs: 29_000, ofMs: 0 }] }).finding, /nothing has allowed/);
});

t.test(
  "a promotion by itself needs the claim's consent, a troubled holder and a standby within the limit",
  async (t) => {
    t.equal(verdictOn("|", { promoteWithinMs: 20_000, troubles: powerCut }).finding, undefined);
    t.match(verdictOn("|", { promoteWithinMs: 15_000, troubles: powerCut }).finding, /more than its claims allow/);
    t.match(verdictOn("|", { promoteWithinMs: 20_000 }).finding, /nothing has allowed/);
    t.match(verdictOn("|", { troubles: powerCut }).finding, /nothing has allowed/);
  },
);

t.test("the files that a promotion has given up never become the volume again", async (t) => {
  t.match(verdictOn("a|b", statedAs(25), run("s1", 90, "c|b")).finding, /on s1 with files that are no moment/);
});
