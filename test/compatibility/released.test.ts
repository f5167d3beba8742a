// What each release accepted and printed is still there, and what its local cluster stored still opens.
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Command } from "commander";
import t from "tap";
import { assertDefined } from "@triarch/base";
import { salvageMember } from "@triarch/etcd-server";
import { runCommand } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { buildProgram } from "../../apps/triarch/src/cli/program.ts";
import { triarchProgram } from "../../tools/test/test-clusters.ts";
import { TestCluster, top } from "../support/cluster.ts";
import { needsKubectl } from "../support/requirements.ts";
import first from "./fixtures/0.1.0/surface.json" with { type: "json" };
import second from "./fixtures/0.2.0/surface.json" with { type: "json" };
import third from "./fixtures/0.3.0/surface.json" with { type: "json" };
import fourth from "./fixtures/0.4.0/surface.json" with { type: "json" };
import fifth from "./fixtures/0.5.0/surface.json" with { type: "json" };
import sixth from "./fixtures/0.6.0/surface.json" with { type: "json" };
import {
  disruptiveJsonFields,
  fixtureBasePort,
  fixtureKey,
  flagsOf,
  jsonFields,
  missingFrom,
  type Run,
  type Surface,
} from "./surface.ts";

/** Each has only the flags that it added to the earlier ones. */
const releases = Object.entries({
  "0.1.0": first,
  "0.2.0": second,
  "0.3.0": third,
  "0.4.0": fourth,
  "0.5.0": fifth,
  "0.6.0": sixth,
});
const node: Run = (args) => runCommand(process.execPath, args, { timeoutMs: 180_000, platform: systemPlatform });
const triarch: Run = (args) => node([triarchProgram(top), ...args]);
t.setTimeout(600_000);

/** What `triarch COMMAND --help` prints, without the cost of a process. Empty if there is no such command. */
function helpOf(command: string): string {
  let found: Command | undefined = buildProgram({ platform: systemPlatform });
  for (const word of command.split(" ")) found = found?.commands.find((child) => child.name() === word);
  return found?.helpInformation() ?? "";
}

t.test("every command and program keeps its flags", async (t) => {
  const commands: Surface = {};
  for (const command of new Set(releases.flatMap(([, released]) => Object.keys(released.commands)))) {
    const help = command === "" ? await triarch(["--help"]) : helpOf(command);
    t.match(help, `Usage: triarch ${command}`);
    commands[command] = flagsOf(help);
  }
  const programs: Surface = {};
  for (const name of new Set(releases.flatMap(([, released]) => Object.keys(released.programs)))) {
    programs[name] = flagsOf(await node([join(top, "dist", `${name}.js`), "--help"]));
  }
  for (const [version, released] of releases) {
    t.strictSame(missingFrom(released.commands, commands), [], `commands of ${version}`);
    t.strictSame(missingFrom(released.programs, programs), [], `programs of ${version}`);
  }
});

/** The stored bytes of the fixture's ConfigMap, from a stopped cluster. */
async function keptRow(cluster: TestCluster): Promise<string> {
  const rows: string[] = [];
  const visit = ({ value }: { value: Uint8Array }) => void rows.push(Buffer.from(value).toString("latin1"));
  const inspect = { prefixes: ["/registry/configmaps/default/kept"], visit };
  await salvageMember(
    { dataDir: join(cluster.dataDir, "m1"), scratchDir: cluster.file("scratch"), inspect },
    { platform: systemPlatform },
  );
  return assertDefined(rows[0], "the ConfigMap is stored");
}

const skip = await needsKubectl();
/** From the first cluster, since they are the same on any. */
let disruptiveFields: Surface | undefined;
for (const [version, released] of releases) {
  t.test(`data of ${version} opens, and JSON output keeps its fields`, { skip, timeout: 200_000 }, async (t) => {
    const cluster = await TestCluster.create({ runtime: "hollow", basePort: fixtureBasePort });
    t.teardown(() => cluster.destroy());
    const archive = join(import.meta.dirname, "fixtures", version, "stored.tar.gz");
    await runCommand("tar", ["-xzf", archive, "-C", cluster.folder], { platform: systemPlatform });
    await cluster.up();
    t.strictSame(await cluster.get("configmap", "kept"), released.configMap, "cluster.json, WAL and LevelDB");
    const fields = await jsonFields(triarch, cluster.dataDir, cluster.file("snapshot.db"));
    disruptiveFields ??= await disruptiveJsonFields(triarch, cluster.dataDir);
    t.strictSame(missingFrom(released.json, { ...fields, ...disruptiveFields }), []);

    await cluster.mustTriarch(["down"]);
    const served = await keptRow(cluster);
    await writeFile(cluster.file("key"), fixtureKey, { mode: 0o600 });
    for (const source of [
      [cluster.file("snapshot.db")],
      [cluster.file(released.sealed), "--key-file", cluster.file("key")],
    ]) {
      await rm(cluster.dataDir, { recursive: true });
      const shape = ["--masters=1", "--workers=0", "--runtime=hollow", `--base-port=${fixtureBasePort}`];
      await cluster.mustTriarch(["snapshot", "restore", ...source, ...shape]);
      t.equal(await keptRow(cluster), served, `${source.join(" ")} restores the row that was served`);
    }
    // Every restore builds a store of today's format, so the oldest objects stand for all.
    if (released !== first) return;
    await cluster.up(["--no-example"]);
    t.strictSame(await cluster.get("configmap", "kept"), released.configMap, "the restored cluster starts");
  });
}
