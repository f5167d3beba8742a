// Follows docs/guides/install.md, with the package that its first block builds, and then backup-and-restore.md. Then two
// servers are lost, and later all three, and the runbook brings the cluster back each time.
// The machines are the lab's, and begin with neither Docker nor iptables.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import t, { type Test } from "tap";
import { hostPackages, needsLab } from "@triarch/lab";
import { healthy } from "../hosts/servers.ts";
import { patienceMs } from "../hosts/test-host.ts";
import { runAsUser } from "../install/install-package.ts";
import { startBucket } from "../lab/bucket.ts";
import { HostLab } from "../lab/host-lab.ts";
import type { LabHost } from "../lab/lab-host.ts";
import { Receivers, receiverUrls } from "../lab/receivers.ts";
import { loadTraefik, needsTraefik } from "../lab/traefik.ts";
import { Runbook } from "../recovery/procedures.ts";
import { credentials, withoutSeaweed } from "../recovery/seaweed.ts";
import { top } from "../support/cluster.ts";
import { needs, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { GuideReader } from "./guide-reader.ts";
import { fromGuide, tokenIn } from "./install-guide.ts";

const timeout = 2_400_000;
const password = randomUUID();
const guide = new GuideReader("install.md");
const runbook = new Runbook();
const restorable = new RegExp(`${fromGuide("restorable to any second")}.* from s3://backups/prod`);
/** The lab's machines are containers, where the guide says to omit the watchdog. install/softdog.long.ts runs that flag. */
const HOST_FLAGS = "--worker --allow-faults";

/** The laptop has only what the guide says to put away. */
interface Hosts {
  readonly servers: readonly [LabHost, LabHost, LabHost];
  readonly laptop: LabHost;
}

interface Site {
  readonly lab: HostLab;
  readonly deb: string;
  /** Of the bucket. */
  readonly endpoint: string;
}

/** The machine has Traefik's image only after `loadTraefik`. */
async function prepare(site: Site, name: string, address: string): Promise<LabHost> {
  const shape = { version: "none", runtime: undefined, mirrored: [...hostPackages, "docker.io"] } as const;
  const server = await site.lab.addHost(name, address, shape);
  await server.upload(site.deb);
  await guide.follow(server, "apt-get install", { input: "y\n" });
  return server;
}

/** Replacements have other names, and the addresses of the lost servers. */
function addServers(site: Site, prefix: string): Promise<Hosts["servers"]> {
  const add = (index: number): Promise<LabHost> => prepare(site, `${prefix}${index}`, `192.0.2.1${index}`);
  return Promise.all([add(1), add(2), add(3)]);
}

async function storeCredentials(servers: readonly LabHost[]): Promise<void> {
  const values = { ACCESS_KEY: credentials.accessKeyId, SECRET_KEY: credentials.secretAccessKey };
  for (const server of servers) await guide.follow(server, "ACCESS_KEY=", { values });
}

function kubectl({ laptop }: Hosts, command: string): Promise<string> {
  return laptop.kubectl("--kubeconfig", "admin.kubeconfig", ...command.split(" "));
}

async function buildPackage(): Promise<string> {
  const output = await runAsUser(top, "bash", "-euc", guide.take("npm run package").commands);
  const [deb] = /^\S+\/release\/triarch_\S+_amd64\.deb$/m.exec(output) ?? [];
  assert.ok(deb !== undefined, output);
  return deb;
}

async function followGuide(t: Test, site: Site, { servers, laptop }: Hosts): Promise<void> {
  const [s1, ...others] = servers;
  for (const server of servers) {
    const checks = await guide.follow(server, "triarch doctor", { section: "Prepare each machine" });
    t.match(checks, new RegExp(`^name and address +ok +${server.name}, `, "m"));
    await guide.follow(server, "HOST_FLAGS=", { values: { HOST_FLAGS } });
  }
  await guide.follow(s1, "--cluster-init");
  const TOKEN = tokenIn(await guide.follow(s1, "token create"));
  await Promise.all(others.map((server) => guide.follow(server, "--join", { values: { TOKEN } })));
  await guide.follow(s1, "doctor --cluster");
  t.match(
    await guide.follow(s1, "create deployment"),
    /successfully rolled out\n(?:curl: .*\n)*hello-\S+$/,
    "a pod responds",
  );
  await guide.follow(s1, "triarch kubeconfig");

  await storeCredentials(servers);
  await guide.follow(s1, "recovery-key export");
  await guide.follow(s1, "snapshot schedule", { values: { ENDPOINT: site.endpoint } });
  await until("backups in the bucket", patienceMs, async () => {
    const status = await guide.follow(s1, "triarch status", { section: "Send the backups off site" });
    return restorable.exec(status)?.[0];
  });
  t.match(await guide.follow(s1, "drill run"), /^point-in-time-restore: passed$[^]*^machine-loss: passed$/m);

  for (const name of ["recovery.key", "admin.kubeconfig", "/etc/triarch"]) await s1.copyTo(name, laptop);
  await guide.follow(s1, "rm recovery.key");
  const status = await guide.follow(s1, "triarch status", { section: "Put the key away" });
  t.match(status, fromGuide("tolerates 1 more server failure"));
  t.match(status, restorable);
  t.notMatch(status, /^(!|warning:)/m, "there is no problem and no warning");
  await loadTraefik(site.lab, servers);
  await guide.follow(s1, "ingress=traefik");
  t.match(await guide.follow(s1, "create ingress"), /hello-\S+$/, "a pod responds on HTTPS");
  const receivers = await Receivers.withMailServer(site.lab.lab);
  await guide.follow(s1, "notify test", { values: { NOTIFY: receiverUrls.MAIL } });
  t.equal((await receivers.mails("direct")).length, 3, "a message of each server has arrived");
  t.same(guide.unfollowed, [], "every block has been executed");
}

async function followBackupGuide(t: Test, site: Site, hosts: Hosts): Promise<void> {
  const reader = new GuideReader("backup-and-restore.md");
  const [s1] = hosts.servers;
  await hosts.laptop.copyTo("recovery.key", s1);
  await reader.follow(s1, "BACKUPS=", { values: { AWS_ENDPOINT_URL: site.endpoint } });
  await kubectl(hosts, "create namespace shop");
  await kubectl(hosts, "-n shop create configmap prices --from-literal=tea=3");
  await inBucket(site, hosts, "configmap prices -n shop");
  const TIME = new Date().toISOString();
  await kubectl(hosts, "-n shop delete configmap prices");
  await kubectl(hosts, "-n shop create configmap later");
  await inBucket(site, hosts, "configmap later -n shop");

  await reader.follow(s1, "triarch snapshot schedule\n");
  await reader.follow(s1, "snapshot list");
  await reader.follow(s1, "snapshot history");
  await reader.follow(s1, "snapshot get", { values: { TIME } });
  await reader.follow(s1, "snapshot diff");
  await reader.follow(s1, "--namespace", { section: "Restore", values: { TIME } });
  t.equal(await kubectl(hosts, "-n shop get configmap prices -o jsonpath={.data.tea}"), "3", "the object is back");
  for (const part of ["drill run", "--keep-daily", "save backup.db", "--bundle"]) await reader.follow(s1, part);
  t.same(reader.unfollowed, [], "every block has been executed");
}

/** @param object as kubectl names it */
async function inBucket({ endpoint }: Site, { laptop }: Hosts, object: string): Promise<void> {
  const bucket = `--s3-endpoint ${endpoint} --s3-credentials-file /etc/triarch/s3 --key-file recovery.key`;
  const [, name] = object.split(" ");
  await until(`${object} in the bucket`, patienceMs, () =>
    laptop.run(`triarch snapshot get s3://backups/prod ${object} --latest ${bucket} | grep ${name}`),
  );
}

async function checkResult(t: Test, { servers, laptop }: Hosts): Promise<void> {
  const [first] = servers;
  await until("backups in the bucket", patienceMs, async () => restorable.exec(await runbook.checkResult(first))?.[0]);
  const { members, nodes } = await healthy(first, 3);
  const names = servers.map(({ name }) => name);
  t.same(members.map(({ name }) => name).sort(), names, "the new servers vote");
  t.same(nodes.map(({ name }) => name).sort(), names, "and are the only nodes");
  const address = await kubectl({ servers, laptop }, "get service hello -o jsonpath={.spec.clusterIP}");
  const response = await until("the workload", patienceMs, () => first.run(`curl -fsS -m 2 http://${address}/`));
  t.match(response, /^hello-/, "the workload is served again");
  const page = "curl -fsSk -m 2 --resolve hello.example.com:443:192.0.2.10 https://hello.example.com/";
  t.match(await until("the site", patienceMs, () => laptop.run(page)), /^hello-/, "and so is the site");
}

async function recoverQuorum(t: Test, site: Site, hosts: Hosts): Promise<void> {
  const [s1, ...others] = hosts.servers;
  await until("the lost quorum", patienceMs, async () => {
    const { stdout } = await s1.try("status");
    return (
      stdout.includes(fromGuide("! quorum is lost: 1 of 3 voting members are reachable and 2 must be")) || undefined
    );
  });
  await runbook.recoverQuorum(s1);
  await runbook.deleteNodes(s1, ["s2", "s3"]);
  await loadTraefik(site.lab, others);
  await storeCredentials(others);
  await runbook.joinServers(s1, others, HOST_FLAGS);
  await checkResult(t, hosts);
}

/** The last writes are in no snapshot. */
async function loseAllServers(t: Test, site: Site, hosts: Hosts): Promise<void> {
  await kubectl(hosts, `create secret generic db --from-literal=password=${password}`);
  await kubectl(hosts, "create configmap last");
  await inBucket(site, hosts, "configmap last");
  await Promise.all(hosts.servers.map((server) => server.machine.cutPower()));
  await t.rejects(kubectl(hosts, "get nodes --request-timeout=1s"), "the API is gone");
}

async function rebuild(t: Test, site: Site, hosts: Hosts): Promise<void> {
  await loadTraefik(site.lab, hosts.servers);
  const [first, ...others] = hosts.servers;
  await storeCredentials(hosts.servers);
  await hosts.laptop.copyTo("recovery.key", first);
  await runbook.rebuild(first, { HOST_FLAGS, AWS_ENDPOINT_URL: site.endpoint });
  t.equal(atob(await kubectl(hosts, "get secret db -o jsonpath={.data.password}")), password, "the Secret is back");
  t.equal(await kubectl(hosts, "get configmap last -o name"), "configmap/last", "and so is the last write");

  await runbook.deleteNodes(first, ["s1", "s4", "s5"]);
  await runbook.joinServers(first, others, HOST_FLAGS);
  await checkResult(t, hosts);
  await runbook.steps(first, "Rebuild from backups", ["drill run"]);
  t.match(await first.run("triarch drill run leader-kill --yes"), /^leader-kill: passed$/m);
}

async function remove(t: Test, [first, , server]: Hosts["servers"]): Promise<void> {
  const reader = new GuideReader("hosts.md");
  await reader.follow(first, "NAME=", { values: { NAME: server.name } });
  await reader.follow(first, "kubectl drain");
  await reader.follow(first, "member remove");
  await reader.follow(server, "service uninstall");
  await reader.follow(server, "apt-get purge", { input: "y\n" });
  t.equal(
    await server.run("docker ps -aq; find /etc /usr/bin /usr/lib /var/lib -maxdepth 3 -name 'triarch*'"),
    "/etc/triarch",
    "only the reader's credentials stay",
  );
}

t.setTimeout(timeout);
t.test(
  "from a clone to three servers, and back from the loss of two and of all three",
  { timeout, skip: withoutSeaweed || (await needs(needsLab(), needsKubectl(), needsTraefik())) },
  async (t) => {
    const lab = await HostLab.of(t);
    const step = async (name: string, body: (t: Test) => Promise<void>): Promise<void> => {
      if (t.passing()) await t.test(name, { timeout }, body);
    };
    const site = { lab, deb: await buildPackage(), endpoint: await startBucket(lab.lab) };
    const laptop = await lab.addHost("laptop", "192.0.2.50");
    const original = { laptop, servers: await addServers(site, "s") };
    await step("follow the install guide", (t) => followGuide(t, site, original));
    await step("follow the backup guide", (t) => followBackupGuide(t, site, original));
    if (!t.passing()) return;
    const [s1, ...lost] = original.servers;
    await Promise.all(lost.map((server) => server.machine.cutPower()));
    const added = await Promise.all([prepare(site, "s4", "192.0.2.12"), prepare(site, "s5", "192.0.2.13")]);
    const recovered: Hosts = { laptop, servers: [s1, ...added] };
    await step("recover the quorum", (t) => recoverQuorum(t, site, recovered));
    await step("lose all servers", (t) => loseAllServers(t, site, recovered));
    if (!t.passing()) return;
    const servers = await addServers(site, "new");
    await step("rebuild from backups", (t) => rebuild(t, site, { laptop, servers }));
    await step("remove a host", (t) => remove(t, servers));
  },
);
