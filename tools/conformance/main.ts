// `npm run conformance`: Kubernetes' own suite against a three-master cluster. See docs/conformance.md.
import { mkdirSync, writeFileSync } from "node:fs";
import { cp } from "node:fs/promises";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { tryCommand } from "@triarch/machine";
import { TestCluster, top } from "../../test/support/cluster.ts";
import { importStandIns, prepareImages } from "./images.ts";
import { junitOf, listTests, runTests, type Result } from "./suite.ts";

const batchMax = 10;
const killIntervalMs = 60_000;

const { values } = parseArgs({
  options: {
    focus: { type: "string", default: "" },
    skip: { type: "string", default: "^$" },
    runtime: { type: "string", default: "docker" },
    jobs: { type: "string", default: "8" },
    cap: { type: "string", default: "900" },
    "kill-masters": { type: "boolean", default: false },
    offline: { type: "boolean", default: false },
    out: { type: "string", default: join(top, ".test-results/conformance") },
  },
});
const [jobs, capSeconds] = [Number(values.jobs), Number(values.cap)];
if (!(jobs >= 1 && capSeconds >= 1)) throw new Error("--jobs and --cap must be positive numbers");
const { runtime } = values;
if (runtime !== "docker" && runtime !== "cri") throw new Error("--runtime must be docker or cri");
const [focus, skip] = [new RegExp(values.focus), new RegExp(values.skip)];
const e2e = process.env["E2E_TEST"] ?? "e2e.test";
if ((await tryCommand(e2e, ["--version"])).exitCode !== 0)
  throw new Error(`cannot run ${e2e}; set E2E_TEST to the e2e.test of Kubernetes 1.36`);

mkdirSync(values.out, { recursive: true });
const cluster = await TestCluster.create({ runtime, basePort: 20_000 });
const suite = {
  e2e,
  kubectl: process.env["KUBECTL"] ?? "kubectl",
  kubeconfig: cluster.kubeconfig,
  folder: values.out,
  capSeconds,
};
const results: Result[] = [];
let interrupted = false;
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => (interrupted = true));

let kills = 0;
/** The supervisor restarts it. */
async function killNextMaster(): Promise<void> {
  const name = `m${(kills++ % 3) + 1}`;
  console.log(await cluster.kill(name).then(() => `killed ${name}`, String));
}

try {
  await cluster.up(["--no-example"]);
  const images = await prepareImages(e2e, values.offline);
  if (runtime === "cri" && images === "stand-in") await importStandIns(e2e, cluster.dataDir);
  const names = (await listTests(suite)).filter((name) => focus.test(name) && !skip.test(name));
  console.log(`${names.length} tests, ${images} images, results in ${values.out}`);
  const drain = async (queue: string[], workers: number): Promise<void> => {
    while (queue.length > 0 && !interrupted) {
      // Batches shrink towards the end, so that the workers finish together.
      const batch = queue.splice(0, Math.min(batchMax, Math.ceil(queue.length / workers / 2)));
      for (const result of await runTests(suite, batch)) {
        results.push(result);
        const outcome = result.passed ? "ok" : `FAIL ${result.logFile}`;
        console.log(`[${results.length}/${names.length}] ${outcome} ${result.seconds} s ${result.name}`);
      }
      writeFileSync(join(values.out, "junit.xml"), junitOf(results, images));
    }
  };
  const {
    serial = [],
    slow = [],
    parallel = [],
  } = Object.groupBy(names, (name) =>
    name.includes("[Serial]") ? "serial" : name.includes("[Slow]") ? "slow" : "parallel",
  );
  const killer = values["kill-masters"] ? setInterval(() => void killNextMaster(), killIntervalMs) : undefined;
  // Slow tests mostly wait, so each gets its own process from the start.
  const waiting = slow.map((name) => drain([name], 1));
  const working = Array.from({ length: jobs }, () => drain(parallel, jobs));
  await Promise.all([...waiting, ...working]).finally(() => clearInterval(killer));
  await drain(serial, 1);
  const passed = results.filter((result) => result.passed).length;
  console.log(`${passed} passed, ${results.length - passed} failed, ${names.length - results.length} skipped`);
  process.exitCode = passed === names.length && passed > 0 ? 0 : 1;
} finally {
  await cp(join(cluster.dataDir, "logs"), join(values.out, "cluster"), { recursive: true }).catch(console.error);
  await cluster.destroy();
}
