// OIDC login through the flags of the bundled server, with a provider on loopback.
import { generateKeyPairSync, sign } from "node:crypto";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import t from "tap";
import { createPki } from "../recovery/real-kubernetes.ts";
import { needsKubectl } from "../support/requirements.ts";
import { TestHost } from "./test-host.ts";

const timeout = 240_000;
const { publicKey, privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });

function idToken(claims: object): string {
  const parts = [{ alg: "RS256", kid: "k" }, claims].map((part) =>
    Buffer.from(JSON.stringify(part)).toString("base64url"),
  );
  return [...parts, sign("sha256", Buffer.from(parts.join(".")), privateKey).toString("base64url")].join(".");
}

t.setTimeout(timeout);
t.test("an ID token logs in", { timeout, skip: await needsKubectl() }, async (t) => {
  const server = await TestHost.create({ name: "s1", address: "127.0.65.1" });
  t.teardown(() => server.destroy());
  const pki = join(server.folder, "provider");
  await createPki(pki);
  const tls = { cert: await readFile(join(pki, "apiserver.crt")), key: await readFile(join(pki, "apiserver.key")) };
  const provider = createServer(tls).listen(0, "127.0.0.1");
  t.teardown(() => provider.close().closeAllConnections());
  await once(provider, "listening");
  const issuer = `https://127.0.0.1:${(provider.address() as AddressInfo).port}`;
  const keys = [{ ...publicKey.export({ format: "jwk" }), kid: "k", alg: "RS256", use: "sig" }];
  provider.on("request", ({ url }, response) =>
    response.end(JSON.stringify(url === "/keys" ? { keys } : { issuer, jwks_uri: `${issuer}/keys` })),
  );
  const oidc = ["--oidc-issuer-url", issuer, "--oidc-client-id", "kube", "--oidc-ca-file", join(pki, "ca.crt")];
  await server.start("server", "--cluster-init", ...server.onLoopback, ...oidc);

  await writeFile(join(server.folder, "empty"), "");
  const connection = [
    "--kubeconfig=empty",
    `--server=https://${server.address}:6443`,
    "--certificate-authority=data/pki/ca.crt",
  ];
  const whoami = (aud: string): Promise<string> => {
    const token = idToken({ iss: issuer, aud, sub: "alice", exp: Math.floor(Date.now() / 1000) + 600 });
    return server.kubectl(...connection, "--token", token, "auth", "whoami");
  };
  t.match(await whoami("kube"), `${issuer}#alice`);
  await t.rejects(whoami("another-client"), /Unauthorized|logged in/);
});
