// The UDP and TCP listeners of a DNS server.
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer, isIPv6, type Socket } from "node:net";
import { pipeline } from "node:stream/promises";
import type { Packet, Question } from "dns-packet";
import { limitConnections } from "@triarch/listener";
import { decodeMessage, encodeResponse, frame, opcodeMask, rcodes, readFrames, type Resolution } from "./message.ts";
import { isEncodableName } from "./names.ts";

const connectionsMax = 512;
/** Further datagrams are dropped. */
const datagramsInFlightMax = 8192;
/** A query holds one name and a few options. Decoding a chain of compression pointers takes quadratic time. */
const queryBytesMax = 4096;
const exchangeTimeoutDefaultMs = 10_000;

export interface DnsServerOptions {
  readonly host: string;
  /** 0 selects a free port. */
  readonly port: number;
  readonly resolve: (question: Question) => Promise<Resolution>;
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
  const tcp = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
    connections.add(socket.once("close", () => connections.delete(socket)));
    // Not an idle timeout, which each single byte would restart.
    const deadline = setTimeout(() => socket.destroy(), options.exchangeTimeoutMs ?? exchangeTimeoutDefaultMs);
    socket.once("close", () => clearTimeout(deadline));
    pipeline(tcpResponses(socket, deadline, options), socket).catch(() => socket.destroy());
  });
  limitConnections(tcp, connectionsMax);
  const udp = createSocket(isIPv6(options.host) ? "udp6" : "udp4");
  let inFlight = 0;
  let closed = false;
  udp.on("message", (bytes, client) => {
    if (inFlight >= datagramsInFlightMax) return;
    inFlight += 1;
    respond(bytes, "udp", options)
      .then((response) => {
        if (response !== undefined && !closed) udp.send(response, client.port, client.address);
      })
      .catch(options.onError)
      .finally(() => (inFlight -= 1));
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
  options: DnsServerOptions,
): AsyncGenerator<Buffer> {
  for await (const bytes of readFrames(socket.iterator({ destroyOnReturn: false }))) {
    deadline.refresh();
    const response = await respond(bytes, "tcp", options);
    if (response === undefined) throw new Error("not a DNS query");
    yield frame(response);
  }
}

/** The response to one message; undefined if that is not a DNS query. */
export async function respond(
  bytes: Buffer,
  transport: "udp" | "tcp",
  options: Pick<DnsServerOptions, "resolve" | "onError">,
): Promise<Buffer | undefined> {
  const query = bytes.length <= queryBytesMax ? decodeMessage(bytes) : undefined;
  if (query?.type !== "query") return undefined;
  try {
    return encodeResponse(query, await handle(query, options), transport);
  } catch (error) {
    options.onError(error);
    return encodeResponse(query, { rcode: rcodes.servFail }, transport);
  }
}

async function handle(query: Packet, options: Pick<DnsServerOptions, "resolve">): Promise<Resolution> {
  const [question, ...others] = query.questions ?? [];
  if (((query.flags ?? 0) & opcodeMask) !== 0) return { rcode: rcodes.notImp };
  if (question === undefined || others.length > 0 || !isEncodableName(question.name)) return { rcode: rcodes.formErr };
  if (question.class !== "IN" || ["AXFR", "IXFR"].includes(question.type)) return { rcode: rcodes.refused };
  return options.resolve(question);
}
