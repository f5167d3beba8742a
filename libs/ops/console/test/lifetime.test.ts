import { setImmediate as settle } from "node:timers/promises";
import t from "tap";
import { systemTimers } from "@triarch/base";
import { shownJobs } from "@triarch/console-model";
import { OperationError } from "@triarch/reporting";
import { FakeClock } from "@triarch/test-support";
import { Jobs, type JobContext } from "../src/actions/jobs.ts";
import { forecastCache } from "../src/cluster/forecast-cache.ts";
import { cachedRead, SharedResource } from "../src/cluster/lifetime.ts";

const action = { kind: "drain", node: "w1" } as const;

t.test("a resource is shared, and closes after its last user unless another comes", async (t) => {
  const due = new Set<() => void>();
  const after = (_ms: number, run: () => void) => (due.add(run), { cancel: () => void due.delete(run) });
  const resource = new SharedResource((signal) => signal, { ...systemTimers, after }, 1);
  const [first, second, third] = [new AbortController(), new AbortController(), new AbortController()];
  const opened = resource.use(first.signal);
  t.equal(resource.use(second.signal), opened);
  first.abort();
  t.equal(due.size, 0);
  second.abort();
  t.same([resource.use(third.signal) === opened, due.size], [true, 0]);
  third.abort();
  for (const run of due) run();
  t.same([opened.aborted, resource.use(new AbortController().signal).aborted], [true, false]);
});

t.test("a read is shared while it is in flight and while it is fresh", async (t) => {
  const clock = new FakeClock();
  let reads = 0;
  const read = cachedRead(
    clock,
    () => 100,
    async () => ++reads,
  );
  const inFlight = read();
  clock.advance(500);
  t.same(await Promise.all([inFlight, read()]), [1, 1]);
  clock.advance(100);
  t.equal(await read(), 1);
  clock.advance(1);
  t.equal(await read(), 2);
});

t.test("jobs are bounded, do not run twice, and clean up before the console ends", async (t) => {
  const jobs = new Jobs();
  let cleanedUp = 0;
  const untilStopped = async ({ signal }: JobContext): Promise<string> => {
    await new Promise((resolve) => signal.addEventListener("abort", resolve));
    cleanedUp += 1;
    throw signal.reason;
  };
  const start = (command: string, work = untilStopped) => jobs.start({ action, title: "", command }, work);
  const first = start("first");
  t.throws(() => start("first"), /already running/);
  for (let i = 0; i < 30; i++) {
    start("failing", () => Promise.reject(new OperationError("noQuorum", "cause", { remedy: "remedy" })));
    await Promise.resolve();
  }
  t.match(
    [jobs.list().length, jobs.list()[0], jobs.list().at(-1)],
    [20, { state: "failed", problem: { remedy: "remedy" } }, { id: first }],
  );
  for (let i = 0; i < 7; i++) start(String(i));
  t.throws(() => start("ninth"), /8 actions are running/);
  await jobs.close();
  t.same([cleanedUp, jobs.list()[0]?.state], [8, "stopped"]);
});

t.test("a job that ends after a later one is shown, and a failure stays until it is dismissed", async (t) => {
  const jobs = new Jobs();
  const start = (title: string, result: Promise<string>) => jobs.start({ action, title, command: title }, () => result);
  const shown = async (...dismissed: string[]) => {
    await settle();
    return shownJobs(jobs.list(), dismissed).map(({ title, state }) => `${title} ${state}`);
  };
  const [slow, failing] = [Promise.withResolvers<string>(), Promise.withResolvers<string>()];
  start("slow", slow.promise);
  const drain = start("drain", failing.promise);
  start("quick", Promise.resolve(""));
  await settle();
  failing.reject(new OperationError("timeout", "not drained"));
  t.same(await shown(), ["drain failed", "slow running"]);
  slow.resolve("");
  t.same(await shown(), ["drain failed", "slow succeeded"]);
  for (let i = 0; i < 30; i++) {
    start("scale", Promise.resolve(""));
    await settle();
  }
  t.same(await shown(), ["scale succeeded", "drain failed"]);
  t.same(await shown(drain), ["scale succeeded"]);
});

t.test("a forecast is marked as outdated by a change, and made again a second later", async (t) => {
  let [nowMs, reads] = [0, 0];
  const read = forecastCache({ nowMs: () => nowMs, monotonicMs: () => nowMs }, async () => {
    reads += 1;
    return { workloads: [], losses: [], claims: [], drivers: [], nodesWithoutWatchdog: [] };
  });
  const at = async (atMs: number, state: string) => {
    nowMs = atMs;
    const dated = await read(state);
    return [reads, dated.atMs, dated.isOutdated];
  };
  t.same(await at(0, "before"), [1, 0, false]);
  t.same(await at(500, "drained"), [1, 0, true]);
  t.same(await at(1_001, "drained"), [2, 1_001, false]);
  t.same(await at(10_000, "drained"), [2, 1_001, false], "a quiet cluster is not listed again");
  t.same(await at(20_000, "drained"), [3, 20_000, false]);
});
