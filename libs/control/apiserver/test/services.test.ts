// Cluster IPs and node ports are allocated only once across servers, and are released.
import t from "tap";
import { addressBits, formatIp, type JsonObject, listAt, objectAt, textAt } from "@triarch/apimachinery";
import { seededRng, systemClock } from "@triarch/base";
import { memoryStore } from "@triarch/etcd-server";
import { contains, parseServiceCidr, randomAddress } from "../src/services/service-cidr.ts";
import { startTestServer } from "./support/test-server.ts";

const services = "/api/v1/namespaces/default/services";
const service = (name: string, spec: JsonObject = {}): JsonObject => ({
  apiVersion: "v1",
  kind: "Service",
  metadata: { name },
  spec: { ports: [{ port: 80 }], ...spec },
});
const clusterIp = (body: JsonObject): string => textAt(objectAt(body, "spec"), "clusterIP");
const nodePort = (body: JsonObject): unknown =>
  (listAt(objectAt(body, "spec") ?? {}, "ports")[0] as JsonObject)["nodePort"];

// Requested ports and addresses are in the static bands, so that no random allocation takes one first.
t.test("ranges", async (t) => {
  const cidr = parseServiceCidr("10.96.0.0/16");
  t.same(
    [cidr.first, cidr.last, cidr.dynamicFirst].map((bits) => formatIp("IPv4", bits)),
    ["10.96.0.1", "10.96.255.254", "10.96.1.1"],
  );
  t.equal(contains(cidr, addressBits("10.97.0.1")), false);
  const rng = seededRng(1);
  t.ok(
    Array.from({ length: 1000 }, () => randomAddress(cidr, rng)).every(
      (address) => address >= cidr.dynamicFirst && address <= cidr.last,
    ),
  );
  for (const bad of ["10.96.0.0", "10.96.0.1/16", "10.96.0.0/4", "x/16", "10.96.0.300/24"]) {
    t.throws(() => parseServiceCidr(bad), /service CIDR/, bad);
  }
});

t.test("two servers never give out the same address or port", async (t) => {
  const memory = memoryStore({ clock: systemClock });
  const options = { memory, serviceCidr: "10.96.0.0/26" };
  const servers = [await startTestServer(options), await startTestServer(options)] as const;
  t.teardown(() => Promise.all(servers.map((server) => server.close())));
  const responses = await Promise.all(
    Array.from({ length: 40 }, (_, i) =>
      servers[i % 2 === 0 ? 0 : 1].call("POST", services, service(`s${i}`, { type: "NodePort" })),
    ),
  );
  const bodies = responses.map((response) => response.body);
  t.same([...new Set(responses.map((response) => response.statusCode))], [201]);
  t.equal(new Set(bodies.map(clusterIp)).size, 40);
  t.equal(new Set(bodies.map(nodePort)).size, 40);
  // 62 addresses: one for the API, 40 taken, so 21 are left.
  const more = await Promise.all(
    Array.from({ length: 25 }, (_, i) => servers[0].call("POST", services, service(`m${i}`))),
  );
  t.equal(more.filter(({ statusCode }) => statusCode === 201).length, 21);
  t.match(more.find(({ statusCode }) => statusCode !== 201)?.body["message"], /range is full/);
  await servers[1].call("DELETE", `${services}/s0`);
  const again = await servers[0].call("POST", services, service("again"));
  t.equal(clusterIp(again.body), clusterIp(bodies[0] ?? {}), "the freed address is the only one left");
});

