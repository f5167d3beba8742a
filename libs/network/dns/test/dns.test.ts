// A real server on loopback, queried by Node's resolver, with a second server as its upstream.
import { createSocket } from "node:dgram";
import { Resolver } from "node:dns/promises";
import { connect } from "node:net";
import packet from "dns-packet";
import * as fc from "fast-check";
import t from "tap";
import type { EndpointSlice, ServiceSpec } from "@triarch/apimachinery";
import { seededRng } from "@triarch/base";
import {
  Forwarder,
  parseNameServers,
  rcodes,
  resolveQuestion,
  respondToMessage,
  startDnsServer,
  type Resolution,
  type ResolverOptions,
} from "@triarch/dns";
import { FakeClock } from "@triarch/test-support";

const host = "127.0.0.1";
const svc = (name: string): string => `${name}.prod.svc.k8s.test`;
const many = Array.from({ length: 200 }, (_, i) => `10.244.9.${i}`);
const specs: Record<string, ServiceSpec> = {
  web: { clusterIPs: ["10.96.0.7", "fd00:96::7"], ports: [{ name: "http", port: 80 }] },
  db: { clusterIPs: ["None"] },
  empty: { clusterIPs: ["None"] },
  external: { type: "ExternalName", externalName: "www.example.test." },
  long: { type: "ExternalName", externalName: `${"a".repeat(200)}.test` },
  loop: { type: "ExternalName", externalName: svc("loop") },
};
const slice: EndpointSlice = {
  addressType: "IPv4",
  ports: [{ name: "sql", port: 5432 }],
  endpoints: [
    { addresses: ["10.244.0.2"], hostname: "db-0" },
    { addresses: ["10.244.0.3"] },
    { addresses: ["10.244.0.4"], hostname: "db-2", conditions: { ready: false } },
  ],
};

const forwarded: string[] = [];
const serve = (resolve: (question: packet.Question) => Promise<Resolution>) =>
  startDnsServer({ host, port: 0, resolve, onError: () => undefined });
const refusing = await serve(() => Promise.resolve({ rcode: rcodes.refused }));
const upstream = await serve(({ name }) => {
  forwarded.push(name);
  const ips = name === "large.test" ? many : ["192.0.2.1"];
  return Promise.resolve({
    rcode: name === "broken.test" ? rcodes.servFail : 0,
    answers: ips.map((data) => ({ type: "A", name, ttl: 20, data })),
  });
});
const clock = new FakeClock();
const forwarder = new Forwarder({
  clock,
  timeoutMs: 30_000,
  servers: () => [refusing, upstream].map(({ port }) => ({ host, port })),
});
const zone: ResolverOptions = {
  domain: "k8s.test",
  serverIps: ["10.96.0.10"],
  source: {
    service: (key) => {
      const name = key.replace("prod/", "");
      return specs[name] && { metadata: { namespace: "prod", name }, spec: specs[name] };
    },
    slicesOf: (key) => (key === "prod/db" ? [slice] : []),
    hasServicesIn: (namespace) => namespace === "prod",
    servicesAt: () => ["prod/web", "prod/db"],
  },
  isLoaded: () => true,
  isClusterAddress: (ip) => ip.startsWith("10."),
  forward: (question) => forwarder.resolve(question),
  rng: seededRng(1),
};
const server = await serve((question) => resolveQuestion(zone, question));
t.teardown(() => [server, upstream, refusing].forEach((running) => running.close()));

/** A new resolver each time, so that it has no cache of its own. */
function dns(): Resolver {
  const resolver = new Resolver();
  resolver.setServers([`${host}:${server.port}`]);
  return resolver;
}

t.test("cluster records", async (t) => {
  t.same(await dns().resolve4(svc("WEB")), ["10.96.0.7"]);
  t.same(await dns().resolve6(svc("web")), ["fd00:96::7"]);
  t.has(await dns().resolveSrv(svc("_http._tcp.web")), [{ name: svc("web"), port: 80 }]);
  t.same((await dns().resolve4(svc("db"))).sort(), ["10.244.0.2", "10.244.0.3"]);
  t.same(await dns().resolve4(svc("db-0.db")), ["10.244.0.2"]);
  t.same((await dns().resolveSrv(svc("_sql._tcp.db"))).map(({ name }) => name).sort(), [
    svc("10-244-0-3.db"),
    svc("db-0.db"),
  ]);
  t.same(await dns().resolve4("10-244-5-5.prod.pod.k8s.test"), ["10.244.5.5"]);
  t.same(await dns().resolve4("kube-dns.kube-system.svc.k8s.test"), ["10.96.0.10"]);
  t.same(await dns().reverse("fd00:96::7"), [svc("web")]);
  t.same(await dns().resolvePtr("2.0.244.10.in-addr.arpa"), [svc("db-0.db")]);
});

t.test("missing names and missing types differ, and neither is forwarded", async (t) => {
  for (const name of ["none", "empty", "db-2.db", "_http._udp.web"])
    await t.rejects(dns().resolve4(svc(name)), { code: "ENOTFOUND" }, name);
  await t.rejects(dns().resolvePtr("9.9.9.10.in-addr.arpa"), { code: "ENOTFOUND" });
  await t.rejects(dns().resolve6(svc("db")), { code: "ENODATA" });
  t.same(await resolveQuestion({ ...zone, isLoaded: () => false }, { type: "A", name: svc("web") }), {
    rcode: rcodes.servFail,
  });
  t.same(forwarded, []);
});

