// Every test package of controller-runtime, unmodified, on `triarch envtest`. go.mod has its version.
import { cp, readdir, readFile, readlink, rm } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { buildTests, checkPassed, envtestAssets, go, needsGo, runTests, scratchFolder } from "./go-suites.ts";

const module = "sigs.k8s.io/controller-runtime";
const here = import.meta.dirname;
const timeout = 5_000_000;
/** These two download Kubernetes 1.28 and run on that. */
const downloading = "^(TestApiMachinery|TestLazyRestMapperProvider)$/^aggregatedDiscovery=false$";
/** Its test files have only examples that are not run. */
const withoutTests = `${module}/pkg/recorder`;
/** Without the 34 that upstream marks as pending. */
const specCount = 1_846;
/**
 * These specs start an informer and expect it not to have synced a moment later. They fail if the test's goroutine is
 * descheduled for as long as the server takes to respond, so they alone are retried.
 */
const racing = "when context is cancelled|informer.* to be cancelled";
const cacheRuns = [
  ["-ginkgo.skip", racing],
  ["-ginkgo.focus", racing, "-ginkgo.flake-attempts", "3"],
];

/** The tests of pkg/internal/testing/process leave `tail` running in their folder. Any other leak fails this file. */
async function stopTails(folder: string): Promise<void> {
  const pids = (await readdir("/proc").catch(() => [])).filter((name) => /^\d+$/.test(name));
  for (const pid of pids) {
    const cwd = await readlink(`/proc/${pid}/cwd`).catch(() => undefined);
    if (cwd !== folder) continue;
    const command = await readFile(`/proc/${pid}/comm`, "utf8").catch(() => undefined);
    if (command === "tail\n") process.kill(Number(pid));
  }
}

t.setTimeout(timeout);
t.test("controller-runtime's own suites", { skip: needsGo, timeout }, async (t) => {
  const scratch = await scratchFolder(t);
  const assets = await envtestAssets(scratch);
  const withTests = "{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}";
  const packages = (await go(here, "list", "-f", withTests, `${module}/pkg/...`))
    .trim()
    .split("\n")
    .filter((importPath) => importPath !== withoutTests);
  // Some tests write into their folder, and Go's module cache must not change.
  const source = join(scratch, "source");
  await cp((await go(here, "list", "-m", "-f", "{{.Dir}}", module)).trim(), source, { recursive: true });
  // A module has no file modes, and some tests run scripts.
  await runCommand("chmod", ["-R", "u+wx", source], { platform });

  let passedSpecs = 0;
  for (const importPath of packages) {
    const folder = importPath.slice(module.length + 1);
    const program = await buildTests(here, importPath, join(scratch, "suite.test"));
    for (const selection of folder === "pkg/cache" ? cacheRuns : [[]]) {
      const args = ["-test.skip", downloading, ...selection];
      const result = await runTests(program, { assets, cwd: join(source, folder), args });
      await stopTails(join(source, folder));
      checkPassed(t, result, [folder, ...selection].join(" "));
      passedSpecs += Number(/(\d+) Passed/.exec(result.stdout)?.[1] ?? 0);
    }
    await rm(program);
  }
  t.equal(passedSpecs, specCount, "every Ginkgo spec has passed");
});
