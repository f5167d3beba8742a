// Records the surface and the stored data of a release. Usage: node record.ts CHECKOUT fixtures/VERSION
// CHECKOUT has the release with its packages installed. Needs kubectl. Certificates and CA keys are recorded only inside
// the bundle, and belong to a cluster that exists only while this script runs.
import { copyFileSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join, resolve } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { runCommand } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { triarchProgram } from "../../tools/test/test-clusters.ts";
import { recordDefaults } from "./record-defaults.ts";
import { recordFiles } from "./record-files.ts";
import { recordHistories } from "./record-histories.ts";
import { recordHosts } from "./record-hosts.ts";
import { recordNodeFiles } from "./record-node-files.ts";
import {
  addedTo,
  components,
  disruptiveJsonFields,
  fixtureBasePort,
  fixtureKey,
  flagsOf,
  jsonFields,
  type Run,
  type Surface,
} from "./surface.ts";

const [checkout = "", out = ""] = process.argv.slice(2).map((path) => resolve(path));
const folder = mkdtempSync(join(tmpdir(), "triarch-record-"));
const dataDir = join(folder, "data");
const node: Run = (args) => runCommand(process.execPath, args, { timeoutMs: 180_000, platform: systemPlatform });
const triarch: Run = (args) => node([triarchProgram(checkout), ...args]);
const onCluster = (line: string) => triarch([...line.split(" "), "--data-dir", dataDir]);
const kubectl = (line: string) =>
  runCommand("kubectl", ["--kubeconfig", join(dataDir, "kubeconfig"), ...line.split(" ")], {
    platform: systemPlatform,
  });

async function commandFlags(command: readonly string[]): Promise<Surface> {
  const help = await triarch([...command, "--help"]);
  const surface = { [command.join(" ")]: flagsOf(help) };
  for (const [, name = ""] of (help.split("Commands:")[1] ?? "").matchAll(/^ {2}(?!help)([\w-]+)/gm)) {
    Object.assign(surface, await commandFlags([...command, name]));
  }
  return surface;
}

async function sealedSnapshot(): Promise<string> {
  writeFileSync(join(folder, "key"), fixtureKey, { mode: 0o600 });
  await onCluster(`snapshot schedule --every 1h --key-file ${folder}/key`);
  for (let attempt = 0; attempt < 60; attempt++) {
    await delay(1_000);
    const [file] = globSync(join(dataDir, "snapshots/*.sealed"));
    if (file === undefined) continue;
    await onCluster("snapshot schedule --stop");
    copyFileSync(file, join(folder, basename(file)));
    return basename(file);
  }
  throw new Error("no scheduled snapshot was taken");
}

/** Every release's flags are checked against the same sources, so a fixture has only those that it added. */
function withoutEarlier(part: "commands" | "programs", surface: Surface): Surface {
  const isEarlier = (file: string) => dirname(file).localeCompare(out, "en", { numeric: true }) < 0;
  const files = globSync(join(dirname(out), "*/surface.json")).filter(isEarlier);
  const earlier = files.map((file) => (JSON.parse(readFileSync(file, "utf8")) as Record<typeof part, Surface>)[part]);
  return addedTo(earlier, surface);
}

mkdirSync(out, { recursive: true });
await recordFiles(checkout, out);
await recordNodeFiles(checkout, out);
await recordDefaults(checkout, out);
await recordHistories(checkout, out);
const hostJson = await recordHosts(checkout, out);
try {
  await onCluster(`up --detach --runtime hollow --workers 1 --base-port ${fixtureBasePort}`);
  await kubectl("create configmap kept --from-literal=greeting=grüße");
  const configMap: unknown = JSON.parse(await kubectl("get configmap kept -o json"));
  await onCluster(`snapshot save ${folder}/snapshot.db`);
  const sealed = await sealedSnapshot();
  await onCluster("down");
  const stored = ["snapshot.db", sealed, "data/cluster.json", "data/m1", "data/m2", "data/m3"];
  await runCommand("tar", ["-czf", join(out, "stored.tar.gz"), "--exclude=LOG*", "-C", folder, ...stored], {
    platform: systemPlatform,
  });
  await onCluster("up --detach");
  const json = {
    ...(await jsonFields(triarch, dataDir, join(folder, "snapshot.db"))),
    ...(await disruptiveJsonFields(triarch, dataDir)),
  };
  await onCluster("down");
  const programs: Surface = {};
  for (const name of components)
    programs[name] = flagsOf(await node([join(checkout, "apps", name, "src/main.ts"), "--help"]));
  const surface = {
    configMap,
    sealed,
    json,
    hostJson,
    commands: withoutEarlier("commands", await commandFlags([])),
    programs: withoutEarlier("programs", programs),
  };
  writeFileSync(join(out, "surface.json"), `${JSON.stringify(surface, undefined, 1)}\n`);
} finally {
  await onCluster("down --delete-data");
  rmSync(folder, { recursive: true });
}
