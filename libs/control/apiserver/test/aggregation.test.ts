// Aggregated API servers: merged discovery, identity headers, and servers that do not respond.
import { connect } from "node:tls";
import t from "tap";
import { isObject, listAt, objectAt, textAt } from "@triarch/apimachinery";
import { request as send } from "undici";
import { waitFor } from "@triarch/test-support";
import { identityHeaders } from "../src/aggregation/front-proxy.ts";
import { frontProxy, group, ownAddress, startAggregatedServer } from "./support/aggregated-server.ts";
import { startTestServer, type TestServer, testCa, token } from "./support/test-server.ts";

const skip = ownAddress === undefined ? "this machine has no address but loopback" : false;
const apiService = `/apis/apiregistration.k8s.io/v1/apiservices/v1.${group}`;
const loads = `/apis/${group}/v1/namespaces/default/loads`;

async function awaitCondition({ call }: TestServer, wanted: string): Promise<string> {
  let message = "";
  await waitFor(
    async () => {
      const { body } = await call("GET", apiService);
      const [condition] = listAt(objectAt(body, "status") ?? {}, "conditions").filter(isObject);
      message = textAt(condition, "message");
      return textAt(condition, "reason") === wanted;
    },
    { what: `the API is ${wanted}` },
  );
  return message;
}

t.test("requests are forwarded with the user's identity and without forged headers", { skip }, async (t) => {
  const server = await startTestServer({ frontProxy });
  t.teardown(() => server.close());
  const { call } = server;
  const aggregated = await startAggregatedServer(t, call);
  await awaitCondition(server, "Passed");
  aggregated.respond = (request, response) => {
    const parts: Buffer[] = [];
    request.on("data", (part: Buffer) => parts.push(part));
    request.on("end", () => response.writeHead(201, { "x-own": "1" }).end(Buffer.concat(parts)));
  };
  const forged = { "X-Remote-User": "system:admin", "x-remote-group": "system:masters", "x-remote-extra-a": "b" };
  const created = await call("POST", `${loads}?dryRun=All`, { a: "ü" }, forged);
  t.match(created, { statusCode: 201, body: { a: "ü" }, headers: { "x-own": "1" } });
  const [forwarded] = aggregated.requests;
  t.equal(forwarded?.method, "POST");
  t.equal(forwarded?.url, `${loads}?dryRun=All`);
  t.match(forwarded?.headers, { "x-remote-user": "admin", "x-remote-uid": "admin", authorization: undefined });
  const groups = forwarded?.rawHeaders.filter((_, i, all) => all[i - 1] === "X-Remote-Group");
  t.strictSame(groups, ["system:masters", "system:authenticated"], "a header for each");
  t.equal(forwarded?.headers["x-remote-extra-a"], undefined);

  t.equal((await call("GET", `${loads}/b`, undefined, { "Impersonate-User": "zoe" })).statusCode, 403);
  t.equal(aggregated.requests.length, 1, "who may not does not get there");
});

t.test("non-ASCII names and keys are encoded as Go encodes them", (t) => {
  const headers = identityHeaders({ name: "zoë", uid: "", groups: [], extra: { "example.com/Scope%": ["x", "y"] } });
  t.strictSame(headers, { "X-Remote-User": "zo\u00c3\u00ab", "X-Remote-Extra-example.com%2FScope%25": ["x", "y"] });
  t.end();
});

t.test("discovery has both servers' resources", { skip }, async (t) => {
  const server = await startTestServer({ frontProxy });
  t.teardown(() => server.close());
  const { call } = server;
  await startAggregatedServer(t, call);
  await awaitCondition(server, "Passed");
  const groups = listAt((await call("GET", "/apis")).body, "groups").filter(isObject);
  t.match(groups.at(-1), { name: group, preferredVersion: { groupVersion: `${group}/v1` } });
  t.match((await call("GET", `/apis/${group}`)).body, { kind: "APIGroup", versions: [{ version: "v1" }] });
  t.match((await call("GET", `/apis/${group}/v1`)).body, {
    kind: "APIResourceList",
    resources: [{ name: "loads" }, {}],
  });
  const accept = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList";
  const items = listAt((await call("GET", "/apis", undefined, { accept })).body, "items").filter(isObject);
  t.match(items.at(-1), {
    metadata: { name: group },
    versions: [
      {
        version: "v1",
        freshness: "Current",
        resources: [
          {
            resource: "loads",
            scope: "Namespaced",
            singularResource: "load",
            shortNames: ["ld"],
            responseKind: { kind: "Load" },
            subresources: [{ subresource: "status", verbs: ["get"] }],
          },
        ],
      },
    ],
  });
  const { paths } = (await call("GET", "/openapi/v3")).body;
  t.match(paths, { [`apis/${group}/v1`]: { serverRelativeURL: `/openapi/v3/apis/${group}/v1` } });
});

