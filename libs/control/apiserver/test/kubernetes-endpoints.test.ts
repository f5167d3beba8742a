// The `kubernetes` service names the servers that serve, and only those.
import t from "tap";
import { isObject, type JsonObject, listAt, objectAt } from "@triarch/apimachinery";
import { systemClock, type Clock } from "@triarch/base";
import { memoryStore } from "@triarch/etcd-server";
import { systemPlatform } from "@triarch/platform";
import { FakeClock, waitFor } from "@triarch/test-support";
import { serverLeasePrefix, serverLeases, serverLeaseTtlSeconds } from "../src/bootstrap/server-leases.ts";
import { publishedAddress } from "../src/bootstrap/published-address.ts";
import { startTestServer, type TestServer } from "./support/test-server.ts";

const slicePath = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/kubernetes";
const endpointsPath = "/api/v1/namespaces/default/endpoints/kubernetes";

const textOf = (value: unknown): string => (typeof value === "string" ? value : "");

async function slice({ call }: TestServer): Promise<readonly string[]> {
  const { body } = await call("GET", slicePath);
  return listAt(body, "endpoints")
    .filter(isObject)
    .map((endpoint) => textOf(listAt(endpoint, "addresses")[0]));
}

async function endpoints({ call }: TestServer): Promise<readonly string[]> {
  const { body } = await call("GET", endpointsPath);
  const subset = listAt(body, "subsets")[0] as JsonObject | undefined;
  return listAt(subset ?? {}, "addresses")
    .filter(isObject)
    .map((address) => textOf(address["ip"]));
}

t.test("servers join and leave", async (t) => {
  // A clock that can be pushed forward: a dead server's lease ends without waiting for it.
  let aheadMs = 0;
  const clock: Clock = {
    nowMs: () => systemClock.nowMs() + aheadMs,
    monotonicMs: () => systemClock.monotonicMs() + aheadMs,
  };
  const memory = memoryStore({ clock });
  const firstServer = await startTestServer({ memory, advertise: { host: "192.0.2.1", port: 6443 } });
  const two = await startTestServer({ memory, advertise: { host: "192.0.2.2", port: 6443 } });
  t.teardown(() => firstServer.close());
  t.same(await slice(two), ["192.0.2.1", "192.0.2.2"]);
  t.same(await endpoints(two), ["192.0.2.1", "192.0.2.2"]);
  t.match((await firstServer.call("GET", "/api/v1/namespaces/default/services/kubernetes")).body, {
    spec: { clusterIP: "10.96.0.1", ports: [{ port: 443, targetPort: 6443 }] },
  });
  await two.close();
  t.same(await slice(firstServer), ["192.0.2.1"], "a graceful stop takes the address out");

  await serverLeases(memory, "192.0.2.3").renew();
  await waitFor(async () => (await slice(firstServer)).length === 2, { what: "a third server" });
  aheadMs = (serverLeaseTtlSeconds + 1) * 1000;
  memory.expireLeases();
  await waitFor(async () => (await slice(firstServer)).join() === "192.0.2.1", { what: "the dead one is out" });
  t.same(await endpoints(firstServer), ["192.0.2.1"]);
});

t.test("a restart does not change existing objects", async (t) => {
  const memory = memoryStore({ clock: systemClock });
  const first = await startTestServer({ memory });
  const paths = [
    "/api/v1/namespaces",
    "/apis/scheduling.k8s.io/v1/priorityclasses",
    "/api/v1/services",
    "/apis/networking.k8s.io/v1/servicecidrs",
  ];
  const read = async (server: TestServer) =>
    Promise.all(paths.map(async (path) => listAt((await server.call("GET", path)).body, "items")));
  const before = await read(first);
  t.same(
    before.map((items) => items.length),
    [4, 2, 1, 1],
  );
  await first.close();
  const second = await startTestServer({ memory });
  t.teardown(() => second.close());
  t.same(await read(second), before);
  t.match(objectAt((await second.call("GET", "/api/v1/namespaces/default")).body, "status"), { phase: "Active" });
});

