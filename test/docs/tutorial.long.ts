// Runs the commands of docs/tutorial.md word for word in an empty directory. Containers are simulated unless
// TRIARCH_RUNTIME names a runtime. TRIARCH_INSTALLED names a `triarch` command to use instead of this checkout's.
import { mkdir, mkdtemp, readdir, readFile, rm, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import t, { type Test } from "tap";
import { findKubectl } from "../../tools/test/client-programs.ts";
import { forgetCluster, registerCluster, triarchProgram } from "../../tools/test/test-clusters.ts";
import { top } from "../support/cluster.ts";
import { runProgram } from "../support/command.ts";
import { needsKubectl } from "../support/requirements.ts";
import { runBlocks, shellBlocks } from "./shell-blocks.ts";

/** The page promises ten minutes. */
const tutorialTimeoutMs = 600_000;
const downTimeoutMs = 120_000;
const timeout = tutorialTimeoutMs + downTimeoutMs;

/** For each block, by a part of its commands: what its output and the page's sample of it must show. */
const promises: readonly (readonly [command: string, ...results: RegExp[]])[] = [
  ["triarch up", /^✓ 3 servers /m, /^✓ 2 agents /m],
  ["export KUBECONFIG", /^m\d +leader /m, /tolerates 1 more server failure/, /^w1 +Ready .*\nw2 +Ready /m],
  ["snapshot schedule", /^continuous +yes/m],
  ["create deployment", /successfully rolled out/, /(^web-\S+ +1\/1 +Running .*\n){2}/m],
  ["orders.txt", /pod\/orders condition met/],
  ["kill -9", /web scaled/, /successfully rolled out/, /^m\d +leader /m],
  ["drill run", /leader-kill: passed/, /^longest write gap +(\d+|…) ms/m, /^lost writes +0/m],
  ["delete namespace", /namespace "shop" deleted/, /No resources found in shop/],
  ["sleep 2", / deleted /, /before the deletion began is --to-revision \d+\.\n$/],
  [
    "snapshot restore",
    /orders created; bound to volume/,
    /configmap\S*[ /]+prices/i,
    /deployment\S*[ /]+web/i,
    /service\S*[ /]+web/i,
  ],
  ["tea costs", /^web +3\/3 /m, /^tea costs 4$/m, /^2 teas for Ada$/m],
  ["triarch down", /^✓ Deleting data/m],
];

/** An empty directory, and an environment with `triarch` and `kubectl` on the PATH. */
async function newUser(t: Test): Promise<{ cwd: string; env: Record<string, string> }> {
  const folder = await mkdtemp(join(tmpdir(), "triarch-tutorial-"));
  const [cwd, bin] = [join(folder, "work"), join(folder, "bin")];
  const dataDir = join(cwd, ".triarch");
  await Promise.all([mkdir(cwd), mkdir(bin), registerCluster(top, { dataDir, folder })]);
  await symlink(process.env["TRIARCH_INSTALLED"] ?? triarchProgram(top), join(bin, "triarch"));
  const kubectl = await findKubectl(top);
  if (kubectl?.includes("/")) await symlink(kubectl, join(bin, "kubectl"));
  const env = {
    PATH: [bin, process.env["PATH"]].join(delimiter),
    KUBECACHEDIR: join(folder, "cache"),
    TRIARCH_DATA_DIR: "",
    TRIARCH_RUNTIME: process.env["TRIARCH_RUNTIME"] ?? "hollow",
    TRIARCH_BASE_PORT: "26000",
  };
  t.teardown(async () => {
    await runProgram(join(bin, "triarch"), ["down", "--delete-data", "--delete-volumes"], {
      cwd,
      env,
      timeoutMs: downTimeoutMs,
    });
    await rm(folder, { recursive: true, force: true });
    await forgetCluster(top, dataDir);
  });
  return { cwd, env };
}

/** The leader in the output of `triarch status`. */
function leaderIn(output = ""): { readonly name: string | undefined; readonly term: number } {
  const [, name, term] = /^(m\d) +leader +(\d+)/m.exec(output) ?? [];
  return { name, term: Number(term) };
}

t.setTimeout(timeout);
t.test("the tutorial works as written", { timeout, skip: await needsKubectl() }, async (t) => {
  const blocks = shellBlocks(await readFile(join(top, "docs/tutorial.md"), "utf8"));
  t.equal(blocks.length, promises.length, "every block has its promised results");
  const user = await newUser(t);
  const { exitCode, outputs } = await runBlocks(blocks, { ...user, timeoutMs: tutorialTimeoutMs });
  for (const [i, output] of outputs.entries()) t.comment("%s", `${blocks[i]?.commands}=>\n${output}`);
  if (!t.equal(exitCode, 0, "every command succeeds", { lastOutput: outputs.at(-1) })) return;

  for (const [i, [command, ...results]] of promises.entries()) {
    t.match(blocks[i]?.commands, command, `block ${i + 1} runs ${command}`);
    const sample = blocks[i]?.sample;
    for (const result of results) {
      t.match(outputs[i], result, `${command} prints ${result.source}`);
      if (sample !== undefined) t.match(sample, result, "and so does the page");
    }
  }
  const outputOf = (command: string) => outputs[blocks.findIndex(({ commands }) => commands.includes(command))];
  const [before, after] = [leaderIn(outputOf("export KUBECONFIG")), leaderIn(outputOf("kill -9"))];
  t.ok(after.term > before.term, `${after.name} leads in a later term than ${before.name}`);
  t.same(await readdir(user.cwd), [], "nothing is left in the directory");
});
