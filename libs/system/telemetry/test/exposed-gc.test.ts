import { once } from "node:events";
import { Worker } from "node:worker_threads";
import t from "tap";
import { exposedGc } from "../src/exposed-gc.ts";

t.test("a thread that resets the flag at the same moment only delays the collector", async (t) => {
  const resetting = `const { setFlagsFromString } = require("node:v8");
    require("node:worker_threads").parentPort.postMessage("started");
    for (let count = 0; count < 1e8; count++) setFlagsFromString("--no-expose-gc");`;
  const other = new Worker(resetting, { eval: true, execArgv: [] });
  t.teardown(() => other.terminate());
  await once(other, "message");
  t.doesNotThrow(() => Array.from({ length: 50 }, exposedGc));
  await other.terminate();
  t.type(exposedGc(), "function");
});