t.test("a standalone server publishes a non-loopback address", async (t) => {
  const server = await startTestServer({ furnishesNamespaces: true });
  t.teardown(() => server.close());
  const address = publishedAddress(systemPlatform, "127.0.0.1");
  const expected = address === undefined ? [] : [address];
  t.same(await endpoints(server), expected);
  t.same(await slice(server), expected);
  const ports = [{ name: "https", port: Number(new URL(server.url).port), protocol: "TCP" }];
  t.match((await server.call("GET", slicePath)).body, { ports });
  const quiet = await startTestServer({ furnishesNamespaces: false });
  t.teardown(() => quiet.close());
  t.equal((await quiet.call("GET", endpointsPath)).statusCode, 404, "a server of a cluster that has no such address");

  const lo = { family: "IPv4", address: "127.0.0.1", internal: true };
  const six = { family: "IPv6", address: "2001:db8::1", internal: false };
  const local = { family: "IPv4", address: "169.254.7.7", internal: false };
  const eth = { family: "IPv4", address: "192.0.2.7", internal: false };
  for (const host of ["127.0.0.1", "0.0.0.0", "::"]) {
    t.equal(publishedAddress(systemPlatform, host, [lo, six, local, eth]), "192.0.2.7", host);
    t.equal(publishedAddress(systemPlatform, host, [lo, six, local]), undefined, host);
  }
  t.equal(
    publishedAddress(systemPlatform, "192.0.2.9", [lo, eth]),
    "192.0.2.9",
    "the address it listens on, where it is one",
  );
});

t.test("the Endpoints and the slice have different UIDs, also after an upgrade", async (t) => {
  const memory = memoryStore({ clock: systemClock });
  const uidsOn = async ({ call }: TestServer): Promise<string[]> => {
    const responses = await Promise.all([endpointsPath, slicePath].map((path) => call("GET", path)));
    return responses.map(({ body }) => textOf(objectAt(body, "metadata")?.["uid"]));
  };
  const first = await startTestServer({ memory, advertise: { host: "192.0.2.1", port: 6443 } });
  const [endpointsUid = "", sliceUid = ""] = await uidsOn(first);
  t.not(endpointsUid, sliceUid);
  await first.close();

  const key = "/registry/services/endpoints/default/kubernetes";
  const metadata = { namespace: "default", name: "kubernetes", uid: sliceUid };
  const value = Buffer.from(JSON.stringify({ apiVersion: "v1", kind: "Endpoints", metadata }));
  const expectedModRevision = (await memory.get(key)).rows[0]?.modRevision ?? 0;
  await memory.put({ key, value, expectedModRevision });
  const second = await startTestServer({ memory, advertise: { host: "192.0.2.1", port: 6443 } });
  t.teardown(() => second.close());
  const after = await uidsOn(second);
  t.notOk([endpointsUid, sliceUid].includes(after[0] ?? sliceUid), "the Endpoints have a new UID");
  t.equal(after[1], sliceUid, "the slice keeps its own");
});

t.test("a server whose own lease has expired does not empty the endpoints", async (t) => {
  const memory = memoryStore({ clock: systemClock });
  const server = await startTestServer({ memory, advertise: { host: "192.0.2.1", port: 6443 } });
  t.teardown(() => server.close());
  const list = memory.list.bind(memory);
  let emptyLists = 0;
  memory.list = async (...args) => {
    const result = await list(...args);
    if (args[0] !== serverLeasePrefix) return result;
    emptyLists += 1;
    return { ...result, rows: [] };
  };
  await waitFor(() => Promise.resolve(emptyLists >= 2), { what: "a finished reconciliation" });
  t.same(await slice(server), ["192.0.2.1"]);
});

t.test("a server's lease is renewed without a write, and written again once it has expired", async (t) => {
  const clock = new FakeClock();
  const memory = memoryStore({ clock });
  const leases = serverLeases(memory, "192.0.2.1");
  await leases.renew();
  const revision = await memory.readBarrier();
  for (let renewal = 0; renewal < 10; renewal++) {
    clock.advance(2_000);
    await leases.renew();
  }
  t.equal(await memory.readBarrier(), revision);
  t.same(await leases.list(), ["192.0.2.1"]);
  clock.advance((serverLeaseTtlSeconds + 1) * 1000);
  t.same(await leases.list(), []);
  await leases.renew();
  t.same(await leases.list(), ["192.0.2.1"]);
});
