// What 0.1.0 exported, accepted and printed is still there, and what it stored still opens.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { runCommand } from "@triarch/machine";
import { triarchProgram } from "../../tools/test/test-clusters.ts";
import { TestCluster, top } from "../support/cluster.ts";
import { needsKubectl } from "../support/requirements.ts";
import released from "./fixtures/0.1.0/surface.json" with { type: "json" };
import { fixtureBasePort, fixtureKey, flagsOf, jsonFields, packageExports, type Run, type Surface } from "./surface.ts";

const node: Run = (args) => runCommand(process.execPath, args, { timeoutMs: 180_000 });
const triarch: Run = (args) => node([triarchProgram(top), ...args]);
const missing = (before: readonly string[], now: readonly string[] = []) =>
  before.filter((name) => !now.includes(name) && !now.includes(name.replace(/^type /, "")));
const missingFrom = (before: Surface, now: Surface) =>
  Object.entries(before).flatMap(([key, names]) => missing(names, now[key]).map((name) => `${key}: ${name}`));

t.test("every package keeps its exports", async (t) => {
  t.strictSame(missingFrom(released.exports, packageExports(top)), []);
});

t.test("every command and program keeps its flags", async (t) => {
  for (const [command, flags] of Object.entries(released.commands)) {
    const help = await triarch(`${command} --help`.trim().split(" "));
    t.match(help, `Usage: triarch ${command}`);
    t.strictSame(missing(flags, flagsOf(help)), [], command);
  }
  for (const [name, flags] of Object.entries(released.programs)) {
    t.strictSame(missing(flags, flagsOf(await node([join(top, "dist", `${name}.js`), "--help"]))), [], name);
  }
});

t.test("stored data opens, and JSON output keeps its fields", { skip: await needsKubectl() }, async (t) => {
  const cluster = await TestCluster.create({ runtime: "hollow", basePort: fixtureBasePort });
  t.teardown(() => cluster.destroy());
  await runCommand("tar", ["-xzf", join(import.meta.dirname, "fixtures/0.1.0/stored.tar.gz"), "-C", cluster.folder]);
  await cluster.up();
  t.strictSame(await cluster.get("configmap", "kept"), released.configMap, "cluster.json, WAL and LevelDB");
  t.strictSame(missingFrom(released.json, await jsonFields(triarch, cluster.dataDir, cluster.file("snapshot.db"))), []);

  await writeFile(cluster.file("key"), fixtureKey, { mode: 0o600 });
  for (const source of [
    [cluster.file("snapshot.db")],
    [cluster.file(released.sealed), "--key-file", cluster.file("key")],
  ]) {
    await cluster.mustTriarch(["down", "--delete-data"]);
    const shape = ["--masters", "1", "--workers", "0", "--runtime", "hollow", "--base-port", String(fixtureBasePort)];
    await cluster.mustTriarch(["snapshot", "restore", ...source, ...shape]);
    await cluster.up(["--no-example"]);
    t.strictSame(await cluster.get("configmap", "kept"), released.configMap, source.join(" "));
  }
});
