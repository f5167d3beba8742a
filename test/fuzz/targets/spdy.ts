// The bytes that a client sends on a SPDY connection, and header blocks that the target compresses for the fuzzer.
import { Duplex } from "node:stream";
import { constants, deflateSync } from "node:zlib";
import { SpdyConnection, SpdyError } from "@triarch/streaming";
import type { FuzzTarget } from "../target.ts";

const chunkBytes = 1400;

function uint32(...values: readonly number[]): Buffer {
  const bytes = Buffer.alloc(4 * values.length);
  for (const [i, value] of values.entries()) bytes.writeUInt32BE(value, 4 * i);
  return bytes;
}

const frame = (first: number, flags: number, payload: Buffer): Buffer =>
  Buffer.concat([uint32(first, flags * 2 ** 24 + payload.length), payload]);
const control = (type: number, payload: Buffer, flags = 0): Buffer => frame(0x80030000 + type, flags, payload);
const synStream = (id: number, block: Buffer): Buffer =>
  control(1, Buffer.concat([uint32(id, 0), Buffer.alloc(2), block]));

function headerBlock(headers: Readonly<Record<string, string>>): Buffer {
  const texts = Object.entries(headers).flat();
  return Buffer.concat([
    uint32(texts.length / 2),
    ...texts.flatMap((text) => [uint32(text.length), Buffer.from(text)]),
  ]);
}

/** The next part of the connection's zlib stream. Only the first has the stream's two-byte header. */
function compressed(block: Uint8Array, isFirst: boolean, level = 6): Buffer {
  return deflateSync(block, { level, finishFlush: constants.Z_SYNC_FLUSH }).subarray(isFirst ? 0 : 2);
}

async function serve(input: Uint8Array): Promise<void> {
  const transport = new Duplex({ read: () => undefined, write: (_chunk, _encoding, done) => done() });
  for (let offset = 0; offset < input.length; offset += chunkBytes) {
    transport.push(Buffer.from(input.subarray(offset, offset + chunkBytes)));
  }
  transport.push(null);
  const connection = new SpdyConnection({
    transport,
    role: "server",
    onStream: (stream) => stream.resume().headers.has("streamtype"),
  });
  await connection.run();
}

const blocks = [{ streamtype: "stdin" }, { streamType: "data", port: "80", requestID: "1" }, {}].map(headerBlock);
const session = (level: number): Buffer =>
  Buffer.concat([
    ...blocks.map((block, i) => synStream(1 + 2 * i, compressed(block, i === 0, level))),
    frame(1, 0, Buffer.from("hello")),
    control(6, uint32(1)),
    control(8, Buffer.concat([uint32(3), compressed(headerBlock({ a: "b" }), false, level)]), 1),
    control(4, uint32(1, 7, 65_536)),
    control(9, uint32(1, 100)),
    frame(1, 1, Buffer.alloc(0)),
    control(3, uint32(3, 5)),
    control(7, uint32(0, 0)),
  ]);

function manyStreams(sizeBytes: number): Buffer {
  const block = headerBlock({ streamtype: "data" });
  const [first, next] = [compressed(block, true), compressed(block, false)];
  const count = Math.floor(sizeBytes / (18 + next.length));
  return Buffer.concat(Array.from({ length: count }, (_, i) => synStream(1 + 2 * i, i === 0 ? first : next)));
}

const isRejection = (error: unknown): boolean => error instanceof SpdyError;

export const targets: readonly FuzzTarget[] = [
  {
    name: "spdy-frames",
    seeds: [session(0), session(6)],
    dictionary: [1, 2, 3, 4, 6, 7, 8, 9].map((type) => control(type, uint32(1))),
    inputBytesMax: 128 * 1024,
    growing: {
      "many streams": manyStreams,
      "a compression bomb": (sizeBytes) => synStream(1, compressed(Buffer.alloc(sizeBytes * 100), true)),
    },
    run: serve,
    isRejection,
  },
  {
    name: "spdy-headers",
    seeds: blocks,
    dictionary: [uint32(0), uint32(1), uint32(0xffffffff), "streamtype", "\0"],
    inputBytesMax: 128 * 1024,
    growing: { "many headers": (sizeBytes) => Buffer.concat([uint32(sizeBytes >> 3), Buffer.alloc(sizeBytes)]) },
    run: (block) => serve(synStream(1, compressed(block, true))),
    isRejection,
  },
];
