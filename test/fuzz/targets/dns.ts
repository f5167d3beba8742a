// A message through the DNS server's request path: decoding, the cluster zone and encoding.
import { isDeepStrictEqual } from "node:util";
import packet, { type Question } from "dns-packet";
import type { EndpointSlice, ServiceSpec } from "@triarch/apimachinery";
import { assert, seededRng } from "@triarch/base";
import { rcodes, resolveQuestion, respondToMessage, type ResolverOptions } from "@triarch/dns";
import type { FuzzTarget } from "../target.ts";

/** The server drops such a datagram, and closes such a connection. */
class NotAQuery extends Error {}

const specs = new Map<string, ServiceSpec>([
  ["web", { clusterIPs: ["10.96.0.7", "fd00:96::7"], ports: [{ name: "http", port: 80 }] }],
  ["db", { clusterIPs: ["None"] }],
  ["out", { type: "ExternalName", externalName: "www.example.test." }],
  ["long", { type: "ExternalName", externalName: `${"a".repeat(200)}.test` }],
]);
const slice: EndpointSlice = {
  addressType: "IPv4",
  ports: [
    { name: "sql", port: 5432 },
    { name: "bad", port: 70_000 },
  ],
  endpoints: Array.from({ length: 12 }, (_, i) => ({ addresses: [`10.244.0.${i}`], hostname: `db-${i}` })),
};
const zone: ResolverOptions = {
  domain: "k.test",
  serverIps: ["10.96.0.10"],
  source: {
    service: (key) => {
      const name = key.replace("ns/", "");
      const spec = specs.get(name);
      return spec && { metadata: { namespace: "ns", name }, spec };
    },
    slicesOf: (key) => (key === "ns/db" ? [slice] : []),
    hasServicesIn: (namespace) => namespace === "ns",
    servicesAt: () => ["ns/web", "ns/db"],
  },
  isLoaded: () => true,
  isClusterAddress: (ip) => ip.startsWith("10."),
  forward: async ({ name }) => ({ rcode: rcodes.noError, answers: [{ type: "A", name, data: "192.0.2.1" }] }),
  rng: seededRng(1),
};

const questions: Question[] = [
  ...["web", "db", "db-1.db", "out", "long"].map((name): Question => ({ type: "A", name: `${name}.ns.svc.k.test` })),
  { type: "SRV", name: "db.ns.svc.k.test" },
  { type: "SRV", name: "_http._tcp.web.ns.svc.k.test" },
  { type: "AAAA", name: "fd00--1.ns.pod.k.test" },
  { type: "PTR", name: "7.0.96.10.in-addr.arpa" },
  { type: "PTR", name: `${"0.".repeat(32)}ip6.arpa` },
  { type: "SOA", name: "k.test" },
  { type: "TXT", name: `${"a".repeat(63)}.example.test` },
];
const edns = Buffer.from([0, 0, 41, 0x10, 0, 0, 0, 0, 0, 0, 4, 0, 10, 0, 0]);
const queries = questions.map((question) => packet.encode({ id: 7, questions: [question] }));

/** Questions whose names each point to the one before. */
function pointerChain(sizeBytes: number): Uint8Array {
  const count = Math.max(1, Math.floor((sizeBytes - 12) / 6));
  const message = Buffer.alloc(11 + 6 * count);
  message.writeUInt16BE(count, 4);
  for (let i = 1; i < count; i++) {
    message.writeUInt16BE(0xc000 | Math.min(0x3ffb, i === 1 ? 12 : 5 + 6 * i), 11 + 6 * i);
  }
  return message;
}

async function run(input: Uint8Array): Promise<void> {
  for (const transport of ["udp", "tcp"] as const) {
    const response = await respondToMessage(Buffer.from(input), transport, {
      resolve: (question) => resolveQuestion(zone, question),
      onError: (error) => {
        throw error;
      },
    });
    if (response === undefined) throw new NotAQuery();
    assert(response.length <= (transport === "udp" ? 1232 : 65_535), "the response fits its transport");
    const decoded = packet.decode(response);
    assert(packet.decode.bytes === response.length, "the response has no trailing bytes");
    // Our names are compressed and the library's are not, so the content is compared instead of the bytes.
    assert(isDeepStrictEqual(packet.decode(packet.encode(decoded)), decoded), "the response is well formed");
  }
}

export const targets: readonly FuzzTarget[] = [
  {
    name: "dns",
    seeds: [...queries, ...queries.map((query) => Buffer.concat([query.with(11, 1), edns]))],
    dictionary: [
      "\x03svc",
      "\x03pod",
      "\x02ns",
      "\x01.",
      "\x01\n",
      Uint8Array.of(0xc0, 12),
      Uint8Array.of(0, 255),
      edns,
    ],
    inputBytesMax: 65_535,
    growing: { "a chain of compression pointers": pointerChain },
    run,
    isRejection: (error) => error instanceof NotAQuery,
  },
];
