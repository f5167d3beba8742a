// One exchange with an upstream name server, and the list of those servers in resolv.conf.
import { randomInt } from "node:crypto";
import { createSocket } from "node:dgram";
import { on, once } from "node:events";
import { connect, isIP } from "node:net";
import packet, { type DecodedPacket, type Question } from "dns-packet";
import { decodeMessage, ednsRecord, frame, readFrames, type Resolution } from "./message.ts";

export interface NameServer {
  readonly host: string;
  readonly port: number;
}

/** The `nameserver` entries of a resolv.conf file. */
export function parseNameServers(text: string): NameServer[] {
  return [...text.matchAll(/^[ \t]*nameserver[ \t]+([^\s#;]+)/gm)]
    .map(([, host = ""]) => ({ host, port: 53 }))
    .filter(({ host }) => isIP(host) !== 0);
}

/** Queries over UDP with a random id and source port, and again over TCP if the response is truncated. */
export async function exchange(server: NameServer, question: Question, signal: AbortSignal): Promise<Resolution> {
  const id = randomInt(65_536);
  const query = packet.encode({
    type: "query",
    id,
    flags: packet.RECURSION_DESIRED,
    questions: [question],
    additionals: [ednsRecord],
  });
  let response = await firstMatch(overUdp(server, query, signal), id, question);
  if (response.flag_tc) response = await firstMatch(overTcp(server, query, signal), id, question);
  return { rcode: (response.flags ?? 0) & 0xf, answers: response.answers, authorities: response.authorities };
}

async function firstMatch(messages: AsyncIterable<Buffer>, id: number, question: Question): Promise<DecodedPacket> {
  for await (const bytes of messages) {
    const message = decodeMessage(bytes);
    if (message?.type !== "response" || message.id !== id) continue;
    const echoed = message.questions?.[0];
    if (echoed?.type === question.type && echoed.name.toLowerCase() === question.name) return message;
  }
  throw new Error("the name server closed the connection without a response");
}

async function* overUdp(server: NameServer, query: Buffer, signal: AbortSignal): AsyncGenerator<Buffer> {
  await using socket = createSocket(isIP(server.host) === 6 ? "udp6" : "udp4");
  // `once` and `on` report errors; this listener covers the time between and after them.
  socket.on("error", () => undefined).connect(server.port, server.host);
  await once(socket, "connect", { signal });
  socket.send(query);
  for await (const [bytes] of on(socket, "message", { signal })) yield bytes as Buffer;
}

function overTcp(server: NameServer, query: Buffer, signal: AbortSignal): AsyncGenerator<Buffer> {
  const socket = connect({ ...server, signal });
  socket.write(frame(query));
  return readFrames(socket);
}