t.test("explicit values, conflicts, and release after a failed write", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  t.equal(clusterIp((await call("POST", services, service("a", { clusterIP: "10.96.0.77" }))).body), "10.96.0.77");
  t.match(
    (await call("POST", services, service("b", { clusterIP: "10.96.0.77" }))).body["message"],
    /provided IP is already allocated/,
  );
  t.match(
    (await call("POST", services, service("b", { clusterIP: "10.1.1.1" }))).body["message"],
    /does not match the current range/,
  );
  t.match((await call("GET", "/apis/networking.k8s.io/v1/ipaddresses/10.96.0.77")).body, {
    spec: { parentRef: { resource: "services", name: "a" } },
  });
  t.match((await call("POST", services, service("h", { clusterIP: "None" }))).body, {
    spec: { clusterIP: "None", clusterIPs: ["None"] },
  });
  const port = (name: string, nodePort: number) =>
    call("POST", services, service(name, { type: "NodePort", ports: [{ port: 80, nodePort }] }));
  t.equal((await port("p1", 30_000)).statusCode, 201);
  t.match((await port("p2", 30_000)).body["message"], /provided port is already allocated/);
  t.match((await port("p2", 80)).body["message"], /provided port is not in the valid range/);
  t.equal((await call("POST", services, service("a"))).body["reason"], "AlreadyExists");
  // The rejected services' addresses are free again. Only those of the API, a and p1 are held.
  const held = (await call("GET", "/apis/networking.k8s.io/v1/ipaddresses")).body["items"] as readonly unknown[];
  t.equal(held.length, 3);
  const merge = { "content-type": "application/merge-patch+json" };
  const changed = await call("PATCH", `${services}/a`, { spec: { type: "NodePort" } }, merge);
  t.match(changed.body, { spec: { clusterIP: "10.96.0.77" } });
  t.type(nodePort(changed.body), "number");
  await call("DELETE", `${services}/p1`);
  t.equal((await port("p3", 30_000)).statusCode, 201, "a deleted service's port is free");
  const put = await call("PUT", `${services}/by-put`, service("by-put"));
  t.match([put.statusCode, clusterIp(put.body)], [201, /^10\.96\./], "a PUT that creates allocates too");
  const moved = await call("PATCH", `${services}/by-put`, { spec: { clusterIP: "10.96.0.78" } }, merge);
  t.match(moved.body["message"], /may not change once set/);
});

t.test("duplicate and unavailable node ports are reported before other errors", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  const merge = { "content-type": "application/merge-patch+json" };
  const make = (name: string, ports: readonly JsonObject[], spec: JsonObject = {}) =>
    call("POST", services, service(name, { type: "NodePort", ports, ...spec }));
  const nodePorts = (body: JsonObject): readonly unknown[] =>
    listAt(objectAt(body, "spec") ?? {}, "ports").map((port) => (port as JsonObject)["nodePort"]);

  const dns = { name: "dns", port: 53, nodePort: 30_053 };
  const shared = await make("shared", [dns, { name: "udp", port: 53, protocol: "UDP" }]);
  t.strictSame(nodePorts(shared.body), [30_053, 30_053], "one port for both protocols of a port");
  const twice = [
    { name: "a", port: 80, nodePort: 30_080 },
    { name: "b", port: 81, protocol: "UDP", nodePort: 30_080 },
  ];
  t.match((await make("twice", twice)).body, {
    code: 422,
    details: { causes: [{ field: "spec.ports[1].nodePort", message: /30080: provided port is already allocated/ }] },
  });
  t.match(
    (await make("wrong", [{ port: 0, nodePort: 80 }])).body["message"],
    /provided port is not in the valid range/,
  );
  t.equal((await make("again", twice.slice(0, 1))).statusCode, 201, "the rejected services released their ports");

  const local = { type: "LoadBalancer", externalTrafficPolicy: "Local" };
  const taken = await make("health", [{ port: 80 }], { ...local, healthCheckNodePort: 30_080 });
  t.match(taken.body, { code: 500, message: /failed to allocate requested HealthCheck NodePort 30080: provided port/ });
  const balanced = await make("lb", [{ port: 80 }], { ...local, healthCheckNodePort: 30_081 });
  t.match(balanced.body, { spec: { healthCheckNodePort: 30_081 } });
  const moved = await call("PATCH", `${services}/lb`, { spec: { healthCheckNodePort: 30_082 } }, merge);
  t.match(moved.body["message"], /spec.healthCheckNodePort: Forbidden: field is immutable/);
  await call("PATCH", `${services}/lb`, { spec: { externalTrafficPolicy: "Cluster" } }, merge);
  t.equal((await make("free", [{ port: 80, nodePort: 30_081 }])).statusCode, 201, "no checks, no port for them");

  const without = service("lb", { type: "LoadBalancer", allocateLoadBalancerNodePorts: false });
  t.strictSame(nodePorts((await call("PUT", `${services}/lb`, without)).body), [undefined]);
});