t.test("a watch comes line by line, and a subresource may be upgraded", { skip }, async (t) => {
  const server = await startTestServer({ frontProxy });
  t.teardown(() => server.close());
  const aggregated = await startAggregatedServer(t, server.call);
  await awaitCondition(server, "Passed");
  let end = (): void => undefined;
  aggregated.respond = (_request, response) => {
    response.write('{"type":"ADDED"}\n');
    end = () => void response.end('{"type":"DELETED"}\n');
  };
  const headers = { authorization: `Bearer ${token}` };
  const watch = await send(`${server.url}${loads}?watch=1`, { dispatcher: server.agent, headers });
  const lines: string[] = [];
  for await (const part of watch.body as AsyncIterable<Buffer>) {
    lines.push(part.toString());
    end();
  }
  t.strictSame(lines, ['{"type":"ADDED"}\n', '{"type":"DELETED"}\n']);

  const { hostname, port } = new URL(server.url);
  const socket = connect({
    host: hostname,
    port: Number(port),
    ca: testCa.certificatePem,
    ALPNProtocols: ["http/1.1"],
  });
  t.teardown(() => socket.destroy());
  socket.write(
    `GET ${loads}/a/console HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer ${token}\r\nConnection: Upgrade\r\nUpgrade: echo\r\n\r\nhello`,
  );
  let text = "";
  for await (const part of socket as AsyncIterable<Buffer>) {
    text += part.toString();
    if (text.endsWith("hello")) break;
  }
  t.match(text, /^HTTP\/1.1 101 [^]*\r\n\r\nhello$/);
  t.match(aggregated.requests.at(-1)?.headers, { "x-remote-user": "admin", authorization: undefined });
});

t.test("a server that does not respond or has the wrong certificate gets no requests", { skip }, async (t) => {
  const server = await startTestServer({ frontProxy });
  t.teardown(() => server.close());
  const { call } = server;
  const other = Buffer.from(frontProxy.caPem).toString("base64");
  const aggregated = await startAggregatedServer(t, call, { caBundle: other });
  t.match(await awaitCondition(server, "FailedDiscoveryCheck"), /failing or missing response from https:.*certificate/);
  t.match(await call("GET", loads), { statusCode: 503, text: "service unavailable\n" });
  const merge = { "content-type": "application/merge-patch+json" };
  await call("PATCH", apiService, { spec: { caBundle: null, insecureSkipTLSVerify: true } }, merge);
  await awaitCondition(server, "Passed");
  t.equal((await call("GET", loads)).statusCode, 200);
  aggregated.isHealthy = false;
  await call("PATCH", apiService, { spec: { versionPriority: 11 } }, merge);
  t.match(await awaitCondition(server, "FailedDiscoveryCheck"), /bad status from .*: 500/);
  aggregated.isHealthy = true;
  await awaitCondition(server, "Passed");
  await call("DELETE", apiService);
  await waitFor(async () => (await call("GET", loads)).statusCode === 404, { what: "its paths are gone" });
});

t.test("the trusted CAs are published for aggregated servers", async (t) => {
  const server = await startTestServer({ frontProxy });
  t.teardown(() => server.close());
  const path = "/api/v1/namespaces/kube-system/configmaps/extension-apiserver-authentication";
  t.match((await server.call("GET", path)).body, {
    data: {
      "client-ca-file": testCa.certificatePem,
      "requestheader-client-ca-file": frontProxy.caPem,
      "requestheader-allowed-names": '["front-proxy-client"]',
      "requestheader-username-headers": '["X-Remote-User"]',
    },
  });
  const role =
    "/apis/rbac.authorization.k8s.io/v1/namespaces/kube-system/roles/extension-apiserver-authentication-reader";
  t.equal((await server.call("GET", role)).statusCode, 200);
});

t.test("servers that disagree about an APIService do not keep overwriting its status", { skip }, async (t) => {
  const server = await startTestServer({ frontProxy });
  const untrusted = await startTestServer({ memory: server.store }); // it is rejected without our certificate
  t.teardown(async () => {
    await untrusted.close();
    await server.close();
  });
  await startAggregatedServer(t, server.call);
  await awaitCondition(server, "FailedDiscoveryCheck");
  await waitFor(
    async () => {
      return (await server.call("GET", loads)).statusCode === 200;
    },
    { what: "who knows the other server sends requests" },
  );
  t.equal((await untrusted.call("GET", loads)).statusCode, 503);
  const revisionOf = async (): Promise<number> =>
    Number(objectAt((await server.call("GET", apiService)).body, "metadata")?.["resourceVersion"]);
  const before = await revisionOf();
  for (let i = 0; i < 50; i++) await server.call("GET", "/api/v1/nodes");
  t.ok((await revisionOf()) - before <= 4, "not with every change of the other");
});
