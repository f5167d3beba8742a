import { deployDatabases } from "../workload/databases.ts";
import { scheduleDrill } from "../workload/drill.ts";
import { deployMesh } from "../workload/mesh.ts";
import { deployQueue } from "../workload/queue.ts";
import { deployShop } from "../workload/shop.ts";
import { deployStorefront, loadBalancerPool } from "../workload/storefront.ts";
import { deployWriters } from "../workload/volume-writers.ts";
import { ledgerNamespace } from "../workload/write-log.ts";
import { scheduleCommand } from "./backups.ts";
import { poolsPath, poolWith } from "./cloud.ts";
import { patienceSeconds } from "./host.ts";
import type { Site } from "./site.ts";

/** Builds the topology. */
export async function setUp(site: Site): Promise<void> {
  const { world, topology, model } = site;
  const first = await site.newHost("s", "server");
  site.hosts.add(first);
  // The longest accidents outlast `--server-replace-after`.
  await first.start(
    "--cluster-init",
    site.hasVirtualIp ? `--virtual-ip=${world.virtualIp}` : `--bind-address=${first.machine.address}`,
    "--server-replace-after=30s",
    `--load-balancer-pool=${loadBalancerPool}`,
    ...(site.topology.failover ? ["--node-failover=10s"] : []),
    ...site.serverFlags,
  );
  model.clusterId = (await first.status()).clusterId;
  await Promise.all([site.join("server"), site.join("server"), site.join("agent")]);
  if (topology.standby) await site.join("server", "--standby");

  await site.time.until(patienceSeconds, async () => {
    await first.ensure(poolsPath, poolWith("web", { size: model.poolSize }, site.hasContainers));
    await scheduleDrill(site);
    await first.ensure("/api/v1/namespaces", { metadata: { name: ledgerNamespace } });
    await deployShop(site);
    await deployStorefront(site);
    if (site.hasContainers) await deployMesh(site);
    if (site.hasQueue) await deployQueue(site);
    await deployWriters(site);
    await deployDatabases(site);
  });
  if (topology.backups === "default") return;
  model.policy = { ...model.policy, to: topology.backups };
  await first.triarch(...(await scheduleCommand(site, first, model.policy)));
}
