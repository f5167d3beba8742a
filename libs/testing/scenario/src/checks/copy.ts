// Promise 7.
import { fetchBackups } from "../site/backups.ts";
import { poolPath } from "../site/cloud.ts";
import type { Host } from "../site/host.ts";
import type { Site } from "../site/site.ts";
import type { Claim } from "../site/status.ts";
import { demand, expect } from "../violation.ts";
import type { Port } from "../world.ts";
import { hasScheduledDrill } from "../workload/drill.ts";

const promise = "a copy is inert";
const issuedPorts: readonly Port[] = ["api", "etcd", "peers", "supervisor"];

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

async function checkInert(site: Site, copy: Host): Promise<void> {
  const { world, model } = site;
  const { machine } = copy;
  const kubeconfig = await machine.read("data/kubeconfig");
  demand(!kubeconfig.includes(`//${world.virtualIp}:`), promise, "its kubeconfig names the original's virtual IP");
  demand(!(await machine.addresses()).includes(world.virtualIp), promise, "it holds the original's virtual IP");
  demand((await copy.request("GET", poolPath)).statusCode !== 200, promise, "it has the original's pool");
  demand(!(await hasScheduledDrill(copy)), promise, "it has the original's scheduled drill");
  const { clusterId, snapshots } = await copy.status();
  demand(clusterId !== model.clusterId, promise, "it has the original's cluster id");
  demand(snapshots?.schedule?.s3 === undefined, promise, "it writes to the original's bucket");
  // The last release keeps the CAs, and holds only the namespaces of another distribution.
  if (model.version === "released") return;
  await checkHeld(copy);
  await checkCredentials(site, copy);
}

interface Listed {
  readonly metadata: { readonly name: string; readonly labels?: Readonly<Record<string, string>> };
  readonly spec?: { readonly nodeName?: string };
  readonly status?: { readonly phase?: string };
}

async function checkHeld(copy: Host): Promise<void> {
  const list = async (resource: string) => (await copy.api<{ items: Listed[] }>("GET", `/api/v1/${resource}`)).items;
  for (const { metadata } of await list("namespaces"))
    demand(metadata.labels?.["triarch.dev/held"] !== undefined, promise, `its namespace ${metadata.name} is not held`);
  for (const { metadata, spec, status } of await list("pods")) {
    const hasFinished = status?.phase === "Succeeded" || status?.phase === "Failed";
    demand(spec?.nodeName === undefined || hasFinished, promise, `its pod ${metadata.name} has a node`);
  }
}

/** A server that an accident has made unreachable accepts nothing, so it is passed over. */
async function checkCredentials({ world, servers }: Site, copy: Host): Promise<void> {
  const account = "/api/v1/namespaces/default/serviceaccounts/default";
  await copy.ensure("/api/v1/namespaces/default/serviceaccounts", { metadata: { name: "default" } });
  const { token } = (await copy.api<{ status: { token: string } }>("POST", `${account}/token`, { spec: {} })).status;
  const names = ["admin", "etcd-client", `${copy.name}-peer`];
  const issued = { certificates: await Promise.all(names.map((name) => copy.certificate(name))), token };
  const own = await world.portsServing(copy.machine.address, issued, issuedPorts);
  expect(own.length === issuedPorts.length, `the copy accepts its own credentials only on: ${own.join(", ")}`);
  for (const server of servers) {
    const serving = await world.portsServing(server.machine.address, issued, issuedPorts).catch(() => undefined);
    if (serving === undefined) continue;
    return demand(serving.length === 0, promise, `${server.name} accepts its credentials on: ${serving.join(", ")}`);
  }
}
