// `npm run conformance`: Kubernetes' own suite against a three-server cluster. See docs/internals/conformance.md.
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { tryCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { top, type TestCluster } from "../../test/support/cluster.ts";
import { buildDraImages, draClusterFlags, needsKubeletFolder, useOneAgent } from "./dra.ts";
import { importStandIns, prepareImages } from "./images.ts";
import { machineGuard } from "./machine-guard.ts";
import { examineMachine } from "./machine.ts";
import { belongsTo, reasonNotToRun, suiteNames } from "./selection.ts";
import { buildMockImages, prepareStorage } from "./storage.ts";
import { junitOf, listTests, runTests, passedIn, tableOf, type Result } from "./suite.ts";
import { runtimeNames, startTarget } from "./target.ts";

const batchMax = 10;
const slowTestsMax = 20;
/** The longest test waits for a back-off of over half an hour. */
const slowCapFactor = 3;
const killIntervalMs = 60_000;

const { values } = parseArgs({
  options: {
    suite: { type: "string", default: "conformance" },
    resume: { type: "string" },
    "disposable-machine": { type: "boolean", default: false },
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
const runtime = runtimeNames.find((name) => name === values.runtime);
if (runtime === undefined) throw new Error(`--runtime must be one of ${runtimeNames.join(", ")}`);
const suiteName = suiteNames.find((name) => name === values.suite);
if (suiteName === undefined) throw new Error(`--suite must be one of ${suiteNames.join(", ")}`);
if (runtime !== "docker" && suiteName === "storage") throw new Error("--suite storage needs --runtime docker");
if (runtime === "crio" && values["kill-masters"]) throw new Error("--kill-masters needs --runtime docker or cri");
const [focus, skip] = [new RegExp(values.focus), new RegExp(values.skip)];
const e2e = process.env["E2E_TEST"] ?? "e2e.test";
if ((await tryCommand(e2e, ["--version"], { platform })).exitCode !== 0)
  throw new Error(`cannot run ${e2e}; set E2E_TEST to the e2e.test of Kubernetes 1.37`);

mkdirSync(values.out, { recursive: true });
const results = values.resume === undefined ? [] : passedIn(readFileSync(values.resume, "utf8"));
let interrupted = false;
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => (interrupted = true));

let kills = 0;
/** The supervisor restarts it. */
async function killNextServer(cluster: TestCluster): Promise<void> {
  const name = `m${(kills++ % 3) + 1}`;
  console.log(await cluster.kill(name).then(() => `killed ${name}`, String));
}

{
  await using resources = new AsyncDisposableStack();
  const machine = await examineMachine(runtime, values["disposable-machine"]);
  // The mock drivers would give a second node the real driver's topology label, and tests would ask for volumes there.
  const size = { servers: ["storage", "dra"].includes(suiteName) ? 1 : 3, agents: suiteName === "storage" ? 1 : 2 };
  const shape = { runtime, ...size, flags: suiteName === "dra" ? draClusterFlags : [] };
  const target = await startTarget({ ...shape, logDir: join(values.out, "cluster") }, resources);
  const { local, kubeconfig, enter } = target;
  const buildOwn = suiteName === "dra" ? () => buildDraImages(e2e, resources) : undefined;
  const images = await prepareImages(e2e, values.offline, buildOwn);
  if (suiteName !== "conformance" && suiteName !== "dra") await buildMockImages(e2e);
  if (runtime !== "docker" && images === "stand-in") await importStandIns(e2e, target);
  if (!machine.disposable) await target.apply(machineGuard);
  const flags: string[] = suiteName === "storage" && local !== undefined ? await prepareStorage(local) : [];
  const kubectl = process.env["KUBECTL"] ?? "kubectl";
  const suite = { e2e, kubectl, kubeconfig, enter, folder: values.out, capSeconds, flags };
  const done = new Set(results.map(({ name }) => name));
  const selected = (await listTests(suite)).filter(
    (name) => belongsTo(suiteName, name) && focus.test(name) && !skip.test(name) && !done.has(name),
  );
  const total = done.size + selected.length;
  const names: string[] = [];
  for (const name of selected) {
    const reason = reasonNotToRun(name, machine);
    if (reason === undefined) names.push(name);
    else results.push({ name, outcome: "not run", reason, seconds: 0, logFile: "" });
  }
  console.log(`${names.length} tests, ${images} images, results in ${values.out}`);
  const drain = async (queue: string[], workers: number): Promise<void> => {
    while (queue.length > 0 && !interrupted) {
      // Batches shrink towards the end, so that the workers finish together.
      const batch = queue.splice(0, Math.min(batchMax, Math.ceil(queue.length / workers / 2)));
      const factor = batch.every((name) => name.includes("[Slow]")) ? slowCapFactor : 1;
      for (const result of await runTests({ ...suite, capSeconds: factor * capSeconds }, batch)) {
        results.push(result);
        const outcome = result.outcome === "failed" ? `FAILED ${result.logFile}` : result.outcome;
        console.log(`[${results.length}/${total}] ${outcome} ${result.seconds} s ${result.name}`);
      }
      writeFileSync(join(values.out, "junit.xml"), junitOf(results, images));
      writeFileSync(join(values.out, "results.tsv"), tableOf(results));
    }
  };
  const mostlyWaits = (name: string): boolean =>
    name.includes("[Slow]") && suiteName !== "storage" && suiteName !== "autoscaling";
  const {
    serial = [],
    slow = [],
    parallel = [],
    oneAgent = [],
  } = Object.groupBy(names, (name) => {
    if (local !== undefined && needsKubeletFolder(name)) return "oneAgent";
    return name.includes("[Serial]") ? "serial" : mostlyWaits(name) ? "slow" : "parallel";
  });
  const killer =
    values["kill-masters"] && local ? setInterval(() => void killNextServer(local), killIntervalMs) : undefined;
  // Slow tests mostly wait, so they run beside the batches, one in each process.
  const waiting = Array.from({ length: slowTestsMax }, () => drain(slow, slow.length));
  const working = Array.from({ length: jobs }, () => drain(parallel, jobs));
  await Promise.all([...waiting, ...working]).finally(() => clearInterval(killer));
  await drain(serial, 1);
  if (local !== undefined && oneAgent.length > 0) flags.push(...(await useOneAgent(local)));
  await Promise.all(Array.from({ length: jobs }, () => drain(oneAgent, jobs)));
  const count = (outcome: Result["outcome"]): number => results.filter((result) => result.outcome === outcome).length;
  const [passed, failed, skipped] = [count("passed"), count("failed"), count("skipped")];
  const counts = `${passed} passed, ${failed} failed, ${skipped} skipped themselves, ${count("not run")} cannot run here`;
  console.log(`${counts}, ${total - results.length} interrupted`);
  // A conformance test that skips itself has not passed.
  const complete = results.length === total && (suiteName !== "conformance" || skipped === 0);
  process.exitCode = complete && failed === 0 && passed > 0 ? 0 : 1;
}
