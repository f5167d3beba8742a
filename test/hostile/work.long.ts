// Every case of the work catalogue gets its status, and holds the main thread for no longer than the target. That is CPU
// time, not elapsed time. work/main.ts prints the figures.
import t from "tap";
import { catalogue, stallMsMax } from "./work/catalogue.ts";
import { startMeasuredServer } from "./work/measure.ts";

const failureBytesMax = 1_000_000;
const timeout = 1_800_000;

t.setTimeout(timeout);
t.test("the most expensive requests", { timeout }, async (t) => {
  const server = await startMeasuredServer();
  t.teardown(() => server.close());
  for (const work of catalogue) {
    const { statusCode, response, stallMs } = await server.measure(work);
    t.equal(statusCode, work.statusCode, work.name);
    t.ok(stallMs <= stallMsMax, `${work.name}: ${Math.round(stallMs)} ms of CPU at a stretch`);
    if (statusCode >= 400) t.ok(response.length < failureBytesMax, `${work.name}: a short Status`);
  }
});
