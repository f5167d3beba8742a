// The runner on small test files that fail or leak on purpose.
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { readdirSync } from "node:fs";
import { createServer, type AddressInfo } from "node:net";
import { join } from "node:path";
import t, { type Test } from "tap";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { summary } from "../../tools/test/outcome.ts";
import { runTestFile } from "../../tools/test/run-test-file.ts";
import { TestProcess, type TestProcessOptions } from "../../tools/test/test-process.ts";
import { processesNaming } from "../support/machine-state.ts";
import { needsNamespaces } from "../support/requirements.ts";
import { until } from "../support/until.ts";

const { signal } = new AbortController();

/** Runs one file for each body, in a process that they may share. */
async function runAll(
  t: Test,
  bodies: readonly string[],
  options: Partial<TestProcessOptions> = {},
  timeoutMs = 60_000,
) {
  const sourceOf = (body: string) => `import t from "tap"; import { createRequire } from "node:module";
    const require = createRequire(import.meta.url);
    t.test("planted", async (t) => { t.pass(); ${body} });`;
  const cwd = t.testdir({ test: Object.fromEntries(bodies.map((body, i) => [`${i}.mjs`, sourceOf(body)])) });
  const testProcess = new TestProcess({ isShared: true, leakGraceMs: 0, ...options });
  const results = [];
  for (const i of bodies.keys()) {
    const outcome = await runTestFile(`test/${i}.mjs`, { testProcess, cwd, timeoutMs, signal });
    results.push({ cwd, counts: summary([outcome]), output: outcome.output });
  }
  await testProcess.close(signal);
  return results;
}

async function run(t: Test, body: string, timeoutMs?: number) {
  return (await runAll(t, [body], {}, timeoutMs))[0]!;
}

t.test("files of several folders share a process, and each runs in its own folder", async (t) => {
  const sourceOf = (number: number) => `import t from "tap";
    t.same([(globalThis.files = (globalThis.files ?? 0) + 1), process.cwd()], [${number}, import.meta.dirname]);`;
  const top = t.testdir({ 1: { "a.mjs": sourceOf(1) }, 2: { "a.mjs": sourceOf(2) } });
  const testProcess = new TestProcess({ isShared: true });
  for (const folder of ["1", "2"]) {
    const outcome = await runTestFile("a.mjs", { testProcess, cwd: join(top, folder), timeoutMs: 60_000, signal });
    t.equal(summary([outcome]), "1 passed, 0 failed, 0 skipped", outcome.output);
  }
  await testProcess.close(signal);
});

t.test("files share a process but not its environment, until one fails or exits", async (t) => {
  const isFile = (number: number) => `t.equal((globalThis.files = (globalThis.files ?? 0) + 1), ${number});`;
  const results = await runAll(t, [
    `${isFile(1)} process.env.PLANTED = "1"; process.chdir("test");`,
    `${isFile(2)} t.equal(process.env.PLANTED, undefined);`,
    `t.fail();`,
    `${isFile(1)} await new Promise(() => {});`,
    `}); t.test("second", async () => { await new Promise(setImmediate); process.exit(0);`,
    `${isFile(1)}`,
  ]);
  const passed = results.map(({ counts }) => counts === "1 passed, 0 failed, 0 skipped");
  t.strictSame(passed, [true, true, false, false, false, true]);
});

t.test("a file with its own network can take a port that is in use", { skip: await needsNamespaces() }, async (t) => {
  const server = createServer().listen(0, "127.0.0.1");
  t.teardown(() => void server.close());
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const body = `await new Promise((done) => { const own = require("net").createServer();
    own.listen(${port}, "127.0.0.1", () => own.close(done)); });`;
  t.match(await runAll(t, [body], { isShared: false, hasOwnNetwork: true }), [{ counts: "1 passed, 0 failed" }]);
});

t.test("a fixture is removed after the teardown", async (t) => {
  const body = `const dir = t.testdir(); t.teardown(() => require("fs").writeFileSync(dir + "/last", ""));`;
  const { cwd, counts } = await run(t, body);
  t.equal(counts, "1 passed, 0 failed, 0 skipped");
  t.same(readdirSync(join(cwd, ".tap/fixtures")), []);
});

t.test("a failure and a nested skip are counted", async (t) => {
  const { counts } = await run(t, `t.fail(); t.test("inner", { skip: "why" }, () => {});`);
  t.equal(counts, "0 passed, 1 failed, 1 skipped");
});

t.test("an uncaught error fails the file, during its test or after it, and the teardown runs", async (t) => {
  const teardown = `t.teardown(() => console.error("torn", "down"));`;
  const wait = "await new Promise((resolve) => setTimeout(resolve, 50));";
  const error = `new Error("un" + "caught")`;
  for (const body of [
    `setImmediate(() => { throw ${error}; }); ${wait}`,
    `Promise.reject(${error}); ${wait}`,
    `setTimeout(() => { throw ${error}; }, 100);`,
  ]) {
    const { counts, output } = await run(t, teardown + body);
    t.notMatch(counts, " 0 failed", body);
    t.match(output, /uncaught\b/);
    t.match(output, "torn down");
  }
});

t.test("a leaked process fails and is killed", { skip: process.platform !== "linux" && "needs Linux" }, async (t) => {
  const name = randomUUID();
  const options = JSON.stringify({ argv0: name, detached: true, stdio: "ignore" });
  const ran = await run(t, `require("child_process").spawn("sleep", ["60"], ${options}).unref();`);
  t.match(ran, { counts: "1 passed, 1 failed", output: `(${name} 60): stop it` });
  await until("its exit", 10_000, async () => (await processesNaming(name)).length === 0 || undefined);
});

t.test("a leaked socket fails", async (t) => {
  const { output } = await run(t, `require("net").createServer().listen(0, "127.0.0.1");`, 2_000);
  t.match(output, "leaked a socket");
});

t.test("a leaked namespace fails", { skip: await needsNamespaces() }, async (t) => {
  const name = `leak-${randomUUID()}`;
  t.teardown(() => runCommand("ip", ["netns", "del", name], { platform }));
  const ran = await run(t, `require("child_process").execSync("ip netns add ${name}");`);
  t.match(ran, { counts: "1 passed, 1 failed", output: `ip netns del ${name}` });
});