t.test("forwarding", async (t) => {
  t.same(await dns().resolve4(svc("external")), ["192.0.2.1"], "follows an ExternalName, past a refusing server");
  clock.advance(5000);
  t.same(await dns().resolve4("www.example.test", { ttl: true }), [{ address: "192.0.2.1", ttl: 15 }]);
  t.equal(forwarded.length, 1, "caches");
  clock.advance(15_000);
  await dns().resolve4("www.example.test");
  t.equal(forwarded.length, 2, "until the TTL ends");
  t.same(await dns().resolve4("large.test"), many, "falls back to TCP on both sides");
  await t.rejects(dns().resolve4("broken.test"), { code: "ESERVFAIL" });
  t.equal((await resolveQuestion(zone, { type: "A", name: svc("loop") })).answers?.length, 9, "ends an alias loop");
});

t.test("a name that DNS cannot carry never corrupts a response", async (t) => {
  await t.rejects(dns().resolveCname(svc("long")), { code: "ESERVFAIL" });
  const label = fc.constantFrom(
    "a",
    "",
    "a b",
    "\n",
    "\0",
    "é".repeat(31),
    "é".repeat(32),
    "a".repeat(63),
    "a".repeat(200),
  );
  const names = fc.array(label, { minLength: 1, maxLength: 6 }).map((labels) => `${labels.join(".")}.test`);
  const query = packet.encode({ questions: [{ type: "SRV", name: "q.test" }] });
  const outcomes = new Set<number>();
  const property = fc.property(names, async (name) => {
    const answers: packet.Answer[] = [
      { type: "CNAME", name: "q.test", data: name },
      { type: "SRV", name: "q.test", data: { target: name, port: 1 } },
      { type: "A", name, data: "192.0.2.1" },
    ];
    const resolve = async () => ({ rcode: rcodes.noError, answers });
    const bytes = await respondToMessage(query, "tcp", { resolve, onError: (error) => t.error(error) });
    const decoded = packet.decode(bytes ?? Buffer.alloc(0)).answers ?? [];
    outcomes.add(decoded.length);
    return decoded.every((record) => JSON.stringify(record).includes(JSON.stringify(name)));
  });
  await fc.assert(property, { seed: 20, numRuns: 1000 });
  t.same([...outcomes].sort(), [0, 3], "each name arrives intact or not at all");
});

t.test("a TCP client that never completes a query is disconnected", { timeout: 20_000 }, async (t) => {
  const resolve = async () => ({ rcode: rcodes.noError });
  const strict = await startDnsServer({
    host,
    port: 0,
    resolve,
    onError: (error) => t.error(error),
    exchangeTimeoutMs: 300,
  });
  const socket = connect(strict.port, host).on("error", () => undefined);
  const timer = setInterval(() => socket.write("\x0f"), 20);
  t.teardown(() => {
    clearInterval(timer);
    strict.close();
  });
  await t.resolves(new Promise((closed) => socket.resume().once("close", closed)));
});

t.test("damaged queries do not stop the server", async (t) => {
  await using socket = createSocket("udp4");
  const query = packet.encode({ questions: [{ type: "A", name: svc("web") }] });
  for (const [offset, byte] of await fc.sample(fc.tuple(fc.nat(query.length - 1), fc.nat(255)), {
    seed: 1,
    numRuns: 100,
  })) {
    await new Promise((resolve) => socket.send(query.with(offset, byte), server.port, host, resolve));
  }
  t.same(await dns().resolve4(svc("web")), ["10.96.0.7"]);
  t.same(parseNameServers("# nameserver 192.0.2.9\r\nnameserver 127.0.0.53;x\r\nnameserver no\r\n"), [
    { host: "127.0.0.53", port: 53 },
  ]);
});

t.test("names are compressed, so that common responses fit in 512 bytes", async (t) => {
  const respond = async (name: string, answers: packet.Answer[], transport: "udp" | "tcp" = "udp") => {
    const query = packet.encode({ type: "query", id: 7, questions: [{ type: "A", name }] });
    const resolve = async () => ({ rcode: rcodes.noError, answers });
    const bytes = await respondToMessage(query, transport, { resolve, onError: (error) => t.error(error) });
    const { flag_tc: isTruncated, answers: decoded = [] } = packet.decode(bytes ?? Buffer.alloc(0));
    const records = decoded.map((record) => ({
      type: record.type,
      name: record.name,
      data: "data" in record && record.data,
    }));
    return { sizeBytes: bytes?.length, isTruncated, records };
  };
  const link = (i: number): string => `link${i}.a-storage-account.privatelink.blob.core.cloud.example.test`;
  const chain: packet.Answer[] = [0, 1, 2, 3].map((i) => ({ type: "CNAME", name: link(i), data: link(i + 1) }));
  chain.push({ type: "A", name: link(4), data: "192.0.2.1" });
  t.ok(packet.encodingLength({ answers: chain }) > 512);
  t.has(await respond(link(0), chain), { isTruncated: false, records: chain });

  const name = svc("db");
  const addresses = (count: number) => many.slice(0, count).map((data): packet.Answer => ({ type: "A", name, data }));
  const questionBytes = 12 + name.length + 2 + 4;
  t.same(await respond(name, addresses(20)), {
    sizeBytes: questionBytes + 20 * 16,
    isTruncated: false,
    records: addresses(20),
  });
  const fitting = Math.floor((512 - questionBytes) / 16);
  t.same(await respond(name, addresses(200)), {
    sizeBytes: questionBytes + fitting * 16,
    isTruncated: true,
    records: addresses(fitting),
  });

  // Each name appears twice, also beyond the 16 KiB that a pointer can reach.
  const large = Array.from({ length: 2_000 }, (_, i): packet.Answer => ({
    type: "PTR",
    name: `n${i >> 1}.test`,
    data: `N${i >> 1}.test`,
  }));
  t.same((await respond(name, large, "tcp")).records, large);
});
