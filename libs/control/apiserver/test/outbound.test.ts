// An OIDC provider and a webhook that only a proxy can reach, with a certificate from a CA of the system.
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { connect, type AddressInfo } from "node:net";
import { generateKeyPairSync, sign } from "node:crypto";
import { join } from "node:path";
import { pipeline } from "node:stream";
import t from "tap";
import type { ResourceStore } from "@triarch/api-storage";
import { seededRng, systemClock } from "@triarch/base";
import { createCa, issueCertificate } from "@triarch/pki";
import { systemPlatform } from "@triarch/platform";
import { silentLogger } from "@triarch/telemetry";
import { oidcLogin } from "../src/identity/oidc-login.ts";
import { webhookClient } from "../src/tunnel/webhook-client.ts";

const issuer = "https://outside.test";
const validity = { nowMs: Date.now(), validityDays: 1 };
const ca = await createCa({ commonName: "company", ...validity });
const leaf = await issueCertificate(ca, {
  commonName: "outside",
  dnsNames: ["outside.test"],
  usages: ["server"],
  ...validity,
});
const { publicKey, privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
const document = {
  issuer,
  jwks_uri: `${issuer}/keys`,
  keys: [{ ...publicKey.export({ format: "jwk" }), kid: "k", alg: "RS256" }],
};
const origin = createTlsServer({ cert: leaf.certificatePem, key: leaf.keyPem }, (_, response) =>
  response.end(JSON.stringify(document)),
);
const proxy = createServer().on("connect", (_, socket) => {
  socket.write("HTTP/1.1 200 OK\r\n\r\n");
  pipeline(socket, connect((origin.address() as AddressInfo).port, "127.0.0.1"), socket, () => socket.destroy());
});
await Promise.all([origin, proxy].map((server) => once(server.listen(0, "127.0.0.1"), "listening")));
t.teardown(() => [origin, proxy].forEach((server) => server.close().closeAllConnections()));
const caFile = join(t.testdir(), "ca.pem");
writeFileSync(caFile, ca.certificatePem);
const proxyUrl = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
Object.assign(process.env, { SSL_CERT_FILE: caFile, https_proxy: proxyUrl, no_proxy: "other.test" });

t.test("a webhook with a URL", async (t) => {
  const client = webhookClient(systemPlatform, { store: {} as ResourceStore, rng: seededRng(1) });
  t.teardown(() => client.close());
  t.match(await client.post({ url: issuer }, {}, 20_000), { issuer });
  const caBundle = btoa((await createCa({ commonName: "other", ...validity })).certificatePem);
  await t.rejects(
    client.post({ url: issuer, caBundle }, {}, 20_000),
    /x509: certificate signed by unknown authority$/,
    "a caBundle replaces the system's CAs",
  );
});

t.test("an OIDC provider", async (t) => {
  const verifier = oidcLogin(
    systemPlatform,
    { issuerUrl: issuer, clientId: "kube" },
    { audiences: ["api"], clock: systemClock, logger: silentLogger },
  );
  const claims = { iss: issuer, aud: "kube", sub: "alice", exp: Math.floor(Date.now() / 1000) + 600 };
  const signed = [{ alg: "RS256", kid: "k" }, claims]
    .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
    .join(".");
  const token = `${signed}.${sign("sha256", Buffer.from(signed), privateKey).toString("base64url")}`;
  t.match(JSON.stringify(await verifier.verify(token, ["api"])), `${issuer}#alice`);
});
