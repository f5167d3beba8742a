import { BackupChecker } from "./checks/backups.ts";
import {
  checkAddresses,
  checkOwnAddresses,
  checkPool,
  checkServers,
  checkSettings,
  checkWrites,
} from "./checks/cluster.ts";
import { DataChecker } from "./checks/data.ts";
import { WriterChecker } from "./checks/one-writer.ts";
import { checkRetiredKeys } from "./checks/retired-keys.ts";
import { checkRevocations, serverPorts } from "./checks/revocations.ts";
import { runRound } from "./round.ts";
import type { Scenario } from "./scenario.ts";
import { runScript } from "./script/run-script.ts";
import { Cloud } from "./site/cloud.ts";
import { converge } from "./site/operator.ts";
import { setUp } from "./site/set-up.ts";
import { Site } from "./site/site.ts";
import type { Status } from "./site/status.ts";
import { bringBack } from "./steps/membership.ts";
import { together } from "./together.ts";
import { demand } from "./violation.ts";
import { awaitStandbys } from "./workload/databases.ts";
import { checkDrill } from "./workload/drill.ts";
import { checkMesh } from "./workload/mesh.ts";
import { checkQueue } from "./workload/queue.ts";
import { checkShop } from "./workload/shop.ts";
import { checkStorefront } from "./workload/storefront.ts";
import { awaitWriters } from "./workload/volume-writers.ts";
import { Watcher } from "./workload/watcher.ts";
import { Writer } from "./workload/writer.ts";
import type { Port, World } from "./world.ts";

/**
 * The caller destroys the world afterwards; after a failure, steps may still be running in it.
 * @throws Violation, or any other error if the cluster could not be set up or an accident could not be caused
 */
export async function runScenario(
  world: World,
  scenario: Scenario,
  trace: (seconds: number, line: string) => void,
): Promise<void> {
  const { topology, rounds } = scenario;
  const site = new Site(world, scenario, trace);
  if (scenario.script !== undefined) return runScript(site, scenario.script);
  const cloud = new Cloud(site);
  await setUp(site);
  const writer = new Writer(site);
  const watcher = new Watcher(site);
  const backups = new BackupChecker(site);
  const writers = new WriterChecker(site, cloud);
  const data = new DataChecker(site);
  const ports: readonly Port[] = topology.workers ? [...serverPorts, "kubelet"] : serverPorts;

  const check = async (status: Status): Promise<void> => {
    writer.checkReads();
    const names = await checkWrites(site);
    const running = together([
      checkServers(site),
      checkAddresses(site),
      checkOwnAddresses(site),
      checkSettings(site),
      checkShop(site),
      checkStorefront(site),
      ...(site.hasQueue ? [checkQueue(site)] : []),
      ...(site.hasContainers ? [checkMesh(site)] : []),
      ...(site.databases.size > 0 ? [awaitStandbys(site)] : []),
      checkPool(site, cloud),
      checkDrill(site),
      ...site.servers.map((server) => checkRevocations(site, server, ports)),
      checkRevocations(site, site.agent, ["kubelet"]),
    ]);
    await together([watcher.check(names), running.then(() => backups.check(status))]);
    await checkRetiredKeys(site);
    demand(
      cloud.foreignCalls.length === 0,
      "a copy is inert",
      `it called the provider: ${cloud.foreignCalls.join(", ")}`,
    );
    site.model.checkpoints.push({ names, atMs: world.clock.nowMs(), poolSize: site.model.poolSize });
    site.say(`the promises hold, after ${writer.acknowledged} acknowledged writes`);
  };

  try {
    writer.start();
    const status = await converge(site);
    await writer.stop();
    await awaitWriters(site, cloud);
    await (topology.version === "released" ? checkPool(site, cloud) : check(status));
    for (const [index, steps] of rounds.entries()) {
      const before = await converge(site, 0);
      site.say(`=== round ${index + 1} of ${rounds.length}`);
      const round = (): Promise<Status> =>
        writers.during(steps, () => runRound({ site, cloud, writer }, steps, before));
      await check(await data.during(round));
    }
    if (site.removed.size === 0) return;
    site.say("=== the removed servers return");
    bringBack(site);
    await check(await converge(site));
  } finally {
    await Promise.all([writer.stop(), watcher.stop()]);
  }
}
