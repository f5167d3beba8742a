// DNS messages on the wire: response codes, size limits and TCP framing.
import { isIPv4, isIPv6 } from "node:net";
import packet, { type Answer, type DecodedPacket, type OptAnswer, type Packet } from "dns-packet";
import { MessageWriter } from "./compression.ts";
import { hasEncodableNames, isEncodableName } from "./names.ts";

export const rcodes = { noError: 0, formErr: 1, servFail: 2, nxDomain: 3, notImp: 4, refused: 5 } as const;
export const opcodeMask = 0x7800;
const responseFlag = 0x8000;
const ednsRecordBytes = 11;
/** The largest UDP payload that avoids fragmentation on common paths. */
const udpBytesMax = 1232;

/** The outcome of a lookup, independent of the transport. */
export interface Resolution {
  readonly rcode: number;
  readonly authoritative?: boolean;
  readonly answers?: readonly Answer[] | undefined;
  readonly authorities?: readonly Answer[] | undefined;
  readonly additionals?: readonly Answer[];
}

/** Where a query came from. */
export interface QueryOrigin {
  /** The client's address. */
  readonly client: string;
  /** Of the response. */
  readonly bytesMax: number;
}

export const responseBytesMax = { udp: udpBytesMax, tcp: 65_535 } as const;

/** The EDNS(0) record that advertises our UDP size. */
export const ednsRecord: OptAnswer = {
  type: "OPT",
  name: ".",
  udpPayloadSize: udpBytesMax,
  extendedRcode: 0,
  ednsVersion: 0,
  flags: 0,
  flag_do: false,
  options: [],
};

/** @returns undefined for bytes that are not a DNS message */
export function decodeMessage(bytes: Buffer): DecodedPacket | undefined {
  try {
    return packet.decode(bytes);
  } catch {
    return undefined;
  }
}

/** Encodes a response. One that exceeds the client's limit holds the answers that fit and has the TC flag. */
export function encodeResponse(query: Packet, given: Resolution, transport: "udp" | "tcp"): Buffer {
  const resolution = encodablePart(given);
  const edns = query.additionals?.find((record) => record.type === "OPT");
  const bytesMax =
    transport === "tcp" ? responseBytesMax.tcp : Math.min(udpBytesMax, Math.max(512, edns?.udpPayloadSize ?? 0));
  const echoed = (query.flags ?? 0) & (opcodeMask | packet.RECURSION_DESIRED);
  const authority = resolution.authoritative === true ? packet.AUTHORITATIVE_ANSWER : 0;
  let flags = responseFlag | echoed | authority | packet.RECURSION_AVAILABLE | resolution.rcode;
  const writer = new MessageWriter();
  const [question] = query.questions ?? [];
  if (question !== undefined && isEncodableName(question.name)) writer.addQuestion(question);
  const recordBytesMax = bytesMax - (edns === undefined ? 0 : ednsRecordBytes);
  for (const section of ["answers", "authorities", "additionals"] as const) {
    const isComplete = (resolution[section] ?? []).every((record) => writer.addRecord(section, record, recordBytesMax));
    if (!isComplete && section === "answers") flags |= packet.TRUNCATED_RESPONSE;
  }
  if (edns !== undefined) writer.addRecord("additionals", ednsRecord, bytesMax);
  return writer.finish(query.id ?? 0, flags);
}

/** Leaves out the records that would corrupt the message. If those were all the answers, the lookup has failed. */
function encodablePart(resolution: Resolution): Resolution {
  const { answers = [], authorities = [], additionals = [] } = resolution;
  const encodable = answers.filter(isEncodable);
  if (encodable.length === 0 && answers.length > 0) return { rcode: rcodes.servFail };
  return {
    ...resolution,
    answers: encodable,
    authorities: authorities.filter(isEncodable),
    additionals: additionals.filter(isEncodable),
  };
}

function isEncodable(record: Answer): boolean {
  if (record.type === "A") return isIPv4(record.data) && hasEncodableNames(record);
  if (record.type === "AAAA") return isIPv6(record.data) && hasEncodableNames(record);
  const port = record.type === "SRV" ? record.data.port : 0;
  return port >= 0 && port <= 65_535 && hasEncodableNames(record);
}

/** Adds the length prefix of DNS over TCP. */
export function frame(message: Buffer): Buffer {
  return Buffer.concat([Buffer.from([message.length >> 8, message.length & 0xff]), message]);
}

/** Splits a TCP stream into messages. */
export async function* readFrames(stream: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let pending = Buffer.alloc(0);
  for await (const chunk of stream) {
    pending = Buffer.concat([pending, chunk]);
    while (pending.length >= 2 && pending.length >= 2 + pending.readUInt16BE(0)) {
      const end = 2 + pending.readUInt16BE(0);
      yield pending.subarray(2, end);
      pending = pending.subarray(end);
    }
  }
}
