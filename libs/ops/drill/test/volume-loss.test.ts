// The script and the checks of the drill `volume-loss`.
import { spawn } from "node:child_process";
import { once } from "node:events";
import t from "tap";
import { moveCheck, promotionCheck } from "../src/volume-loss-checks.ts";
import { parseWriterLine, writerScript, type WriterState } from "../src/volume-writer.ts";

const stateOf = (changes: Partial<WriterState>): WriterState => ({
  uid: "",
  node: "w1",
  found: 0,
  hasFoundExit: true,
  written: 0,
  atMs: 0,
  ...changes,
});

t.test("the writer's successor tells a clean exit from a power cut", async (t) => {
  const folder = t.testdir();
  const runUntil = async (signal: NodeJS.Signals) => {
    const child = spawn("sh", ["-c", writerScript, folder], { stdio: ["ignore", "pipe", "inherit"] });
    const [chunk] = (await once(child.stdout, "data")) as [Buffer];
    child.kill(signal);
    await once(child, "exit");
    return parseWriterLine(chunk.toString().split("\n")[0] ?? "");
  };
  t.same(await runUntil("SIGTERM"), { found: 0, hasFoundExit: false, written: 1 });
  const second = await runUntil("SIGKILL");
  t.ok(second?.hasFoundExit === true && second.found >= 1);
  t.match(await runUntil("SIGTERM"), { hasFoundExit: false });
  t.equal(parseWriterLine("unable to retrieve container logs"), undefined);
});

t.test("a move must bring every write", async (t) => {
  const resultOf = (after: Partial<WriterState>) => moveCheck(stateOf({ written: 50 }), stateOf(after)).result;
  t.same([{ found: 60 }, { found: 49 }, { found: 60, hasFoundExit: false }].map(resultOf), [
    "passed",
    "failed",
    "failed",
  ]);
});

t.test("a promotion may lose only the writes of the forecast's time", async (t) => {
  const seen = [0, 10, 20, 30].map((seconds) =>
    stateOf({ found: 90, written: 100 + 10 * seconds, atMs: seconds * 1_000 }),
  );
  const forecast = { namespace: "a", name: "b", size: "", standby: { node: "w2", ageMs: 15_000, isAutomatic: true } };
  const check = (found: number, lostAtMs = 30_000) => promotionCheck(seen, stateOf({ found }), { lostAtMs, forecast });
  t.match(check(250), { result: "passed", detail: /last 15 s; it lost those of 10.0 s/ });
  t.match(check(150), { result: "failed", detail: /20.0 s/ });
  t.match(check(500), { result: "passed" });
  t.match(check(0, 1_000), { result: "failed", detail: /only 0 writes/ });
});
