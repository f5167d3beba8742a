// Each kind of credential, by each way of ending it, on every port: at once, after a restart and after a restore.
import assert from "node:assert/strict";
import { copyFile, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t, { type Test } from "tap";
import { openCluster } from "@triarch/cluster-api";
import { clusterPaths, readTls } from "@triarch/host-files";
import { systemPlatform as platform } from "@triarch/platform";
import { requestJson } from "@triarch/supervisor";
import { must } from "../support/cluster.ts";
import { enterOwnNetwork } from "../support/own-network.ts";
import { needs, needsEtcdctl, needsKubectl, needsNamespaces } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { portsServing, request, type Holder, type Port } from "./port-access.ts";
import { patienceMs, TestHost } from "./test-host.ts";

const options = { timeout: 520_000, skip: await needs(needsNamespaces(), needsKubectl(), needsEtcdctl()) };
// The metrics ports are not opened at a loopback address.
if (!options.skip) enterOwnNetwork([1, 2, 3, 4, 5].map((number) => `192.0.2.${number}`));
t.setTimeout(options.timeout);

const s1 = await TestHost.create({ name: "s1", address: "192.0.2.1" });
const hosts = new Map([["s1", s1]]);
t.teardown(() => Promise.all(hosts.values().map((host) => host.destroy())));
const triarch = (line: string) => s1.triarch(...line.split(" "));
const kubectl = (line: string) => s1.kubectl(...line.split(" "));
const eventually = (what: string, check: () => Promise<unknown>) =>
  until(what, patienceMs, () => check().then(() => true), 1_000);
let joinToken = "";

async function user(name: string): Promise<Holder> {
  const kubeconfig = join(s1.folder, `${name}.yaml`);
  await writeFile(kubeconfig, await triarch(`kubeconfig --user ${name} --group system:masters`));
  const { adminTls, etcdTls } = await openCluster({ dataDir: ".", kubeconfig }, { platform });
  return { certificates: [await adminTls(), etcdTls] };
}

async function account(name: string): Promise<Holder> {
  await kubectl(`create serviceaccount ${name}`);
  await kubectl(`create clusterrolebinding ${name} --clusterrole cluster-admin --serviceaccount default:${name}`);
  return { token: await kubectl(`create token ${name}`) };
}

async function certificatesOf(name: string, ...files: string[]): Promise<Holder> {
  const paths = clusterPaths(hosts.get(name)!.dataDir);
  return { certificates: await Promise.all(files.map((file) => readTls(paths, file, { platform }))) };
}

const agentCertificates = (name: string) => certificatesOf(name, `${name}-kubelet`, `${name}-proxy`);
const serverCertificates = (name: string) =>
  certificatesOf(name, "admin", "etcd-client", "kubelet-client", `${name}-kubelet`, `${name}-peer`);

async function addHost(role: "server" | "agent", name: string, ...flags: string[]) {
  const host = await TestHost.create({ name, address: `192.0.2.${hosts.size + 1}` });
  hosts.set(name, host);
  await host.start(role, "--join", s1.address, "--token", joinToken, ...host.onLoopback, ...flags);
  return { host: { name, secret: await readFile(join(host.dataDir, "pki/host.secret"), "utf8") } };
}

const agent = async (name: string) => ({ ...(await addHost("agent", name)), ...(await agentCertificates(name)) });
const server = async (name: string) => ({
  ...(await addHost("server", name, "--worker")),
  ...(await serverCertificates(name)),
});

/** `triarch member remove --endpoints` sends the same request. */
async function removeWithEtcdctl(name: string): Promise<void> {
  const script = `. data/etcd.env; etcdctl member remove "$(etcdctl member list | grep ', ${name},' | cut -d, -f1)"`;
  await eventually("the removal", async () => must("etcdctl", await s1.run("sh", "-c", script)));
  await eventually("its Node to go", async () =>
    assert.equal(await kubectl(`get node ${name} --ignore-not-found`), ""),
  );
}

async function revokeCopy(file: string): Promise<void> {
  await copyFile(file, join(s1.folder, "copy.yaml"));
  await triarch("kubeconfig revoke copy.yaml");
}

interface Row {
  readonly title: string;
  readonly obtain: () => Promise<Holder>;
  readonly before: readonly Port[];
  /** Rows with the same function share one call. */
  readonly end: () => Promise<unknown>;
  /** A ServiceAccount is an ordinary object, which a restore must bring back. */
  readonly returnsWithRestore?: true;
}

const ofUser = ["api", "etcd", "kubelet", "supervisor"] as const;
const ofAgent = ["api", "supervisor"] as const;
const ofServer = ["api", "etcd", "peers", "kubelet", "supervisor"] as const;
const ofAccount = ["api", "kubelet", "metrics"] as const;

const revocations: readonly Row[] = [
  { title: "user, revoked", obtain: () => user("eve"), before: ofUser, end: () => triarch("kubeconfig revoke eve") },
  { title: "agent, Node deleted", obtain: () => agent("a2"), before: ofAgent, end: () => kubectl("delete node a2") },
  {
    title: "server, member remove",
    obtain: () => server("s2"),
    before: ofServer,
    end: () => eventually("the removal", () => triarch("member remove s2")),
  },
  { title: "server, etcdctl", obtain: () => server("s3"), before: ofServer, end: () => removeWithEtcdctl("s3") },
  {
    title: "agent, revoked",
    obtain: () => certificatesOf("a1", "a1-proxy"),
    before: ["api"],
    end: () => revokeCopy(join(hosts.get("a1")!.dataDir, "config/a1-proxy.kubeconfig")),
  },
  {
    title: "service account, deleted",
    obtain: () => account("deleted"),
    before: ofAccount,
    end: () => kubectl("delete serviceaccount deleted"),
    returnsWithRestore: true,
  },
  {
    title: "server, revoked",
    obtain: () => certificatesOf("s1", "admin"),
    before: ["api", "kubelet", "supervisor"],
    end: () => revokeCopy(s1.kubeconfig),
  },
];

/** In the first phase, the old CA still makes an administrator. That must not be enough to obtain the new keys. */
async function rotateCas(): Promise<void> {
  await triarch("certs rotate-ca --force --stop-after trust");
  const {
    caPem: ca,
    certificatePem: cert,
    keyPem: key,
  } = await readTls(clusterPaths(s1.dataDir), "admin", { platform });
  const post = (route: string, body: object) =>
    requestJson(`https://${s1.address}:6444/v1/${route}`, { ca, cert, key, body }, { platform });
  const keyring = { formatVersion: 1, serial: 0, authorities: {}, secrets: { keys: [] } };
  await assert.rejects(
    post("keys", { member: (await s1.status()).members[0]?.id, keyring, ledger: [] }),
    /enrolled key/,
  );
  assert.match(
    await readFile(join(s1.dataDir, "logs/supervisor.log"), "utf8"),
    /sent no keys to \\"kubernetes-admin\\"/,
  );
  const newcomer = {
    name: "s9",
    role: "server",
    address: "192.0.2.99",
    secret: "s".repeat(40),
    keyringVersion: 1,
    token: joinToken.split(":").at(-1),
  };
  await assert.rejects(post("join", newcomer), /while the CAs are being replaced/);
  await triarch("certs rotate-ca --force");
  assert.equal(await request(`${s1.address}:6444/v1/join`, { body: newcomer }), false, "a token on a removed disk");
}

/** A second round, because a rotation would hide a revocation that had been undone. */
const rotations: readonly Row[] = [
  { title: "user, CAs rotated", obtain: () => user("ivan"), before: ofUser, end: rotateCas },
  { title: "agent, CAs rotated", obtain: () => agentCertificates("a1"), before: ofAgent, end: rotateCas },
  { title: "server, CAs rotated", obtain: () => serverCertificates("s1"), before: ofServer, end: rotateCas },
  {
    title: "service account, key rotated",
    obtain: () => account("rotated"),
    before: ofAccount,
    end: () => triarch("certs rotate-service-account-key --grace 0"),
  },
];

async function runRound(test: Test, rows: readonly Row[], beforeEnding = async () => {}): Promise<void> {
  const held: (Row & { holder: Holder })[] = [];
  for (const row of rows) held.push({ ...row, holder: await row.obtain() });
  const becomes = async (title: string, holder: Holder, expected: readonly Port[]) =>
    test.ok(
      await eventually(title, async () => assert.deepEqual(await portsServing(s1.address, holder), expected)),
      title,
    );
  for (const { title, holder, before } of held) await becomes(`${title}: before`, holder, before);
  await triarch("snapshot save before.bundle --bundle --key-file key");
  await beforeEnding();
  for (const end of new Set(rows.map((row) => row.end))) await end();
  for (const { title, holder } of held) await becomes(`${title}: afterwards`, holder, []);

  await Promise.all(hosts.values().map((host) => host.stop()));
  for (const event of ["restart", "restore"]) {
    await s1.stop();
    if (event === "restore") await triarch("snapshot restore before.bundle --key-file key");
    await s1.start("server");
    for (const { title, holder, before, returnsWithRestore } of held) {
      // Only a port that is not open yet is tried again.
      const serving = await until("every port", patienceMs, () => portsServing(s1.address, holder));
      test.same(serving, event === "restore" && returnsWithRestore ? before : [], `${title}: after a ${event}`);
    }
  }
}

/** Two of three servers are stopped, and one agent hangs. */
async function revokeWithoutQuorum(test: Test): Promise<void> {
  const [{ certificatePem: cert, keyPem: key } = assert.fail()] = (await user("mallory")).certificates ?? [];
  const servesPods = (name: string) => request(`${hosts.get(name)!.address}:10250/pods`, { cert, key });
  const stopped = [hosts.get("s2")!, hosts.get("s3")!];
  const [hung = assert.fail()] = await hosts.get("a2")!.pids();
  test.ok(await servesPods("a1"));
  process.kill(hung, "SIGSTOP");
  await Promise.all(stopped.map((host) => host.stop()));
  test.match(await s1.try("kubeconfig", "revoke", "mallory"), {
    exitCode: 1,
    stdout: /NOT yet on s2, s3, a2\./,
    stderr: /s3 is stopped[^]*a2 has not confirmed it/,
  });
  test.notOk(await servesPods("a1"), "an agent learns of a revocation without a quorum");
  process.kill(hung, "SIGCONT");
  await Promise.all(stopped.map((host) => host.start("server")));
}

t.test("revocations and removals", { ...options }, async (t) => {
  await s1.start("server", "--cluster-init", "--worker", ...s1.onLoopback);
  await triarch("snapshot keygen key");
  joinToken = await triarch("token create --role server");
  await addHost("agent", "a1");
  await runRound(t, revocations, () => revokeWithoutQuorum(t));
});

t.test("rotations", { ...options }, (t) => runRound(t, rotations));
