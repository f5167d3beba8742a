// Every case of the work catalogue gets its status and a short stall. The margin over the target of 250 ms is wide,
// because CPU time grows on a busy machine; what is quadratic takes tens of seconds. work/main.ts prints the figures.
import t from "tap";
import { decodingCases, patchCases, validationCases } from "./work/built-in-cases.ts";
import { customCases, ordinaryCases } from "./work/custom-cases.ts";
import { lateCases } from "./work/late-cases.ts";
import { startMeasuredServer } from "./work/measure.ts";

const stallMsMax = 2_000;
const failureBytesMax = 1_000_000;

t.setTimeout(900_000);
const server = await startMeasuredServer();
t.teardown(() => server.close());

for (const work of [
  ...ordinaryCases,
  ...decodingCases,
  ...validationCases,
  ...patchCases,
  ...customCases,
  ...lateCases,
]) {
  const { statusCode, response, stallMs } = await server.measure(work);
  t.equal(statusCode, work.statusCode, work.name);
  t.ok(stallMs < stallMsMax, `${work.name}: ${Math.round(stallMs)} ms of CPU at a stretch`);
  if (statusCode >= 400) t.ok(response.length < failureBytesMax, `${work.name}: a short Status`);
}
