// Rotations and revocations on three servers and an agent, under load and with hosts that are off.
import assert from "node:assert/strict";
import { once } from "node:events";
import { copyFile, readFile, writeFile } from "node:fs/promises";
import { connect as connectHttp2 } from "node:http2";
import { join } from "node:path";
import t from "tap";
import { openCluster } from "@triarch/access";
import type { EncryptionStatus, IssuedKubeconfig } from "@triarch/admin";
import { loadKubeconfig } from "@triarch/client";
import { clusterPaths, etcdTls, readTls, type ClientTls } from "@triarch/host-files";
import type { RotationProgress } from "@triarch/host-plan";
import { publicKeyPin, splitCertificates } from "@triarch/pki";
import { HttpFailure, requestJson, type JsonRequest } from "@triarch/supervisor";
import { needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { startLoopbackCluster } from "./loopback-cluster.ts";
import { configMaps, healthy } from "./servers.ts";
import { patienceMs, TestHost } from "./test-host.ts";
import { startWriter } from "./writer.ts";

const authorities = ["ca", "etcd-ca", "peer-ca", "front-proxy-ca"];
const options = { timeout: 880_000, skip: await needsKubectl() };

const pkiFile = (host: TestHost, name: string): Promise<string> => readFile(join(host.dataDir, "pki", name), "utf8");
const pinsOf = async (host: TestHost, name: string): Promise<string[]> =>
  splitCertificates(await pkiFile(host, `${name}.crt`)).map(publicKeyPin);
const secretOf = (host: TestHost, name: string, key = "password"): Promise<string> =>
  host.kubectl("get", "secret", name, "-o", `jsonpath={.data.${key}}`).then(atob);

async function encryptionOf(host: TestHost): Promise<EncryptionStatus> {
  return JSON.parse((await host.try("secrets-encryption", "status", "-o", "json")).stdout) as EncryptionStatus;
}

async function tlsOf(kubeconfig: string): Promise<ClientTls> {
  const { caPem = "", clientCertificatePem = "", clientKeyPem = "" } = await loadKubeconfig(kubeconfig);
  return { caPem, certificatePem: clientCertificatePem, keyPem: clientKeyPem };
}

async function issueKubeconfig(host: TestHost, name: string, ...flags: string[]): Promise<string> {
  await writeFile(join(host.folder, name), await host.triarch("kubeconfig", ...flags));
  return join(host.folder, name);
}

/** @returns the HTTP status, or 0 if the connection fails */
function statusOf(
  url: string,
  { caPem: ca, certificatePem: cert, keyPem: key }: Partial<ClientTls>,
  request: JsonRequest = {},
): Promise<number> {
  return requestJson(url, { ca, cert, key, ...request }).then(
    () => 200,
    (error: unknown) => (error instanceof HttpFailure ? error.statusCode : 0),
  );
}

function untilStatus(expected: number, ...call: Parameters<typeof statusOf>): Promise<boolean> {
  return until(
    `status ${expected} from ${call[0]}`,
    20_000,
    async () => (await statusOf(...call)) === expected || undefined,
  );
}

/** Opens a connection, and a request on it that succeeds. */
async function holdOpen(origin: string, path: string, { caPem: ca, certificatePem: cert, keyPem: key }: ClientTls) {
  const session = connectHttp2(origin, { ca, cert, key }).on("error", () => undefined);
  const stream = session.request({ ":path": path }).on("error", () => undefined);
  const [headers] = (await once(stream.resume(), "response")) as [Record<string, unknown>];
  assert.equal(headers[":status"], 200);
  return {
    closed: () => until(`${origin} to close the connection`, 20_000, async () => session.destroyed || undefined),
  };
}

function untilRotation(host: TestHost, what: string, isReached: (progress: RotationProgress) => boolean) {
  return until(
    what,
    patienceMs,
    async () => {
      const progress = JSON.parse(
        await host.kubectl("get", "cluster", "default", "-o", "jsonpath={.status.operations.progress.rotation}"),
      ) as RotationProgress;
      assert.ok(isReached(progress), JSON.stringify(progress));
      return progress;
    },
    500,
  );
}

t.setTimeout(options.timeout);
t.test("credentials of an installed cluster", options, async (t) => {
  const { s1, s2, s3, a1 } = await startLoopbackCluster(t, "127.0.93", ["--allow-faults", "--worker"]);
  const servers = [s1, s2, s3];
  const api = (host: TestHost, path = "/api/v1/namespaces/default"): string => `https://${host.address}:6443${path}`;
  const peersUrl = (host: TestHost): string => `https://${host.address}:6444/v1/peers`;
  await healthy(s1, 3);
  await s1.kubectl("create", "secret", "generic", "early", "--from-literal=password=swordfish");
  await s1.triarch("snapshot", "keygen", "key");
  await s1.triarch("snapshot", "save", "before.bundle", "--bundle", "--key-file", "key");
  await s1.triarch("snapshot", "save", "before.db");
  const oldToken = await s1.triarch("token", "create", "--role", "agent");
  const oldAdmin = await readTls(clusterPaths(s1.dataDir), "admin");

  await t.test("a new cluster encrypts Secrets", async (t) => {
    const snapshot = await readFile(join(s1.folder, "before.db"), "latin1");
    t.same([snapshot.includes("k8s:enc:secretbox:v1:triarch-"), snapshot.includes(btoa("swordfish"))], [true, false]);
    t.equal(await secretOf(s3, "early"), "swordfish");
    t.match(await s2.triarch("secrets-encryption", "enable"), "already");
  });

  await t.test("a revocation ends access, also on open connections", async (t) => {
    const leaked = await issueKubeconfig(s1, "leaked", "--user", "mallory", "--group", "system:masters");
    const tls = await tlsOf(leaked);
    const store = (await openCluster({ dataDir: ".", kubeconfig: leaked })).etcdTls;
    const watch = await holdOpen(api(s3, ""), "/api/v1/configmaps?watch=true", tls);
    const etcd = await holdOpen(`https://${s3.address}:2379`, "/readyz", store);
    t.equal(await statusOf(peersUrl(s3), tls, { body: {} }), 200);

    t.match(await s2.triarch("kubeconfig", "revoke", "mallory"), /^Revoked \w+ of mallory/);
    await Promise.all([watch.closed(), etcd.closed()]);
    for (const server of servers)
      await Promise.all([untilStatus(401, api(server), tls), untilStatus(401, peersUrl(server), tls, { body: {} })]);
    t.equal(await statusOf(`https://${s1.address}:2379/readyz`, store), 0);
    await untilStatus(0, `https://${a1.address}:10250/pods`, tls);
    const { kubeconfigs } = JSON.parse(await s3.triarch("kubeconfig", "list", "-o", "json")) as {
      kubeconfigs: IssuedKubeconfig[];
    };
    t.match(
      kubeconfigs.filter(({ server }) => server === undefined),
      [{ user: "mallory", state: "revoked" }],
    );
    t.match(await s1.try("kubeconfig", "revoke", "nobody"), { exitCode: 1, stderr: /no kubeconfig has/ });
  });

  await t.test("a server replaces its own kubeconfig when a copy is revoked", async (t) => {
    const copy = join(s1.folder, "copy");
    await copyFile(s2.kubeconfig, copy);
    await s1.triarch("kubeconfig", "revoke", copy);
    await untilStatus(401, api(s3), await tlsOf(copy));
    await t.resolves(healthy(s2, 3));
  });

  await t.test("all CAs are replaced under load, with the leader killed and an agent off", async (t) => {
    const before = await Promise.all(authorities.map((name) => pinsOf(s1, name)));
    const { members } = await healthy(s1, 3);
    const leader = servers.find(({ name }) =>
      members.some((member) => member.name === name && member.role === "leader"),
    );
    const [first, second] = servers.filter((server) => server !== leader);
    assert.ok(leader && first && second);
    const alice = await issueKubeconfig(first, "alice", "--user", "alice");
    const podToken = await s1.kubectl("create", "token", "default");
    await first.kubectl("run", "steady", "--image=x", `--overrides={"spec":{"nodeName":"${second.name}"}}`);
    await first.kubectl("wait", "--for=condition=Ready", "pod/steady", "--timeout=100s");
    const pod = () => first.kubectl("get", "pod", "steady", "-o", "jsonpath={.metadata.uid} {..restartCount}");
    const [podBefore, pidsBefore] = [await pod(), await second.pids()];
    const writer = startWriter(first.kubeconfig);
    t.teardown(() => writer.stop());
    await writer.progress();

    await a1.stop();
    t.match(await first.try("certs", "rotate-ca", "--timeout", "20s"), {
      exitCode: 1,
      stderr: /still waiting for agent a1/,
    });
    await leader.crash();
    await untilRotation(first, "the next leader to wait", ({ waitingFor = [] }) =>
      waitingFor.some(({ name }) => name === leader.name),
    );
    t.match(await first.try("secrets-encryption", "rotate"), { exitCode: 1, stderr: /has not finished/ });
    await Promise.all([leader.start("server"), a1.start("agent")]);
    await untilRotation(first, "a wait for the kubeconfig", ({ waitingFor = [] }) =>
      waitingFor.some(({ name }) => name.startsWith("alice")),
    );
    await first.triarch("kubeconfig", "renew", alice);
    t.match(await first.triarch("certs", "rotate-ca"), /Replaced ca, etcd-ca/);
    await writer.progress();

    const { acknowledged, failures } = await writer.stop();
    // The outcome of a POST that is in flight on the leader when it is killed is unknown.
    const others = failures.filter((failure, i) => i > 0 || !failure.includes(`${leader.address}:`));
    t.same(others, [], `no other of ${acknowledged.length} requests failed`);
    const stored = await configMaps(second);
    t.same(
      acknowledged.filter((name) => !stored.includes(name.replace("configmap/", ""))),
      [],
    );
    for (const [i, name] of authorities.entries()) {
      const pins = await pinsOf(s1, name);
      t.ok(pins.length === 1 && pins[0] !== before[i]?.[0], `${name} is new`);
      for (const host of name === "ca" ? [s2, s3, a1] : [s2, s3]) t.same(await pinsOf(host, name), pins);
    }
    t.same([await pod(), await second.pids()], [podBefore, pidsBefore], "nothing has restarted");
    t.equal(await statusOf(api(s2), oldAdmin), 401, "a certificate of the old CA is rejected");
    t.equal(await statusOf(api(s2, "/api"), await tlsOf(alice)), 200, "a renewed kubeconfig works");
    const headers = { authorization: `Bearer ${podToken}` };
    t.equal(
      await statusOf(api(s2, "/api"), { caPem: oldAdmin.caPem }, { headers }),
      200,
      "a pod that knows only the old CA carries on",
    );
    const published = await s1.kubectl("get", "configmap", "kube-root-ca.crt", "-o", "jsonpath={.data.ca\\.crt}");
    t.same(splitCertificates(published).map(publicKeyPin), await pinsOf(s1, "ca"));
    await healthy(s1, 3);
  });

  await t.test("with --force from another machine, an agent that was off catches up", async (t) => {
    const remote = await issueKubeconfig(s1, "remote");
    await a1.stop();
    await s1.kubectl(
      "patch",
      "node",
      "a1",
      "--subresource=status",
      "-p",
      '{"status":{"conditions":[{"type":"Ready","status":"Unknown"}]}}',
    );
    await s1.triarch("certs", "rotate-ca", "ca", "--force", "--kubeconfig", remote);
    t.equal(await statusOf(api(s3), await tlsOf(remote)), 200, "the command has renewed its kubeconfig");
    await a1.start("agent");
    t.same(await pinsOf(a1, "ca"), await pinsOf(s1, "ca"));
  });

  await t.test("a join token from before both rotations works, and removal ends the host's access", async (t) => {
    const a2 = await TestHost.create({ name: "a2", address: "127.0.93.5" });
    t.teardown(() => a2.destroy());
    await a2.start("agent", "--join", s2.address, "--token", oldToken, ...a2.onLoopback);
    const tls = await readTls(clusterPaths(a2.dataDir), "a2-kubelet");
    const watch = await holdOpen(api(s3, ""), "/api/v1/services?watch=true", tls);
    t.equal(await statusOf(peersUrl(s3), tls, { body: {} }), 200);
    await s1.kubectl("delete", "node", "a2");
    await Promise.all([
      watch.closed(),
      untilStatus(401, api(s3), tls),
      untilStatus(401, peersUrl(s3), tls, { body: {} }),
    ]);
  });

  await t.test("the key of Secrets is replaced", async (t) => {
    const { currentKey: oldKey } = await encryptionOf(s1);
    await s2.triarch("secrets-encryption", "rotate");
    const { currentKey, keys, servers: keyrings } = await encryptionOf(s3);
    t.not(currentKey, oldKey);
    t.same(
      keys.filter(({ secrets }) => secrets > 0).map(({ name }) => name),
      [currentKey],
    );
    t.equal(new Set(keyrings.map(({ keyring }) => keyring)).size, 1);
    for (const server of servers) t.equal(await secretOf(server, "early"), "swordfish");
    await s1.kubectl("create", "secret", "generic", "late", "--from-literal=password=marlin");
    const objects = await s1.kubectl("get", "cluster,hosts", "-o", "json");
    const secrets = (await s1.triarch("secrets-encryption", "export")).match(/[\w+/]{43}=/g) ?? [];
    t.same(
      secrets.map((secret) => objects.includes(secret)),
      [false, false],
      "no object has a key",
    );
  });

  await t.test("the service account key is replaced", async (t) => {
    const metadata = { name: "legacy", annotations: { "kubernetes.io/service-account.name": "default" } };
    await writeFile(
      join(s1.folder, "legacy.json"),
      JSON.stringify({ apiVersion: "v1", kind: "Secret", type: "kubernetes.io/service-account-token", metadata }),
    );
    await s1.kubectl("create", "-f", "legacy.json");
    const legacyToken = await until(
      "the token",
      patienceMs,
      async () => (await secretOf(s1, "legacy", "token")) || undefined,
    );
    const { caPem } = await tlsOf(s1.kubeconfig);
    const call = (token: string): Parameters<typeof statusOf> => [
      api(s3, "/api"),
      { caPem },
      { headers: { authorization: `Bearer ${token}` } },
    ];
    const first = await s1.kubectl("create", "token", "default");
    await s1.triarch("certs", "rotate-service-account-key");
    const second = await s2.kubectl("create", "token", "default");
    for (const token of [first, second, legacyToken])
      t.equal(await statusOf(...call(token)), 200, "within the grace period");
    await s1.triarch("certs", "rotate-service-account-key", "--grace", "0");
    for (const token of [first, second, legacyToken]) await untilStatus(401, ...call(token));
    t.equal(await statusOf(...call(await secretOf(s1, "legacy", "token"))), 200, "the Secret has a new token");
    t.equal(await statusOf(...call(await s2.kubectl("create", "token", "default"))), 200);
  });

  await t.test("backups from before the rotations restore", async (t) => {
    const flags = ["--masters", "1", "--workers", "0", "--runtime", "hollow", "--base-port", "22900", "--copy"];
    const copy = await TestHost.create({ name: "copy", address: "127.0.0.1" });
    t.teardown(() => copy.destroy());
    const plain = join(s1.folder, "before.db");
    t.match(await copy.try("snapshot", "restore", plain, ...flags), {
      exitCode: 1,
      stderr: /secrets-encryption export/,
    });
    await writeFile(join(copy.folder, "keys.json"), await s1.triarch("secrets-encryption", "export"));
    await copy.triarch("snapshot", "restore", plain, ...flags, "--encryption-provider-config", "keys.json");
    await copy.triarch("up", "--data-dir", copy.dataDir, "--no-example", "--no-system-packages", "--detach");
    t.equal(await secretOf(copy, "early"), "swordfish", "a snapshot with exported keys, elsewhere");
    await copy.triarch("down", "--data-dir", copy.dataDir);

    const pins = await pinsOf(s1, "ca");
    const revoked = await pkiFile(s1, "revoked-certificates");
    await Promise.all(servers.map((server) => server.stop()));
    await s1.triarch("snapshot", "restore", "before.bundle", "--key-file", "key");
    await s1.start("server");
    await Promise.all([s2.start("server"), s3.start("server")]);
    await healthy(s1, 3);
    t.equal(await secretOf(s3, "early"), "swordfish", "a bundle, in place");
    t.same(
      [await pinsOf(s1, "ca"), await pkiFile(s1, "revoked-certificates")],
      [pins, revoked],
      "the old CA and the revoked certificates stay out",
    );
    t.match(await s2.try("secrets-encryption", "status"), { exitCode: 1, stderr: /lack the current key/ });
  });

  await t.test("a removed server loses its access", async (t) => {
    const paths = clusterPaths(s3.dataDir);
    const [tls, store] = [await readTls(paths, "admin"), await etcdTls(paths)];
    await s3.stop();
    const watch = await holdOpen(api(s2, ""), "/api/v1/secrets?watch=true", tls);
    const etcd = await holdOpen(`https://${s2.address}:2379`, "/readyz", store);
    await s1.triarch("member", "remove", "s3");
    await Promise.all([
      watch.closed(),
      etcd.closed(),
      untilStatus(401, api(s1), tls),
      untilStatus(401, peersUrl(s1), tls, { body: {} }),
    ]);
    t.match(await s3.try("server"), { exitCode: 1, stderr: /s3 was removed from the cluster/ });
    await s3.start("server", "--rejoin");
    await t.resolves(healthy(s3, 3), "it can be added again");
  });
});
