import { assert } from "@triarch/base";
import { BulkWriter } from "./bulk-writer.ts";
import { closingAfter } from "./closing-stream.ts";
import { buckets, type LevelSnapshot, type LevelStore } from "@triarch/store-level";

/**
 * The snapshot stream sent to a member that cannot catch up from the log. Each row is encoded as: bucket (one byte),
 * key length and value length (32 bits each, big-endian), key, value. The stream ends with a bucket byte of 255 and the
 * row count, so that a truncated stream is never accepted.
 */
const endMark = 255;
const rowHeaderBytes = 9;
const chunkBytes = 256 * 1024;

/** Called with the size of each chunk. */
type OnProgress = (bytes: number) => void;

/**
 * Streams `snapshot` to one reader, and closes it at the end or when the reader cancels.
 * @param check runs beside the stream, which ends only if it passes
 */
export function streamState(
  snapshot: LevelSnapshot,
  onProgress?: OnProgress,
  check?: () => Promise<void>,
): AsyncIterableIterator<Uint8Array> {
  return closingAfter(readState(snapshot, onProgress, check), () => snapshot.close());
}

async function* readState(
  snapshot: LevelSnapshot,
  onProgress?: OnProgress,
  check?: () => Promise<void>,
): AsyncGenerator<Uint8Array, void, undefined> {
  const checking = check?.();
  checking?.catch(() => undefined); // It is awaited at the end.
  let rowCount = 0;
  let parts: Uint8Array[] = [];
  let sizeBytes = 0;
  for (const [number, bucket] of buckets.entries()) {
    for await (const rows of snapshot.rows(bucket)) {
      for (const { key, value } of rows) {
        parts.push(rowHeader(number, key.length, value.length), key, value);
        sizeBytes += rowHeaderBytes + key.length + value.length;
        rowCount += 1;
        if (sizeBytes < chunkBytes) continue;
        yield Buffer.concat(parts);
        onProgress?.(sizeBytes);
        parts = [];
        sizeBytes = 0;
      }
    }
  }
  await checking;
  yield Buffer.concat([...parts, rowHeader(endMark, Math.floor(rowCount / 2 ** 32), rowCount % 2 ** 32)]);
}

/**
 * Writes a received snapshot into an empty database.
 * @throws Error if the stream is truncated or malformed; the database must then be discarded
 */
export async function receiveState(
  chunks: AsyncIterable<Uint8Array>,
  level: LevelStore,
  onProgress?: OnProgress,
): Promise<void> {
  const writer = new BulkWriter(level);
  let rowCount = 0;
  let rest: Buffer = Buffer.alloc(0);
  let ended = false;
  for await (const chunk of chunks) {
    assert(!ended, "nothing follows the end of a state");
    rest = rest.length === 0 ? Buffer.from(chunk) : Buffer.concat([rest, chunk]);
    let offset = 0;
    while (rest.length - offset >= rowHeaderBytes) {
      const bucketNumber = rest.readUInt8(offset);
      const keyLength = rest.readUInt32BE(offset + 1);
      const valueLength = rest.readUInt32BE(offset + 5);
      if (bucketNumber === endMark) {
        if (keyLength * 2 ** 32 + valueLength !== rowCount)
          throw new Error(`the received snapshot lacks rows: it has ${rowCount}`);
        ended = true;
        offset += rowHeaderBytes;
        break;
      }
      const start = offset + rowHeaderBytes;
      if (rest.length < start + keyLength + valueLength) break;
      const bucket = buckets[bucketNumber];
      if (bucket === undefined) throw new Error(`the received snapshot names unknown bucket ${bucketNumber}`);
      const key = rest.subarray(start, start + keyLength);
      const value = rest.subarray(start + keyLength, start + keyLength + valueLength);
      if (writer.add({ bucket, key, value })) await writer.submit();
      rowCount += 1;
      offset = start + keyLength + valueLength;
    }
    rest = rest.subarray(offset);
    onProgress?.(chunk.length);
  }
  if (!ended) throw new Error("the received snapshot ends early");
  await writer.flush();
}

function rowHeader(bucketNumber: number, keyLength: number, valueLength: number): Buffer {
  const header = Buffer.alloc(rowHeaderBytes);
  header.writeUInt8(bucketNumber, 0);
  header.writeUInt32BE(keyLength, 1);
  header.writeUInt32BE(valueLength, 5);
  return header;
}
