// The response to a `ChangesRequest`: frames of one byte for the kind, four for the length, and the content.
//
// The holder sends `waiting` until it has an `offer`. For each volume with changes, in the offer's order, it then sends an
// archive as frames of bytes, and `end`. `failed` may come at any time.
import { countOf, jsonObjectOf, lineOf, wordOf } from "@triarch/apimachinery";
import { VolumeError } from "@triarch/volumes";

export interface OfferedVolume {
  readonly name: string;
  readonly lineage: string;
  readonly generation: number;
  /** Absent if the standby's copy is current. */
  readonly changes?: { readonly isPartial: boolean; readonly sizeBytes: number; readonly shape?: number | undefined };
}

export interface Offer {
  readonly kind: "offer";
  /** Of the new copy of each volume that has changes. */
  readonly id: string;
  readonly atMs: number;
  /** `final`: its pods have ended for the handover. `live`: the files are of no one moment. */
  readonly state: "point" | "final" | "live";
  readonly volumes: readonly OfferedVolume[];
}

export type Message =
  Offer | { readonly kind: "waiting" | "end" } | { readonly kind: "failed"; readonly message: string };

const headerBytes = 5;
const frameBytesMax = 2 ** 20;

export function frameOf(content: Message | Buffer): Buffer {
  const bytes = Buffer.isBuffer(content) ? content : Buffer.from(JSON.stringify(content));
  const header = Buffer.alloc(headerBytes, Number(Buffer.isBuffer(content)));
  header.writeUInt32BE(bytes.length, 1);
  return Buffer.concat([header, bytes]);
}

/** Bytes are passed on as they arrive. @throws VolumeError for `failed`, and for anything invalid */
export async function* readFrames(body: AsyncIterable<Buffer>): AsyncGenerator<Offer | "end" | "waiting" | Buffer> {
  let rest: Buffer = Buffer.alloc(0);
  let dueBytes = 0;
  for await (const chunk of body) {
    rest = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);
    while (rest.length >= (dueBytes > 0 ? 1 : headerBytes)) {
      if (dueBytes > 0) {
        const bytes = rest.subarray(0, dueBytes);
        [rest, dueBytes] = [rest.subarray(bytes.length), dueBytes - bytes.length];
        yield bytes;
        continue;
      }
      const length = rest.readUInt32BE(1);
      if (length > frameBytesMax) throw invalid();
      if (rest[0] === 1) [rest, dueBytes] = [rest.subarray(headerBytes), length];
      else if (rest.length < headerBytes + length) break;
      else {
        yield parseMessage(rest.toString("utf8", headerBytes, headerBytes + length));
        rest = rest.subarray(headerBytes + length);
      }
    }
  }
}

function parseMessage(text: string): Offer | "end" | "waiting" {
  const { kind, message, id, atMs, state, volumes } = jsonObjectOf(text) ?? {};
  if (kind === "failed") throw new VolumeError("unavailable", lineOf(message));
  if (kind === "end" || kind === "waiting") return kind;
  const isKnown = state === "point" || state === "final" || state === "live";
  if (kind !== "offer" || !isKnown || !Array.isArray(volumes)) throw invalid();
  return { kind, id: required(wordOf(id)), atMs: required(countOf(atMs)), state, volumes: volumes.map(parseVolume) };
}

function parseVolume(value: unknown): OfferedVolume {
  const { name, lineage, generation, changes } = Object(value) as Readonly<Record<string, unknown>>;
  const { isPartial, sizeBytes, shape } = Object(changes) as Readonly<Record<string, unknown>>;
  return {
    name: required(wordOf(name)),
    lineage: required(wordOf(lineage)),
    generation: required(countOf(generation)),
    ...(changes !== undefined && {
      changes: { isPartial: isPartial === true, sizeBytes: required(countOf(sizeBytes)), shape: countOf(shape) },
    }),
  };
}

function required<T>(value: T | undefined): T {
  if (value === undefined) throw invalid();
  return value;
}

function invalid(): VolumeError {
  return new VolumeError("unavailable", "the holder's response is invalid");
}
