// A real server, configured by file, whose certificates and keys are replaced while it runs.
import { createPublicKey, generateKeyPairSync, sign } from "node:crypto";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { connect, type TLSSocket } from "node:tls";
import t from "tap";
import { Agent, request } from "undici";
import { readConfig } from "@triarch/kube-apiserver";
import {
  certificateExpiryMs,
  createCa,
  createSigningKey,
  dayMs,
  ensureCertificate,
  issueCertificate,
} from "@triarch/pki";
import { systemPlatform } from "@triarch/platform";
import { freePorts, waitFor } from "@triarch/test-support";
import { startApiServer } from "../src/main.ts";

const nowMs = Date.now();
const testCa = await createCa({ commonName: "test", nowMs, validityDays: 1 });
const serving = await issueCertificate(testCa, {
  commonName: "kube-apiserver",
  ipAddresses: ["127.0.0.1"],
  usages: ["server"],
  nowMs,
  validityDays: 1,
});

const folder = t.testdir({ "ca.crt": testCa.certificatePem, tokens: "root,root,1,system:masters" });
const host = "127.0.0.1";
const ca = testCa.certificatePem;
const issue = (commonName: string, lifetimeMs: number) =>
  ensureCertificate(
    folder,
    "leaf",
    testCa,
    {
      commonName,
      ipAddresses: [host],
      usages: ["client", "server"],
      nowMs: Date.now(),
      validityDays: lifetimeMs / dayMs,
    },
    { platform: systemPlatform },
  );
const rsaKey = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey;
const rsaPem = rsaKey.export({ type: "pkcs1", format: "pem" });

/** Both the OIDC provider and a kubelet that reports the client certificate it was shown. */
const remote = createServer(
  { cert: serving.certificatePem, key: serving.keyPem, ca, requestCert: true, rejectUnauthorized: false },
  ({ socket }, response) => {
    const keys = [createPublicKey(rsaKey).export({ format: "jwk" })];
    response.end(
      JSON.stringify({
        issuer,
        jwks_uri: `${issuer}/keys`,
        keys,
        client: (socket as TLSSocket).getPeerX509Certificate()?.subject,
      }),
    );
  },
);
await once(remote.listen(0, host), "listening");
const remotePort = (remote.address() as AddressInfo).port;
const issuer: string = `https://${host}:${remotePort}`;

const [api = 0, peer = 0, etcd = 0] = await freePorts(3);
const leaf = { certFile: "leaf.crt", keyFile: "leaf.key" };
const config = {
  name: "m1",
  dataDir: "data",
  clusterToken: "test",
  initialCluster: { m1: { peerUrl: `https://${host}:${peer}` } },
  api: { ...leaf, listen: `${host}:${api}`, clientCaFile: "ca.crt", tokenFile: "tokens" },
  peer: { ...leaf, listen: `${host}:${peer}`, caFile: "ca.crt" },
  etcd: { ...leaf, listen: `${host}:${etcd}`, clientCaFile: "ca.crt" },
  kubeletClient: { ...leaf, caFile: "ca.crt" },
  serviceAccounts: { keyFile: "sa.key", verificationKeyFiles: ["sa.pub"] },
  oidc: {
    issuerUrl: issuer,
    clientId: "cli",
    caFile: "ca.crt",
    usernameClaim: "email",
    groupsClaim: "groups",
    groupsPrefix: "oidc:",
    requiredClaims: { org: "a" },
  },
};
await issue("expired", -1_000);
for (const name of ["sa.key", "sa.pub"]) await writeFile(join(folder, name), rsaPem);
await writeFile(join(folder, "m1.yaml"), `\ufeff${JSON.stringify(config)}`, "utf16le");
const server = await startApiServer({
  ...(await readConfig(systemPlatform, join(folder, "m1.yaml"))),
  logLevels: "silent",
});
const dispatcher = new Agent({ connect: { ca } });
t.teardown(async () => {
  await dispatcher.destroy();
  await server.close();
  remote.close().closeAllConnections();
});

async function call(path: string, body?: object, token = "root"): Promise<string> {
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
  const post = body === undefined ? {} : { method: "POST", body: JSON.stringify(body) };
  return (await request(`https://${host}:${api}${path}`, { dispatcher, headers, ...post })).body.text();
}
const whoAmI = (token: string) => call("/apis/authentication.k8s.io/v1/selfsubjectreviews", {}, token);

