// Which certificates a port accepts after the import of CAs that share a root. Real handshakes on loopback decide.
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { dirname, join } from "node:path";
import { connect, createServer, type TLSSocket } from "node:tls";
import t, { type Test } from "tap";
import { createCa, crossSign, decodeLedger, issueCertificate, type KeyPair, trustEveryCa } from "@triarch/pki";
import { systemPlatform as platform } from "@triarch/platform";
import { importPki, oldComponentsFile } from "../src/restore/import-pki.ts";

const validity = { nowMs: Date.now(), validityDays: 400 };

/** Its file has the whole chain. */
async function below(parent: KeyPair, commonName: string): Promise<KeyPair> {
  const { certificatePem, keyPem } = await createCa({ commonName, ...validity });
  return {
    keyPem,
    certificatePem: `${await crossSign(parent, certificatePem, validity.nowMs)}\n${parent.certificatePem}`,
  };
}

async function leafOf(ca: KeyPair, commonName = "alice"): Promise<KeyPair> {
  const leaf = await issueCertificate(ca, {
    commonName,
    ipAddresses: ["127.0.0.1"],
    usages: ["client", "server"],
    ...validity,
  });
  return { ...leaf, certificatePem: `${leaf.certificatePem}\n${ca.certificatePem}` };
}

async function imported(t: Test, pairs: Readonly<Record<string, KeyPair>>): Promise<ReadonlyMap<string, string>> {
  const folder = t.testdir({ "sa.key": root.keyPem });
  for (const [name, { certificatePem, keyPem }] of Object.entries(pairs)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, `${name}.crt`), certificatePem);
    writeFileSync(join(folder, `${name}.key`), keyPem);
  }
  return importPki(platform, folder);
}

/** @param serverCaPem what the client trusts, without partial chains. Default: the port's CA file */
async function accepts(
  files: ReadonlyMap<string, string>,
  name: string,
  issuer: KeyPair,
  serverCaPem?: string,
): Promise<boolean> {
  const ca = { certificatePem: files.get(`pki/${name}.crt`) ?? "", keyPem: files.get(`pki/${name}.key`) ?? "" };
  const serving = await issueCertificate(ca, {
    commonName: "s",
    ipAddresses: ["127.0.0.1"],
    usages: ["server"],
    ...validity,
  });
  const client = await leafOf(issuer);
  const server = createServer({
    ca: ca.certificatePem,
    cert: serving.certificatePem,
    key: serving.keyPem,
    requestCert: true,
    rejectUnauthorized: false,
  });
  trustEveryCa(server);
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const socket = connect({
    host: "127.0.0.1",
    port,
    ca: serverCaPem ?? ca.certificatePem,
    cert: client.certificatePem,
    key: client.keyPem,
  });
  try {
    const [[accepted]] = await Promise.all([
      once(server, "secureConnection") as Promise<[TLSSocket]>,
      once(socket, "secureConnect"),
    ]);
    return accepted.on("error", () => undefined).authorized;
  } finally {
    socket.destroy();
    server.close();
  }
}

const root = await createCa({ commonName: "root", ...validity });
const intermediate = await below(root, "intermediate");
const [api, clients, proxy, store, peers] = await Promise.all([
  below(intermediate, "api"),
  below(intermediate, "clients"),
  below(intermediate, "proxy"),
  below(intermediate, "store"),
  below(intermediate, "peers"),
]);

t.test("the API accepts only k3s's clients, and the other ports get new CAs", async (t) => {
  const files = await imported(t, {
    "server-ca": api,
    "client-ca": clients,
    "request-header-ca": proxy,
    "etcd/server-ca": store,
    "etcd/peer-ca": peers,
  });
  t.same(
    [...files.keys()].filter((path) => path.endsWith(".crt")),
    ["pki/ca.crt"],
  );
  t.ok(await accepts(files, "ca", clients), "with the new CA file");
  t.ok(await accepts(files, "ca", clients, api.certificatePem), "with an old kubeconfig");
  for (const other of [proxy, store, peers, intermediate, root]) t.notOk(await accepts(files, "ca", other));
});

t.test("kubeadm's file keeps a further CA that leads to no other port's", async (t) => {
  const users = await createCa({ commonName: "users", ...validity });
  const ca = { ...api, certificatePem: `${api.certificatePem}\n${users.certificatePem}` };
  const files = await imported(t, { ca, "front-proxy-ca": proxy, "etcd/ca": store });
  t.notOk(files.has("pki/front-proxy-ca.crt"));
  t.same(
    [await accepts(files, "ca", api), await accepts(files, "ca", users), await accepts(files, "ca", store)],
    [true, true, false],
  );
});

t.test("each of triarch's own CAs is kept, and its port accepts no other's certificate", async (t) => {
  const cas = { ca: api, "front-proxy-ca": proxy, "etcd-ca": store, "peer-ca": peers };
  const files = await imported(t, cas);
  for (const port of Object.keys(cas))
    for (const [name, issuer] of Object.entries(cas))
      t.equal(await accepts(files, port, issuer), port === name, `${name} at ${port}`);
});

t.test("the old server's components are revoked, and its administrator is not", async (t) => {
  const files = await imported(t, {
    "server-ca": api,
    "client-ca": clients,
    "client-admin": await leafOf(clients, "system:admin"),
    "client-kube-apiserver": await leafOf(clients, "system:apiserver"),
    "client-supervisor": await leafOf(clients, "system:k3s-supervisor"),
  });
  const revoked = decodeLedger(files.get(oldComponentsFile) ?? "").filter(
    ({ revokedAtMs }) => revokedAtMs !== undefined,
  );
  t.same(
    revoked.map(({ user }) => user),
    ["system:apiserver", "system:k3s-supervisor"],
  );
});
