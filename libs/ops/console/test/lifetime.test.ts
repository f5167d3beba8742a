import t from "tap";
import { systemTimers } from "@triarch/base";
import { OperationError } from "@triarch/reporting";
import { FakeClock } from "@triarch/test-support";
import { Jobs, type JobContext } from "../src/actions/jobs.ts";
import { cachedRead, SharedResource } from "../src/cluster/lifetime.ts";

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
  const start = (command: string, work = untilStopped) => jobs.start({ title: "", command }, work);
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
