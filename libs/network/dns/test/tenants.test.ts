// One tenant's Service or queries do not take the server from the others.
import { createSocket } from "node:dgram";
import { once } from "node:events";
import packet from "dns-packet";
import t from "tap";
import { seededRng } from "@triarch/base";
import { Forwarder, rcodes, resolveQuestion, respondToMessage, type ResolverOptions } from "@triarch/dns";
import { FakeClock } from "@triarch/test-support";
import { ClientShares, ClientTurns } from "../src/client-shares.ts";

t.test("a query reads only the ports that its response can hold", async (t) => {
  let reads = 0;
  const ports = Array.from({ length: 5_000 }, (_, i) => ({
    name: `p${i}`,
    get port() {
      reads += 1;
      return 1_000 + i;
    },
  }));
  const endpoints = Array.from({ length: 10 }, (_, i) => ({ addresses: [`10.244.0.${i}`] }));
  const zone: ResolverOptions = {
    domain: "test",
    serverIps: [],
    source: {
      service: () => ({ metadata: { namespace: "n", name: "wide" }, spec: { clusterIP: "None" } }),
      slicesOf: () => [{ addressType: "IPv4", ports, endpoints }],
      hasServicesIn: () => true,
      servicesAt: () => [],
    },
    isLoaded: () => true,
    isClusterAddress: () => true,
    forward: async () => ({ rcode: rcodes.refused }),
    rng: seededRng(1),
  };
  const query = async (type: "A" | "SRV", prefix: string, transport: "udp" | "tcp") => {
    reads = 0;
    const bytes = packet.encode({ type: "query", questions: [{ type, name: `${prefix}wide.n.svc.test` }] });
    const response = await respondToMessage(bytes, transport, {
      resolve: (question, origin) => resolveQuestion(zone, question, 0, origin),
      onError: (error) => t.error(error),
    });
    const { answers, flag_tc: isTruncated } = packet.decode(response!);
    return { answers: answers?.length, isTruncated, reads };
  };
  t.same(await query("A", "", "udp"), { answers: 10, isTruncated: false, reads: 0 });
  t.same(await query("SRV", "_p4999._tcp.", "tcp"), { answers: 10, isTruncated: false, reads: 10 });
  t.ok((await query("SRV", "", "udp")).isTruncated && reads <= 100);
  t.ok((await query("SRV", "", "tcp")).isTruncated && reads <= 5_000);
});

t.test("lookups in a silent domain leave places for another pod", async (t) => {
  const upstream = createSocket("udp4").on("message", (bytes, { port, address }) => {
    const query = packet.decode(bytes);
    if (query.questions?.[0]?.name === "good.test")
      upstream.send(packet.encode({ ...query, type: "response" }), port, address);
  });
  const silent = createSocket("udp4");
  for (const socket of [upstream, silent]) await once(socket.bind(0, "127.0.0.1"), "listening");
  t.teardown(() => [upstream, silent].forEach((socket) => socket.close()));
  const servers = (name: string) => [
    { host: "127.0.0.1", port: (name === "good.test" ? upstream : silent).address().port },
  ];
  const forwarder = new Forwarder({ clock: new FakeClock(), servers, timeoutMs: 3_000 });
  const flood = Array.from({ length: 2_000 }, (_, i) => forwarder.resolve({ type: "A", name: `${i}.test` }, "tenant"));
  t.equal((await forwarder.resolve({ type: "A", name: "good.test" }, "other")).rcode, rcodes.noError);
  await Promise.all(flood);
});

t.test("all pods of a node but one do not take every place", async (t) => {
  const shares = new ClientShares(1_024);
  const forever = () => new Promise<void>(() => undefined);
  for (let pod = 0; pod < 109; pod++) for (let query = 0; query < 1_024; query++) void shares.run(String(pod), forever);
  t.equal(await shares.run("last", async () => "served"), "served");
});

t.test("a query does not wait behind another client's", async (t) => {
  const turns = new ClientTurns();
  const order: string[] = [];
  await Promise.all(["a", "a", "a", "b"].map((client) => turns.next(client).then(() => order.push(client))));
  t.same(order, ["a", "b", "a", "a"]);
});
