import { once } from "node:events";
import type { RequestListener } from "node:http";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import t, { type Test } from "tap";
import { resourceRefs } from "@triarch/client";
import { clusterPaths, type Topology } from "@triarch/host-files";
import { createCa, issueCertificate } from "@triarch/pki";
import { systemPlatform } from "@triarch/platform";
import { ifExists, isApiReady, listObjects, objectKey, serverClient } from "../src/index.ts";

const validity = { nowMs: Date.now(), validityDays: 1 };
const ca = await createCa({ commonName: "ca", ...validity });
const pair = await issueCertificate(ca, {
  commonName: "admin",
  ipAddresses: ["127.0.0.1"],
  usages: ["client", "server"],
  ...validity,
});
const root = t.testdir({
  pki: { "ca.crt": ca.certificatePem, "admin.crt": pair.certificatePem, "admin.key": pair.keyPem },
});

async function serve(t: Test, listener: RequestListener): Promise<Topology> {
  const server = createServer({ cert: pair.certificatePem, key: pair.keyPem }, listener).listen(0, "127.0.0.1");
  await once(server, "listening");
  t.teardown(() => server.close().closeAllConnections());
  const api = [`https://127.0.0.1:${(server.address() as AddressInfo).port}`];
  return { paths: clusterPaths(root), urls: { api }, servers: [{ name: "s1" }] } as unknown as Topology;
}

t.test("a 404 is an error for a write, for a list and for readiness", async (t) => {
  const topology = await serve(t, (_request, response) => response.writeHead(404).end("404 page not found"));
  const kube = serverClient(systemPlatform, topology);
  await t.rejects(kube.update(resourceRefs.nodes, { metadata: { name: "a1" } }), { name: "ApiError", code: 404 });
  await t.rejects(listObjects(kube, resourceRefs.nodes), { name: "ApiError", code: 404 });
  t.equal(await ifExists(kube.get(resourceRefs.nodes, { name: "a1" })), undefined);
  t.equal(await isApiReady(topology, "s1", { platform: systemPlatform }), false);
});

t.test("a page of more than 4 MiB is read again in parts, as the impersonated user", async (t) => {
  const nodes = [1, 2, 3, 4, 5].map((n) => ({
    metadata: { name: `a${n}`, annotations: { large: "x".repeat(1 << 20) } },
  }));
  const users = new Set<unknown>();
  const topology = await serve(t, (request, response) => {
    users.add(request.headers["impersonate-user"]);
    const query = new URL(request.url ?? "", "https://api.test").searchParams;
    const from = Number(query.get("continue"));
    const to = from + Number(query.get("limit"));
    response.end(
      JSON.stringify({ metadata: { continue: to < nodes.length ? String(to) : "" }, items: nodes.slice(from, to) }),
    );
  });
  const listed = await listObjects(serverClient(systemPlatform, topology, { user: "controller" }), resourceRefs.nodes);
  t.strictSame(
    listed.map(({ metadata }) => metadata?.name),
    ["a1", "a2", "a3", "a4", "a5"],
  );
  t.strictSame([...users], ["controller"]);
});

t.test("a write without a response has an unknown outcome, and is not repeated", async (t) => {
  let requests = 0;
  const topology = await serve(t, (request) => {
    requests += 1;
    request.socket.destroy();
  });
  await t.rejects(serverClient(systemPlatform, topology).create(resourceRefs.nodes, {}), {
    name: "TransportError",
    notSent: false,
  });
  t.equal(requests, 1);
});

t.test("writes in a row share a connection, and one that loses it is not repeated", async (t) => {
  const ports: unknown[] = [];
  const topology = await serve(t, ({ socket }, response) => {
    if (ports.push(socket.remotePort) < 3) response.end("{}");
    else socket.destroy();
  });
  const write = () => serverClient(systemPlatform, topology).create(resourceRefs.nodes, {});
  await write();
  await write();
  await t.rejects(write(), { name: "TransportError", notSent: false });
  t.strictSame(ports, [ports[0], ports[0], ports[0]]);
});

t.test("a silent server fails the request at its deadline", async (t) => {
  const kube = serverClient(systemPlatform, await serve(t, () => undefined), { timeoutMs: 50 });
  await t.rejects(kube.list(resourceRefs.nodes), { name: "TransportError", message: "no response in 0.05 s" });
});

t.test("a name that would address a collection or another object is rejected", (t) => {
  for (const name of ["", ".", "..", "a/status", "a?watch=1"])
    t.throws(() => objectKey(name), /is not the name of an object/);
  t.end();
});
