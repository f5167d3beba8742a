// Promise 7.
import { fetchBackups } from "../site/backups.ts";
import { poolPath } from "../site/cloud.ts";
import type { Host } from "../site/host.ts";
import type { Site } from "../site/site.ts";
import type { Claim } from "../site/status.ts";
import { demand } from "../violation.ts";
import { hasScheduledDrill } from "../workload/drill.ts";

/** Brings backups to a host. @returns the source of `snapshot restore`, and its flags */
type Source = (host: Host) => Promise<string[]>;

export function latestOf(site: Site, claim: Claim): Source {
  return async (host) => [...(await fetchBackups(site, host, claim)), "--latest"];
}

/** Restores backups on a new machine, which can reach all that the original has, and lends it to `use`. */
export async function withCopy(site: Site, fetch: Source, use: (copy: Host) => Promise<void>): Promise<void> {
  // It lives for seconds, and at the slow pace would have fewer ticks in which to claim the virtual IP.
  const copy = await site.newHost("copy", "server", "real");
  try {
    const source = await fetch(copy);
    const identity = [`--name=${copy.name}`, `--advertise-address=${copy.machine.address}`];
    await copy.triarch("snapshot", "restore", ...source, "--copy", ...identity);
    await copy.start(`--providers-dir=${site.world.providersDir}`);
    await use(copy);
    await checkInert(site, copy);
  } finally {
    await copy.machine.destroy();
  }
}

async function checkInert({ world, model }: Site, copy: Host): Promise<void> {
  const promise = "a copy is inert";
  const { machine } = copy;
  const kubeconfig = await machine.read("data/kubeconfig");
  demand(!kubeconfig.includes(`//${world.virtualIp}:`), promise, "its kubeconfig names the original's virtual IP");
  demand(!(await machine.addresses()).includes(world.virtualIp), promise, "it holds the original's virtual IP");
  demand((await copy.request("GET", poolPath)).statusCode !== 200, promise, "it has the original's pool");
  demand(!(await hasScheduledDrill(copy)), promise, "it has the original's scheduled drill");
  const { clusterId, snapshots } = await copy.status();
  demand(clusterId !== model.clusterId, promise, "it has the original's cluster id");
  demand(snapshots?.schedule?.s3 === undefined, promise, "it writes to the original's bucket");
}
