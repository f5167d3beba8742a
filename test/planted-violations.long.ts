// Proves that the checks can fail. It plants one violation of each kind in a small copy of the workspace (the real
// configuration, the real runner, two packages), and expects `npm test`'s runner to fail.
import { cp, mkdir, mkdtemp, readdir, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t from "tap";
import { workspacePackages } from "../tools/lint/packages.js";
import { runProgram } from "./support/command.ts";

const top = join(import.meta.dirname, "..");
const copied = [
  ...[".gitignore", "package.json", "nx.json", "oxlint.config.ts", "tsconfig.json", "tsconfig.base.json"],
  ...["tools/test", "tools/lint", "libs/base", "libs/store/raft/package.json", "libs/system/telemetry/package.json"],
];

const scratch = await mkdtemp(join(tmpdir(), "triarch-planted-"));
t.teardown(() => rm(scratch, { recursive: true, force: true }));
for (const path of copied) await cp(join(top, path), join(scratch, path), { recursive: true });
await writeFileIn(
  "libs/store/raft/src/index.ts",
  `import { assert } from "@triarch/base";\n\nassert(true, "sound");\n`,
);
await writeFileIn(
  "apps/console/tsconfig.json",
  JSON.stringify({ extends: "../../tsconfig.base.json", files: ["../../libs/base/src/index.ts"] }),
);
await linkModules();
await mkdir(join(scratch, "test"));
await mkdir(join(scratch, ".cache")); // the runner finds its kubectl there
await symlink(join(top, ".cache", "kubectl-1.34"), join(scratch, ".cache", "kubectl-1.34"));

async function writeFileIn(path: string, text: string): Promise<void> {
  await mkdir(join(scratch, path, ".."), { recursive: true });
  await writeFile(join(scratch, path), text);
}

/**
 * The copy has its own node_modules, so that no cache is shared. Workspace packages link into the copy if it has them.
 */
async function linkModules(): Promise<void> {
  const modules = join(scratch, "node_modules");
  const scope = join(modules, "@triarch");
  await mkdir(scope, { recursive: true });
  for (const name of await readdir(join(top, "node_modules"))) {
    if (name === "@triarch" || name === ".cache") continue;
    await symlink(join(top, "node_modules", name), join(modules, name));
  }
  const own = new Map(workspacePackages(scratch).map(({ folder, manifest }) => [manifest.name, join(scratch, folder)]));
  for (const name of await readdir(join(top, "node_modules", "@triarch"))) {
    const target = own.get(`@triarch/${name}`) ?? join(top, "node_modules", "@triarch", name);
    await symlink(target, join(scope, name));
  }
}

/** The test runner in the copy, with one step. */
async function runStep(only: string): Promise<{ exitCode: number; output: string; lastLine: string }> {
  const args = [join(scratch, "tools/test/main.ts"), "--no-system-packages", "--only", only];
  const { exitCode, stdout, stderr } = await runProgram(process.execPath, args, { cwd: scratch, timeoutMs: 60_000 });
  return { exitCode, output: stdout + stderr, lastLine: stdout.trimEnd().split("\n").at(-1) ?? "" };
}

const planted = {
  any: ["libs/store/raft/src/planted-any.ts", "export const loose: any = 1;\n"],
  floating: [
    "libs/store/raft/src/planted-floating.ts",
    "const wait = async (): Promise<void> => undefined;\nwait();\n",
  ],
  node: [
    "libs/store/raft/src/planted-node.ts",
    `import { readFileSync } from "node:fs";\n\nexport const read = readFileSync;\n`,
  ],
  clock: ["libs/store/raft/src/planted-clock.ts", "export const now = (): number => Date.now();\n"],
  random: ["libs/store/raft/src/planted-random.ts", "export const draw = (): number => Math.random();\n"],
  cycle: ["libs/store/raft/src/planted-cycle.ts", `export * from "./planted-cycle.ts";\n`],
  unawaited: [
    "libs/store/raft/test/planted-unawaited.ts",
    `import t from "tap";\n\nt.test("a test", async (t) => {\n  t.rejects(Promise.resolve());\n});\n`,
  ],
  upward: ["libs/store/raft/src/planted-upward.ts", `export * from "@triarch/telemetry";\n`],
  area: ["libs/system/telemetry/src/planted-area.ts", `export * from "@triarch/raft";\n`],
  deep: ["libs/store/raft/src/planted-deep.ts", `export * from "@triarch/base/src/assert.ts";\n`],
  platform: [
    "libs/system/telemetry/src/planted-platform.ts",
    `import { systemPlatform } from "@triarch/platform";\n\nexport const osOf = (platform = systemPlatform) => platform.os;\n`,
  ],
} as const;

t.test("the copy without a violation passes", async (t) => {
  for (const step of ["typecheck", "lint"]) {
    const { exitCode, output, lastLine } = await runStep(step);
    t.equal(exitCode, 0, output);
    t.equal(lastLine, "1 passed, 0 failed, 0 skipped");
  }
});

t.test("a type error fails the type check", async (t) => {
  const path = "libs/store/raft/src/planted-type-error.ts";
  await writeFileIn(path, `export const count: number = "one";\n`);
  const { exitCode, output, lastLine } = await runStep("typecheck");
  await rm(join(scratch, path));
  t.equal(exitCode, 1);
  t.equal(lastLine, "0 passed, 1 failed, 0 skipped");
  t.match(output, /planted-type-error\.ts\(1,14\): error TS2322/);
});

t.test("violations of lint and layer rules fail the lint step", async (t) => {
  for (const [path, text] of Object.values(planted)) await writeFileIn(path, text);
  const { exitCode, output, lastLine } = await runStep("lint");
  for (const [path] of Object.values(planted)) await rm(join(scratch, path));
  t.equal(exitCode, 1);
  t.equal(lastLine, "0 passed, 1 failed, 0 skipped");
  const found = (kind: keyof typeof planted, text: string): void => {
    const lines = output.split("\n").filter((line) => line.startsWith(planted[kind][0]));
    t.ok(
      lines.some((line) => line.includes(text)),
      `${kind}: ${text}`,
      { lines },
    );
  };
  found("any", "no-explicit-any");
  found("floating", "no-floating-promises");
  found("node", "no-restricted-imports");
  found("clock", "core packages are pure: take it as an argument");
  found("random", "no-restricted-properties");
  found("cycle", "import cycle");
  found("unawaited", "no-floating-promises");
  found("upward", "layer:core must not import layer:edge (@triarch/telemetry)");
  found("area", "area:system must not import area:store (@triarch/raft)");
  found("platform", "no-system-platform");
  found("platform", "no-default-platform");
  found("deep", `deep import "@triarch/base/src/assert.ts"`);
});

t.test("a failing and a missing test fail the unit step", async (t) => {
  const failing = "libs/store/raft/test/planted.test.ts";
  await writeFileIn(failing, `import t from "tap";\n\nt.test("one and one", async (t) => t.equal(1 + 1, 3));\n`);
  const wrong = await runStep("unit @triarch/raft");
  t.equal(wrong.exitCode, 1);
  t.equal(wrong.lastLine, "0 passed, 1 failed, 0 skipped");
  await writeFileIn(failing, "export {};\n");
  const empty = await runStep("unit @triarch/raft");
  t.equal(empty.lastLine, "0 passed, 1 failed, 0 skipped", "a file that runs no test counts as failed");
});
