// Executes every block of docs/guides/install.md in order, with the package that its first block builds. Then all three
// servers are lost, and the runbook rebuilds the cluster from the bucket and the recovery key.
// install-systemd.long.ts covers what network namespaces lack: apt-get, systemd and firewalls.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { cp, rm } from "node:fs/promises";
import { join } from "node:path";
import t, { type Test } from "tap";
import { healthy } from "../hosts/servers.ts";
import { patienceMs, type TestHost } from "../hosts/test-host.ts";
import { runAsUser } from "../install/install-package.ts";
import { Runbook } from "../recovery/procedures.ts";
import { withoutSeaweed } from "../recovery/seaweed.ts";
import { top } from "../support/cluster.ts";
import { needs, needsContainers, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { blockWith, fromGuide, installBlocks } from "./install-guide.ts";
import { InstallSite } from "./install-site.ts";

const timeout = 1_800_000;
const password = randomUUID();
const remainingBlocks = [...installBlocks];
const restorable = new RegExp(`${fromGuide("restorable to any second")}.* from s3://backups/prod`);
const tokenIn = (output: string): string => /triarch1:\S+/.exec(output)?.[0] ?? "";

/** The guide's next block, which must contain `part`. */
function nextBlock(part: string): string {
  const block = remainingBlocks.shift() ?? "";
  assert.ok(block.includes(part), `the next block has "${part}":\n${block}`);
  return block;
}

/** The laptop has only what the guide says to put away. */
interface Hosts {
  readonly servers: readonly [TestHost, TestHost, TestHost];
  readonly laptop: TestHost;
}

/** Replacements have other names, and the addresses of the lost servers. */
async function addServers(site: InstallSite, prefix: string): Promise<Hosts["servers"]> {
  const add = (index: number) => site.addHost(`${prefix}${index}`, `192.0.2.1${index}`);
  return [await add(1), await add(2), await add(3)];
}

function kubectl({ laptop }: Hosts, command: string): Promise<string> {
  return laptop.kubectl("--kubeconfig", "admin.kubeconfig", ...command.split(" "));
}

async function backupsReachBucket(server: TestHost): Promise<void> {
  await until("backups in the bucket", patienceMs, async () => restorable.exec(await server.triarch("status"))?.[0]);
}

async function buildPackage(site: InstallSite): Promise<void> {
  const output = await runAsUser(top, "bash", "-euc", nextBlock("npm run package"));
  const [deb] = /^\S+\/release\/triarch_\S+_amd64\.deb$/m.exec(output) ?? [];
  assert.ok(deb !== undefined, output);
  nextBlock("apt-get install --install-recommends ./triarch_*_amd64.deb");
  await site.unpack(deb);
}

async function followGuide(t: Test, site: InstallSite, { servers, laptop }: Hosts): Promise<void> {
  const [s1, ...others] = servers;
  const run = async (host: TestHost, block: string): Promise<string> => {
    const output = await site.run(host, block);
    t.comment("%s", `${host.name}: ${block}=>\n${output}`);
    return output;
  };
  const doctor = nextBlock("triarch doctor");
  for (const server of servers)
    t.match(await run(server, doctor), new RegExp(`^name and address +ok +${server.name}, `, "m"));

  const token = tokenIn(await run(s1, nextBlock("--cluster-init")));
  const joining = nextBlock("--join").replace("TOKEN", token);
  await Promise.all(others.map((server) => run(server, joining)));
  t.match(await run(s1, nextBlock("create deployment")), /successfully rolled out\nhello-\S+\n$/, "a pod responds");
  await run(s1, nextBlock("triarch kubeconfig"));

  const storeCredentials = nextBlock("/etc/triarch/s3");
  for (const server of servers) await run(server, storeCredentials);
  await run(s1, nextBlock("recovery-key export"));
  await backupsReachBucket(s1);
  t.match(await run(s1, nextBlock("drill run")), /^point-in-time-restore: passed$[^]*^machine-loss: passed$/m);

  for (const name of ["recovery.key", "admin.kubeconfig"]) await cp(join(s1.folder, name), join(laptop.folder, name));
  const status = await run(s1, nextBlock("triarch status"));
  t.match(status, fromGuide("tolerates 1 more server failure"));
  t.match(status, restorable);
  t.notMatch(status, /^(!|warning:)/m, "there is no problem and no warning");
  t.same(remainingBlocks, [], "every block has been executed");
}

/** The last writes are in no snapshot. */
async function loseAllServers(t: Test, site: InstallSite, hosts: Hosts): Promise<void> {
  await kubectl(hosts, `create secret generic db --from-literal=password=${password}`);
  await kubectl(hosts, "create configmap last");
  const bucket = `--s3-endpoint ${site.endpoint} --s3-credentials-file /etc/triarch/s3 --key-file recovery.key`;
  await until("the last write in the bucket", patienceMs, () =>
    site.run(hosts.laptop, `triarch snapshot get s3://backups/prod configmap last --latest ${bucket} | grep last`),
  );
  await Promise.all(hosts.servers.map((server) => site.lab.unplug(server)));
  await Promise.all(hosts.servers.map((server) => server.destroy()));
  await rm(site.file("etc"), { recursive: true });
  await t.rejects(kubectl(hosts, "get nodes --request-timeout=1s"), "the API is gone");
}

async function rebuild(t: Test, site: InstallSite, hosts: Hosts): Promise<void> {
  const runbook = new Runbook(site.shell);
  const [first, ...others] = hosts.servers;
  await site.run(first, blockWith("/etc/triarch/s3"));
  const rebuilt = await runbook.run("Rebuild from backups", first, {
    BACKUPS: "s3://backups/prod",
    KEY: join(hosts.laptop.folder, "recovery.key"),
    AWS_ENDPOINT_URL: site.endpoint,
    AWS_SHARED_CREDENTIALS_FILE: site.file("etc/s3"),
  });
  t.comment("%s", rebuilt);
  t.equal(atob(await kubectl(hosts, "get secret db -o jsonpath={.data.password}")), password, "the Secret is back");
  t.equal(await kubectl(hosts, "get configmap last -o name"), "configmap/last", "and so is the last write");

  const deleteNode = `export KUBECONFIG=/var/lib/triarch/kubeconfig; ${fromGuide("kubectl delete node NAME")}`;
  for (const name of ["s1", "s2", "s3"]) await site.run(first, deleteNode.replace("NAME", name));
  const token = tokenIn(await site.run(first, fromGuide("triarch token create --role server")));
  const joining = blockWith("server --join").replace("TOKEN", token);
  await Promise.all(others.map((server) => site.run(server, joining)));
  await site.run(first, fromGuide("triarch service install server --allow-faults"));
  const { members, nodes } = await healthy(first, 3);
  const names = hosts.servers.map(({ name }) => name);
  t.same(members.map(({ name }) => name).sort(), names, "the new servers vote");
  t.same(nodes.map(({ name }) => name).sort(), names, "and are the only nodes");
  const address = await kubectl(hosts, "get service hello -o jsonpath={.spec.clusterIP}");
  const response = await until("the workload", patienceMs, () => site.run(first, `curl -fsS -m 2 http://${address}/`));
  t.match(response, /^hello-/, "the workload is served again");
  await backupsReachBucket(first);
  t.match(await site.run(first, "triarch drill run leader-kill --yes"), /^leader-kill: passed$/m);
}

t.setTimeout(timeout);
t.test(
  "from a clone to three servers, and back from the loss of all three",
  { timeout, skip: withoutSeaweed || (await needs(needsContainers(), needsKubectl())) },
  async (t) => {
    const site = await InstallSite.create();
    t.teardown(() => site.destroy());
    const step = async (name: string, body: (t: Test) => Promise<void>): Promise<void> => {
      if (t.passing()) await t.test(name, { timeout }, body);
    };
    await Promise.all([buildPackage(site), site.startNetwork()]);
    const laptop = await site.addHost("laptop", "192.0.2.50");
    const original = { laptop, servers: await addServers(site, "s") };
    await step("follow the install guide", (t) => followGuide(t, site, original));
    await step("lose all servers", (t) => loseAllServers(t, site, original));
    await step("follow the runbook", async (t) => rebuild(t, site, { laptop, servers: await addServers(site, "new") }));
  },
);