t.test("a service moves between types and keeps only what its type has", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  const merge = { "content-type": "application/merge-patch+json" };
  const patch = async (spec: JsonObject): Promise<JsonObject> =>
    objectAt((await call("PATCH", `${services}/s`, { spec }, merge)).body, "spec") ?? {};
  const first = clusterIp((await call("POST", services, service("s", { clusterIP: "10.96.0.99" }))).body);
  t.equal(first, "10.96.0.99");
  // The older field alone still names the address.
  const named = await patch({ type: "ExternalName", externalName: "a.example.com", clusterIPs: null });
  t.strictSame(Object.keys(named).sort(), ["externalName", "ports", "sessionAffinity", "type"]);
  t.equal((await call("GET", "/apis/networking.k8s.io/v1/ipaddresses/10.96.0.99")).statusCode, 404);
  const wrong = await call("PATCH", `${services}/s`, { spec: { internalTrafficPolicy: "Ask" } }, merge);
  t.match(wrong.body["message"], /spec.internalTrafficPolicy: Unsupported value: "Ask"/);
  const back = await patch({ type: "ClusterIP", externalName: null, clusterIP: "10.96.0.99" });
  t.match(back, { clusterIP: "10.96.0.99", clusterIPs: ["10.96.0.99"], ipFamilies: ["IPv4"] });
  const headless = await call("PATCH", `${services}/s`, { spec: { clusterIP: "None", clusterIPs: ["None"] } }, merge);
  t.match(headless.body["message"], /may not change once set/);
});

t.test("a deleted service releases its allocations, also after a finalizer delayed it", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  const held = service("held", { type: "NodePort", clusterIP: "10.96.0.88", ports: [{ port: 80, nodePort: 30_050 }] });
  const endpoints = "/api/v1/namespaces/default/endpoints";
  for (const finalizers of [[], ["example.com/balancer"]]) {
    const made = await call("POST", services, { ...held, metadata: { name: "held", finalizers } });
    t.equal(made.statusCode, 201, `finalizers: ${finalizers.join()}`);
    await call("POST", endpoints, { apiVersion: "v1", kind: "Endpoints", metadata: { name: "held" } });
    await call("DELETE", `${services}/held`);
    if (finalizers.length > 0) {
      t.equal((await call("GET", "/apis/networking.k8s.io/v1/ipaddresses/10.96.0.88")).statusCode, 200);
      const merge = { "content-type": "application/merge-patch+json" };
      await call("PATCH", `${services}/held`, { metadata: { finalizers: null } }, merge);
    }
    t.equal((await call("GET", `${endpoints}/held`)).statusCode, 404);
    t.equal((await call("GET", "/apis/networking.k8s.io/v1/ipaddresses/10.96.0.88")).statusCode, 404);
  }
  t.equal((await call("POST", services, held)).statusCode, 201);
});