t.test("every port recovers from an expired certificate without a restart", async (t) => {
  await t.rejects(call("/version"), /expired/);
  const { certificatePem: cert, keyPem: key } = await issue("renewed", 600_000);
  for (const port of [api, peer, etcd]) {
    await waitFor(
      () => {
        const socket = connect({ host, port, ca, cert, key });
        return once(socket, "secureConnect")
          .then(
            () => true,
            () => false,
          )
          .finally(() => socket.destroy());
      },
      { what: `a valid certificate on port ${port}` },
    );
  }
  const metric = new RegExp(`_timestamp_seconds{name="kubeletClient".*} ${certificateExpiryMs(cert) / 1000}`);
  await waitFor(async () => metric.test(await call("/metrics")), { what: "the new expiry in the metric" });
  const status = {
    addresses: [{ type: "InternalIP", address: host }],
    daemonEndpoints: { kubeletEndpoint: { Port: remotePort } },
  };
  await call("/api/v1/nodes", { metadata: { name: "n" }, status });
  await call("/api/v1/namespaces/default/serviceaccounts", { metadata: { name: "default" } });
  await call("/api/v1/namespaces/default/pods", {
    metadata: { name: "p" },
    spec: { nodeName: "n", containers: [{ name: "c", image: "i" }] },
  });
  t.match(await call("/api/v1/namespaces/default/pods/p/log"), "CN=renewed");
});

t.test("at its expiry, a certificate loses its watch and its connection to the store", async (t) => {
  const { certificatePem: cert, keyPem: key } = await issueCertificate(testCa, {
    commonName: "alice",
    organizations: ["system:masters"],
    usages: ["client"],
    nowMs: Date.now(),
    validityDays: 4_000 / dayMs,
  });
  const alice = new Agent({ connect: { ca, cert, key } });
  t.teardown(() => alice.destroy());
  const get = (query: string) => request(`https://${host}:${api}/api/v1/secrets${query}`, { dispatcher: alice });
  const socket = connect({ host, port: etcd, ca, cert, key }).on("error", () => undefined);
  const closed = new Promise<number>((resolve) => socket.resume().once("close", () => resolve(Date.now())));
  const watch = await get("?watch=true");
  t.equal(watch.statusCode, 200);
  await t.rejects(watch.body.text());
  for (const closedAtMs of [Date.now(), await closed]) {
    const lateMs = closedAtMs - certificateExpiryMs(cert);
    t.ok(lateMs >= 0 && lateMs < 4_000, `closed ${lateMs} ms after the expiry`);
  }
  t.equal((await get("")).statusCode, 401, "also with a resumed session");
});

t.test("tokens of the previous signing key stay valid until it is removed", async (t) => {
  const newToken = async () =>
    (
      JSON.parse(await call("/api/v1/namespaces/default/serviceaccounts/default/token", {})) as {
        status: { token: string };
      }
    ).status.token;
  const oldToken = await newToken();
  const nextKey = await createSigningKey();
  await writeFile(join(folder, "sa.key"), nextKey);
  await waitFor(async () => (await call("/openid/v1/jwks")).includes("ES256"), { what: "the new key is published" });
  const nextToken = await newToken();
  t.match(await whoAmI(oldToken), "system:serviceaccount:default:default");
  await writeFile(join(folder, "sa.pub"), nextKey);
  await waitFor(async () => (await whoAmI(oldToken)).includes("Unauthorized"), { what: "the old token is rejected" });
  t.match(await whoAmI(nextToken), "system:serviceaccount:default:default");
});

t.test("OIDC login", async (t) => {
  const idToken = (overrides: object): string => {
    const claims = {
      iss: issuer,
      aud: "cli",
      exp: Date.now() / 1000 + 600,
      email: "jo@example.com",
      groups: ["dev"],
      org: "a",
      ...overrides,
    };
    const signed = [{ alg: "RS256" }, claims]
      .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
      .join(".");
    return `${signed}.${sign("sha256", Buffer.from(signed), rsaKey).toString("base64url")}`;
  };
  t.match(JSON.parse(await whoAmI(idToken({}))), {
    status: { userInfo: { username: "jo@example.com", groups: ["oidc:dev"] } },
  });
  for (const wrong of [
    { aud: "other" },
    { exp: 1 },
    { email_verified: false },
    { org: "b" },
    { email: 1 },
    { groups: [1] },
  ]) {
    t.match(await whoAmI(idToken(wrong)), "Unauthorized", JSON.stringify(wrong));
  }
  t.match(await whoAmI(`${idToken({}).slice(0, -8)}AAAAAAAA`), "Unauthorized", "a damaged signature");
});
