import t from "tap";
import { createWorkQueue, runWorkers } from "@triarch/client";
import { systemPlatform as platform } from "@triarch/platform";

t.test("a key is queued once, is never processed concurrently, and is requeued if added meanwhile", async (t) => {
  const queue = createWorkQueue({ platform });
  queue.add("a");
  queue.add("a");
  t.equal(queue.length, 1);
  t.equal(await queue.next(), "a");
  queue.add("a");
  t.equal(queue.length, 0);
  queue.done("a");
  t.equal(await queue.next(), "a");
  queue.done("a");
  const last = queue.next();
  queue.shutDown();
  t.equal(await last, undefined);
});

t.test("a failing key is retried, and of two delays the earlier counts", async (t) => {
  const queue = createWorkQueue({ platform });
  const seen: string[] = [];
  const errors: string[] = [];
  const running = runWorkers(queue, {
    concurrency: 2,
    handler: async (key) => {
      seen.push(key);
      if (seen.filter((seenKey) => seenKey === "flaky").length === 1 && key === "flaky") throw new Error("once");
      if (seen.includes("late") && seen.filter((seenKey) => seenKey === "flaky").length === 2) queue.shutDown();
    },
    onError: (key) => errors.push(key),
  });
  queue.addAfter("late", 60_000);
  queue.addAfter("late", 1);
  queue.add("flaky");
  await running;
  t.same(errors, ["flaky"]);
  t.same(seen.sort(), ["flaky", "flaky", "late"]);
});

t.test("a long queue keeps its order, and lets the event loop turn", async (t) => {
  const queue = createWorkQueue({ platform });
  const keys = Array.from({ length: 5_000 }, (_, i) => String(i));
  for (const key of keys) queue.add(key);
  queue.shutDown();
  const handled: string[] = [];
  let handledAtFirstTurn = Infinity;
  setImmediate(() => (handledAtFirstTurn = handled.length));
  await runWorkers(queue, {
    concurrency: 5,
    handler: async (key) => void handled.push(key),
    onError: (key) => t.fail(key),
  });
  t.equal(handled.join(), keys.join());
  t.ok(handledAtFirstTurn <= 500, `${handledAtFirstTurn} keys before the first turn`);
});