t.test("ranges that are added serve addresses too", async (t) => {
  const server = await startTestServer({ serviceCidr: "10.96.0.0/30" });
  t.teardown(() => server.close());
  const { call } = server;
  t.match((await call("POST", services, service("one"))).body, { spec: { clusterIP: "10.96.0.2" } });
  t.match((await call("POST", services, service("two"))).body["message"], /range is full/);
  const ranges = "/apis/networking.k8s.io/v1/servicecidrs";
  const more = { apiVersion: "networking.k8s.io/v1", kind: "ServiceCIDR", metadata: { name: "more" } };
  await call("POST", ranges, { ...more, spec: { cidrs: ["10.97.0.0/24", "fd00::/112"] } });
  t.match((await call("POST", services, service("two"))).body, { spec: { clusterIP: /^10\.97\.0\./ } });
  const named = (name: string, clusterIP: string, query = "") =>
    call("POST", services + query, service(name, { clusterIP }));
  t.equal((await named("three", "10.97.0.3")).statusCode, 201);
  t.match((await named("x", "10.97.0.255")).body["message"], /not in the valid range. .* 10.97.0.0\/24/);
  t.match((await named("x", "10.98.0.1")).body["message"], /does not match the current range/);
  t.match((await named("x", "10.98.0.1", "?dryRun=All")).body["message"], /not in the valid range. .* 10.96.0.0\/30/);
  t.equal(
    (await named("x", "10.97.0.3", "?dryRun=All")).statusCode,
    201,
    "a dry run does not check whether it is allocated",
  );
  const status = {
    status: {
      conditions: [
        { type: "Ready", status: "False", reason: "Off", message: "", lastTransitionTime: "2026-01-01T00:00:00Z" },
      ],
    },
  };
  await call("PATCH", `${ranges}/more/status`, status, { "content-type": "application/merge-patch+json" });
  t.match((await call("POST", services, service("four"))).body["message"], /range is full/);
});

t.test("a dry run returns placeholder values without searching", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const ports = [
    { name: "a", port: 80 },
    { name: "b", port: 81 },
    { name: "c", port: 80, protocol: "UDP" },
  ];
  const spec = { type: "LoadBalancer", externalTrafficPolicy: "Local", ports };
  const dry = async (spec: JsonObject): Promise<JsonObject> =>
    (await server.call("POST", `${services}?dryRun=All`, service("dry", spec))).body;
  t.match(await dry(spec), {
    spec: {
      clusterIP: "10.96.0.0",
      ports: [{ nodePort: 32_769 }, { nodePort: 32_770 }, { nodePort: 32_769 }],
      healthCheckNodePort: 32_771,
    },
  });
  const named = { type: "NodePort", ports: [{ name: "a", port: 80, nodePort: 30_080 }, ports[1] ?? {}] };
  t.match(await dry(named), { spec: { ports: [{ nodePort: 30_080 }, { nodePort: 30_081 }] } });
});

t.test("servers with different ranges of node ports share one record, and skip reserved ports", async (t) => {
  const memory = memoryStore({ clock: systemClock });
  const usual = await startTestServer({ memory });
  const changed = await startTestServer({
    memory,
    nodePorts: { nodePortRange: { first: 29_998, last: 30_001 }, reservedNodePorts: [29_999] },
  });
  t.teardown(() => Promise.all([usual.close(), changed.close()]));
  const create = async (server: typeof usual, name: string, port = 0) =>
    (await server.call("POST", services, service(name, { type: "NodePort", ports: [{ port: 80, nodePort: port }] })))
      .body;
  await create(usual, "inside", 30_000);
  const outside = await create(usual, "outside", 31_000);
  t.match(await create(changed, "a", 29_999), { message: /reserved for the control plane/ });
  t.match(await create(changed, "a", 30_002), { message: /valid ports is 29998-30001/ });
  t.same(new Set([await create(changed, "a"), await create(changed, "b")].map(nodePort)), new Set([29_998, 30_001]));
  t.match(await create(changed, "c"), { message: /range is full/ });
  for (const port of [30_001, 31_000]) t.match(await create(usual, "c", port), { message: /already allocated/ });
  t.equal(
    nodePort((await changed.call("PUT", `${services}/outside`, outside)).body),
    31_000,
    "a Service keeps its port",
  );
  await changed.call("DELETE", `${services}/outside`);
  t.equal(nodePort(await create(usual, "c", 31_000)), 31_000);
});
