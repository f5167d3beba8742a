// One exchange with an upstream name server, and the list of those servers in resolv.conf.
import { randomInt } from "node:crypto";
import { connect, isIP } from "node:net";
import packet, { type DecodedPacket, type Question } from "dns-packet";
import { decodeMessage, ednsRecord, frame, readFrames, type Resolution } from "./message.ts";
import { sendDatagram, type NameServer } from "./upstream-sockets.ts";

export type { NameServer };

/** The `nameserver` entries of a resolv.conf file. */
export function parseNameServers(text: string): NameServer[] {
  return [...text.matchAll(/^[ \t]*nameserver[ \t]+([^\s#;]+)/gm)]
    .map(([, host = ""]) => ({ host, port: 53 }))
    .filter(({ host }) => isIP(host) !== 0);
}

/** @returns undefined for a message that is not the response */
type ReadResponse = (bytes: Buffer) => DecodedPacket | undefined;

/** Queries over UDP with a random id and source port, and again over TCP if the response is truncated. */
export async function exchange(server: NameServer, question: Question, timeoutMs: number): Promise<Resolution> {
  const [id, startedMs] = [randomInt(65_536), performance.now()];
  const query = packet.encode({
    type: "query",
    id,
    flags: packet.RECURSION_DESIRED,
    questions: [question],
    additionals: [ednsRecord],
  });
  const read: ReadResponse = (bytes) => {
    const message = decodeMessage(bytes);
    const echoed = message?.type === "response" && message.id === id ? message.questions?.[0] : undefined;
    return echoed?.type === question.type && echoed.name.toLowerCase() === question.name ? message : undefined;
  };
  let response = await sendDatagram(server, query, read, timeoutMs);
  if (response.flag_tc) {
    const leftMs = Math.max(0, Math.ceil(startedMs + timeoutMs - performance.now()));
    response = await overTcp(server, query, read, AbortSignal.timeout(leftMs));
  }
  return { rcode: (response.flags ?? 0) & 0xf, answers: response.answers, authorities: response.authorities };
}

async function overTcp(
  server: NameServer,
  query: Buffer,
  read: ReadResponse,
  signal: AbortSignal,
): Promise<DecodedPacket> {
  const socket = connect({ ...server, signal });
  socket.write(frame(query));
  for await (const bytes of readFrames(socket)) {
    const response = read(bytes);
    if (response !== undefined) return response;
  }
  throw new Error("the name server closed the connection without a response");
}
