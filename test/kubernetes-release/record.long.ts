// The committed generated files are exactly what their release's own programs yield. The first run builds kube-apiserver.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { kubernetesVersion } from "@triarch/apimachinery";
import { hasCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { runProgram } from "../support/command.ts";

const top = join(import.meta.dirname, "../..");
const timeout = 80 * 60_000;
const skip = (await hasCommand("go", { platform })) ? false : "go is not on PATH";

t.setTimeout(timeout);
t.test("recording the served release reproduces the committed files", { timeout, skip }, async (t) => {
  const out = t.testdir();
  const args = [join(top, "tools/kubernetes/main.ts"), "record", kubernetesVersion.gitVersion.slice(1), "--out", out];
  const { exitCode, stdout, stderr } = await runProgram(process.execPath, args, { timeoutMs: timeout });
  t.equal(exitCode, 0, "the command succeeds", { stderr });
  const paths: readonly string[] = stdout.match(/\S+$/gm) ?? [];
  t.ok(paths.includes("libs/kube/api/src/generated/definitions.json"));
  for (const path of paths)
    t.ok(readFileSync(join(out, path)).equals(readFileSync(join(top, path))), `${path} is unchanged`);
  t.notMatch(readFileSync(join(out, "facts.json"), "utf8"), /"description":"/, "the facts hold no prose");
});
