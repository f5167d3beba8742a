// The UDP and TCP listeners of a DNS server.
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer, isIPv6, type Socket } from "node:net";
import { pipeline } from "node:stream/promises";
import type { Packet, Question } from "dns-packet";
import { limitConnections } from "@triarch/net";
import { ClientShares, ClientTurns } from "./client-shares.ts";
import {
  decodeMessage,
  encodeResponse,
  frame,
  opcodeMask,
  rcodes,
  readFrames,
  responseBytesMax,
  type QueryOrigin,
  type Resolution,
} from "./message.ts";
import { isEncodableName } from "./names.ts";

const connectionsMax = 512;
/** Datagrams beyond a client's share of these are dropped. */
const datagramsInFlightMax = 8192;
/** A query holds one name and a few options. Decoding a chain of compression pointers takes quadratic time. */
const queryBytesMax = 4096;
const exchangeTimeoutDefaultMs = 10_000;

export interface DnsServerOptions {
  readonly host: string;
  /** 0 selects a free port. */
  readonly port: number;
  readonly resolve: (question: Question, origin: QueryOrigin) => Promise<Resolution>;
  readonly onError: (error: unknown) => void;
  /** A TCP connection is closed when it has not completed a query for this long. Default: 10 s. */
  readonly exchangeTimeoutMs?: number;
}

export interface DnsServer {
  readonly port: number;
  close(): void;
}

/** @throws the error of `bind`, such as EADDRINUSE */
export async function startDnsServer(options: DnsServerOptions): Promise<DnsServer> {
  const connections = new Set<Socket>();
  const turns = new ClientTurns();
  const tcp = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
    connections.add(socket.once("close", () => connections.delete(socket)));
    // Not an idle timeout, which each single byte would restart.
    const deadline = setTimeout(() => socket.destroy(), options.exchangeTimeoutMs ?? exchangeTimeoutDefaultMs);
    socket.once("close", () => clearTimeout(deadline));
    pipeline(tcpResponses(socket, deadline, turns, options), socket).catch(() => socket.destroy());
  });
  limitConnections(tcp, connectionsMax);
  const family = isIPv6(options.host) ? 6 : 4;
  // Every destination is an address. Node's own lookup would defer each response by a tick.
  const udp = createSocket({ type: `udp${family}`, lookup: (address, _, done) => done(null, address, family) });
  const datagrams = new ClientShares(datagramsInFlightMax);
  let closed = false;
  udp.on("message", (bytes, client) => {
    const serve = async (): Promise<void> => {
      await turns.next(client.address);
      const response = await respond(bytes, "udp", options, client.address);
      if (response !== undefined && !closed) udp.send(response, client.port, client.address);
    };
    if (bytes.length <= queryBytesMax) datagrams.run(client.address, serve)?.catch(options.onError);
  });
  const close = (): void => {
    closed = true;
    udp.close();
    tcp.close();
    for (const socket of connections) socket.destroy();
  };
  try {
    await once(tcp.listen(options.port, options.host), "listening");
    const { port } = tcp.address() as { port: number };
    await Promise.all([once(udp, "listening"), Promise.resolve(udp.bind(port, options.host))]);
    tcp.on("error", options.onError);
    udp.on("error", options.onError);
    return { port, close };
  } catch (error) {
    close();
    throw error;
  }
}

async function* tcpResponses(
  socket: Socket,
  deadline: NodeJS.Timeout,
  turns: ClientTurns,
  options: DnsServerOptions,
): AsyncGenerator<Buffer> {
  const client = socket.remoteAddress ?? "";
  for await (const bytes of readFrames(socket.iterator({ destroyOnReturn: false }))) {
    deadline.refresh();
    await turns.next(client);
    const response = await respond(bytes, "tcp", options, client);
    if (response === undefined) throw new Error("not a DNS query");
    yield frame(response);
  }
}

/** The response to one message; undefined if that is not a DNS query. */
export async function respond(
  bytes: Buffer,
  transport: "udp" | "tcp",
  options: Pick<DnsServerOptions, "resolve" | "onError">,
  client = "",
): Promise<Buffer | undefined> {
  const query = bytes.length <= queryBytesMax ? decodeMessage(bytes) : undefined;
  if (query?.type !== "query") return undefined;
  try {
    return encodeResponse(
      query,
      await handle(query, { client, bytesMax: responseBytesMax[transport] }, options),
      transport,
    );
  } catch (error) {
    options.onError(error);
    return encodeResponse(query, { rcode: rcodes.servFail }, transport);
  }
}

async function handle(
  query: Packet,
  origin: QueryOrigin,
  options: Pick<DnsServerOptions, "resolve">,
): Promise<Resolution> {
  const [question, ...others] = query.questions ?? [];
  if (((query.flags ?? 0) & opcodeMask) !== 0) return { rcode: rcodes.notImp };
  if (question === undefined || others.length > 0 || !isEncodableName(question.name)) return { rcode: rcodes.formErr };
  if (question.class !== "IN" || ["AXFR", "IXFR"].includes(question.type)) return { rcode: rcodes.refused };
  return options.resolve(question, origin);
}
