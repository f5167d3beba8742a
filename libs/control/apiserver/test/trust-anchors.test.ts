// Every certificate in a CA bundle is a trust anchor, and backends may be ExternalName Services.
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { type ClientHttp2Session, connect } from "node:http2";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import t from "tap";
import { Agent, request } from "undici";
import type { ResourceStore } from "@triarch/api-storage";
import { type JsonObject, textAt } from "@triarch/apimachinery";
import { seededRng } from "@triarch/base";
import { systemPlatform } from "@triarch/platform";
import { waitFor } from "@triarch/test-support";
import { webhookClient } from "../src/tunnel/webhook-client.ts";
import { configMap, serving, startTestServer, testCa } from "./support/test-server.ts";

const folder = t.testdir();
const authority = ["basicConstraints=critical,CA:TRUE", "keyUsage=critical,keyCertSign"];
const endEntity = ["basicConstraints=critical,CA:FALSE", "subjectAltName=IP:127.0.0.1,DNS:backend.default.svc"];

function issue(name: string, issuer: string | undefined, extensions: readonly string[]) {
  const args = `req -x509 -config /dev/null -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1`.split(" ");
  args.push("-subj", `/CN=${name}`, "-keyout", `${name}.key`, "-out", `${name}.crt`);
  if (issuer !== undefined) args.push("-CA", `${issuer}.crt`, "-CAkey", `${issuer}.key`);
  args.push(...extensions.flatMap((extension) => ["-addext", extension]));
  execFileSync("openssl", args, { cwd: folder, stdio: "pipe" });
  return { cert: readFileSync(`${folder}/${name}.crt`, "utf8"), key: readFileSync(`${folder}/${name}.key`, "utf8") };
}

const root = issue("root", undefined, authority);
const intermediate = issue("intermediate", "root", authority);
const sibling = issue("sibling", "root", authority);
const leaf = issue("leaf", "intermediate", endEntity);
const otherLeaf = issue("other-leaf", "intermediate", endEntity);
const signedByLeaf = issue("signed-by-leaf", "leaf", endEntity);
const chain = { cert: leaf.cert + intermediate.cert + root.cert, key: leaf.key };
const trusted = { root, intermediate, leaf };
const untrusted = { sibling, otherLeaf };

const backend = createServer(chain, (incoming, response) => {
  void incoming.toArray().then((parts: Buffer[]) => {
    const review = JSON.parse(Buffer.concat(parts).toString() || "{}") as { request?: { uid: string } };
    const verdict = { uid: review.request?.uid, allowed: true, warnings: ["called"] };
    const document =
      incoming.method === "POST"
        ? { apiVersion: "admission.k8s.io/v1", kind: "AdmissionReview", response: verdict }
        : { apiVersion: "v1", kind: "APIResourceList", resources: [] };
    response.writeHead(200, { "content-type": "application/json" }).end(JSON.stringify(document));
  });
});
await once(backend.listen(0, "127.0.0.1"), "listening");
const { port } = backend.address() as AddressInfo;
t.teardown(() => backend.close().closeAllConnections());

t.test("a webhook's caBundle", async (t) => {
  const client = webhookClient(systemPlatform, { store: {} as ResourceStore, rng: seededRng(1) });
  t.teardown(() => client.close());
  const post = (pem: string) => client.post({ url: `https://127.0.0.1:${port}`, caBundle: btoa(pem) }, {}, 20_000);
  for (const [name, { cert }] of Object.entries(trusted)) t.match(await post(cert), { kind: "AdmissionReview" }, name);
  for (const [name, { cert }] of Object.entries(untrusted)) {
    await t.rejects(post(cert), /x509: certificate signed by unknown authority$/, name);
  }
});

