// An HTTPS server on loopback that acts as a review webhook or as a JWT issuer, and files that describe it.
import { generateKeyPairSync, sign } from "node:crypto";
import { once } from "node:events";
import { renameSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import type { Test } from "tap";
import { stringify } from "yaml";
import type { JsonObject } from "@triarch/apimachinery";
import { serving, testCa } from "./test-server.ts";

/** Returning undefined leaves the request unanswered. */
export type Responder = (body: JsonObject, url: string) => JsonObject | undefined;

export async function startJsonServer(t: Test, respond: Responder) {
  const mock = { url: "", respond, requests: [] as { body: JsonObject; authorization: string | undefined }[] };
  const server = createServer({ cert: serving.certificatePem, key: serving.keyPem }, (request, response) => {
    void request.toArray().then((parts: Buffer[]) => {
      const body = JSON.parse(Buffer.concat(parts).toString() || "{}") as JsonObject;
      mock.requests.push({ body, authorization: request.headers.authorization });
      const document = mock.respond(body, request.url ?? "");
      if (document !== undefined) response.end(JSON.stringify(document));
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const stop = (): void => server.close().closeAllConnections();
  t.teardown(stop);
  return Object.assign(mock, { url: `https://127.0.0.1:${(server.address() as AddressInfo).port}`, stop });
}

export async function startIssuer(t: Test, options: { readonly claimedUrl?: string } = {}) {
  const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const server = await startJsonServer(t, () => undefined);
  const { kty, crv, x, y } = publicKey.export({ format: "jwk" });
  const issuer = options.claimedUrl ?? server.url;
  server.respond = () => ({
    issuer,
    jwks_uri: `${server.url}/keys`,
    keys: [{ kty, crv, x, y, kid: "k" }],
  });
  const tokenFor = (claims: object): string => {
    const payload = { iss: issuer, aud: "kube", exp: Math.floor(Date.now() / 1000) + 600, ...claims };
    const signed = [{ alg: "ES256", kid: "k" }, payload]
      .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
      .join(".");
    return `${signed}.${sign("sha256", Buffer.from(signed), { key: privateKey, dsaEncoding: "ieee-p1363" }).toString("base64url")}`;
  };
  return { ...server, tokenFor };
}

/** Replaces the file in one step. @returns its path */
export function writeYaml(path: string, document: object): string {
  writeFileSync(`${path}.new`, stringify(document));
  renameSync(`${path}.new`, path);
  return path;
}

export function writeWebhookKubeconfig(path: string, url: string): string {
  return writeYaml(path, {
    "current-context": "hook",
    contexts: [{ name: "hook", context: { cluster: "hook", user: "api" } }],
    clusters: [
      { name: "hook", cluster: { server: `${url}/review`, "certificate-authority-data": btoa(testCa.certificatePem) } },
    ],
    users: [{ name: "api", user: { token: "from-the-api" } }],
  });
}
