// triarch's own commands on the clusters of the wide benchmark. They have no peer, so the namespace restore runs beside
// kubectl's creation of the same objects.
import { mkdtempDisposable, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readKubeconfig } from "@triarch/client";
import { runCommand, tryCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { ensureClientPrograms, findKubectl } from "../../test/client-programs.ts";
import { triarchProgram } from "../../test/test-clusters.ts";
import { progress, short, table } from "../figures.ts";
import { freeBasePort, startServers, thisCheckout } from "../servers.ts";
import { ApiClient } from "./api-client.ts";
import * as objects from "./objects.ts";
import { scales, type Scale } from "./operation.ts";
import { createMany, createNamespace, pathOf, populate } from "./population.ts";

const timeoutMs = 600_000;
const lost = "lost";
const readers = [
  "status",
  "forecast",
  "volume list",
  "snapshot save saved",
  "snapshot status saved",
  "snapshot check saved",
  "snapshot get saved pods --namespace shop",
  "snapshot diff saved",
];

export async function benchCommands(): Promise<string> {
  for (const line of await ensureClientPrograms(thisCheckout, { long: false })) progress(line);
  const columns: ReadonlyMap<string, number>[] = [];
  for (const scale of scales) columns.push(await timeCommands(scale));
  const rows = [...(columns[0]?.keys() ?? [])].map((name) => [
    name,
    ...columns.map((all) => short(all.get(name) ?? NaN)),
  ]);
  return table(["seconds", ...scales.map((scale) => `×${scale}`)], rows);
}

async function timeCommands(scale: Scale): Promise<ReadonlyMap<string, number>> {
  await using resources = new AsyncDisposableStack();
  const folder = resources.use(await mkdtempDisposable(join(tmpdir(), "triarch-bench-"))).path;
  const grace = ["--controller-manager-arg", "node-monitor-grace-period=1h"];
  const cluster = await startServers(await freeBasePort([24_100, 24_400]), grace);
  resources.defer(() => cluster.close());
  const access = await readKubeconfig(cluster.kubeconfig, () => undefined, { platform });
  const api = resources.use(new ApiClient(cluster.apiUrls[0] ?? "", access));
  await populate(api, scale);
  await fillLostNamespace(api, scale);

  const env = { TRIARCH_DATA_DIR: cluster.dataDir, KUBECONFIG: cluster.kubeconfig, HOME: folder };
  const options = { env, cwd: folder, timeoutMs, platform };
  const program = (await findKubectl(thisCheckout)) ?? "kubectl";
  const kubectl = (command: string): Promise<string> => runCommand(program, command.split(" "), options);
  const triarch = async (command: string): Promise<void> => {
    const args = [triarchProgram(thisCheckout), ...command.split(" ")];
    const { exitCode, stdout, stderr } = await tryCommand(process.execPath, args, options);
    // These two report a finding with their exit code.
    const hasFinding = exitCode === 1 && stdout !== "" && /^forecast|diff/.test(command);
    if (exitCode !== 0 && !hasFinding) throw new Error(`triarch ${command}: ${stdout.slice(-500)}${stderr}`);
  };
  const seconds = new Map<string, number>();
  const time = async (name: string, run: () => Promise<unknown>): Promise<void> => {
    const startedMs = performance.now();
    await run();
    seconds.set(name, (performance.now() - startedMs) / 1_000);
    progress(`${name} ×${scale}: ${short(seconds.get(name) ?? NaN)} s`);
  };

  for (const command of readers) await time(command, () => triarch(command));
  await writeFile(
    join(folder, "lost.json"),
    await kubectl(`-n ${lost} get ${Object.keys(lostKinds).join()} -l lost -o json`),
  );
  await kubectl(`delete namespace ${lost}`);
  for (const flags of [" --dry-run", ""]) {
    const command = `snapshot restore saved --namespace ${lost}${flags}`;
    await time(command, () => triarch(command));
  }
  await kubectl(`delete namespace ${lost}`);
  await createNamespace(api, lost);
  await time("kubectl create of the same objects", () => kubectl("create -f lost.json"));
  return seconds;
}

/** Each with its number in the small cluster. */
const lostKinds: Readonly<Record<string, readonly [number, (name: string) => { readonly metadata: object }]>> = {
  configmaps: [150, (name) => objects.configMap(name, objects.settings(0, 1_000))],
  deployments: [30, (name) => objects.deployment(name)],
  services: [30, (name) => objects.service(name)],
  certificates: [50, (name) => objects.certificate(name)],
};

async function fillLostNamespace(api: ApiClient, scale: Scale): Promise<void> {
  await createNamespace(api, lost);
  for (const [resource, [count, make]] of Object.entries(lostKinds)) {
    await createMany(api, pathOf(resource, lost), count * scale, (index) => {
      const object = make(`lost-${index}`);
      return { ...object, metadata: { ...object.metadata, labels: { lost: "true" } } };
    });
  }
}