t.test("the client CA file, also after a reload", async (t) => {
  const tls = { ...serving, clientCaPem: intermediate.cert };
  const server = await startTestServer({ tls });
  t.teardown(() => server.close());
  const statusWith = async (client: object): Promise<number> => {
    const dispatcher = new Agent({ connect: { ca: testCa.certificatePem, ...client } });
    const { statusCode } = await request(`${server.url}/api`, { dispatcher });
    await dispatcher.destroy();
    return statusCode;
  };
  t.equal(await statusWith(leaf), 200, "an intermediate at start");
  for (const [name, { cert }] of Object.entries({ ...trusted, ...untrusted })) {
    tls.clientCaPem = cert;
    t.equal(await statusWith(chain), name in trusted ? 200 : 401, name);
  }
  tls.clientCaPem = leaf.cert;
  t.equal(await statusWith(signedByLeaf), 401, "a trusted leaf cannot issue certificates");
});

t.test("a change of the client CA file closes only the connections that it no longer trusts", async (t) => {
  const tls = { ...serving, clientCaPem: intermediate.cert };
  const server = await startTestServer({ tls });
  t.teardown(() => server.close());
  const open = async () => {
    const session = connect(server.url, { ca: testCa.certificatePem, ...chain }).on("error", () => undefined);
    await once(session, "remoteSettings");
    t.teardown(() => session.destroy());
    return session;
  };
  const statusOn = async (session: ClientHttp2Session): Promise<unknown> => {
    const [headers] = (await once(session.request({ ":path": "/api" }).resume(), "response")) as [JsonObject];
    return headers[":status"];
  };
  const first = await open();
  for (const name of ["leaf", "root"] as const) {
    tls.clientCaPem = trusted[name].cert;
    // A new connection makes the server read the change.
    t.equal(await statusOn(await open()), 200, `a new connection under the ${name}`);
    t.equal(await statusOn(first), 200, `an open connection under the ${name}`);
  }
  tls.clientCaPem = sibling.cert;
  await waitFor(() => Promise.resolve(first.destroyed), {
    what: "the client of the dropped root's intermediate is disconnected",
  });
});

t.test("an ExternalName Service", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  const spec = { type: "ExternalName", externalName: "localhost" };
  await call("POST", "/api/v1/namespaces/default/services", { metadata: { name: "backend" }, spec });
  const service = { namespace: "default", name: "backend", port };
  const apiServices = "/apis/apiregistration.k8s.io/v1/apiservices";
  const availability = async (group: string, trust: JsonObject): Promise<string> => {
    const api = { group, version: "v1", groupPriorityMinimum: 100, versionPriority: 1, service, ...trust };
    await call("POST", apiServices, { metadata: { name: `v1.${group}` }, spec: api });
    let message = "";
    await waitFor(
      async () => {
        const { status } = (await call("GET", `${apiServices}/v1.${group}`)).body as {
          status?: { conditions?: JsonObject[] };
        };
        message = textAt(status?.conditions?.[0], "message");
        return message !== "";
      },
      { what: "the APIService has a condition" },
    );
    return message;
  };
  t.equal(await availability("leaf.example", { caBundle: btoa(leaf.cert) }), "all checks passed");
  t.match((await call("GET", "/apis/leaf.example/v1")).body, { kind: "APIResourceList" });
  t.match(await availability("sibling.example", { caBundle: btoa(sibling.cert) }), /unknown authority$/);
  t.match(await availability("unverified.example", { insecureSkipTLSVerify: true }), "is a loopback or link-local");
  const proxied = await call("GET", `/api/v1/namespaces/default/services/https:backend:${port}/proxy/`);
  t.equal(proxied.statusCode, 503, "the Service proxy does not follow it");

  await call("POST", "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations", {
    metadata: { name: "external" },
    webhooks: [
      {
        name: "hook.example.com",
        admissionReviewVersions: ["v1"],
        sideEffects: "None",
        rules: [{ apiGroups: [""], apiVersions: ["v1"], operations: ["CREATE"], resources: ["configmaps"] }],
        clientConfig: { service, caBundle: btoa(leaf.cert) },
      },
    ],
  });
  await waitFor(
    async () => {
      const { headers } = await call("POST", "/api/v1/namespaces/default/configmaps?dryRun=All", configMap("a"));
      return String(headers["warning"]).includes("called");
    },
    { what: "the webhook is called" },
  );
});
