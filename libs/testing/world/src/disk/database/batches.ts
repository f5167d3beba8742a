// A batch on disk is its body's length and CRC-32, and the body. Each change in the body is the key's length, the
// value's length (-1 for a deletion), the key and the value. Numbers have 32 bits.
import { crc32 } from "node:zlib";
import { codedError } from "../errors.ts";
import type { Change } from "./rows.ts";

const headerBytes = 8;

export function encodeBatch(changes: readonly Change[]): Buffer {
  const bodyBytes = changes.reduce((sum, { key, value }) => sum + headerBytes + key.length + (value?.length ?? 0), 0);
  const batch = Buffer.alloc(headerBytes + bodyBytes);
  let offset = headerBytes;
  for (const { key, value } of changes) {
    offset = batch.writeInt32LE(key.length, offset);
    offset = batch.writeInt32LE(value?.length ?? -1, offset);
    offset += batch.write(key, offset, "latin1");
    if (value !== undefined) batch.set(value, offset);
    offset += value?.length ?? 0;
  }
  batch.writeUInt32LE(bodyBytes, 0);
  batch.writeUInt32LE(crc32(batch.subarray(headerBytes)), 4);
  return batch;
}

/** @returns the offset of the torn tail, or the file's size. @throws LEVEL_CORRUPTION for damage before the last batch */
export function replayBatches(file: Buffer, apply: (change: Change) => void): number {
  let offset = 0;
  while (offset + headerBytes <= file.length) {
    const end = offset + headerBytes + file.readUInt32LE(offset);
    if (end > file.length) break;
    const body = file.subarray(offset + headerBytes, end);
    if (crc32(body) !== file.readUInt32LE(offset + 4)) {
      if (end === file.length) break;
      throw codedError("LEVEL_CORRUPTION", "Corruption: checksum mismatch");
    }
    for (const change of changesIn(body)) apply(change);
    offset = end;
  }
  return offset;
}

function* changesIn(body: Buffer): Generator<Change> {
  for (let offset = 0; offset < body.length;) {
    const keyEnd = offset + headerBytes + body.readInt32LE(offset);
    const valueBytes = body.readInt32LE(offset + 4);
    const key = body.toString("latin1", offset + headerBytes, keyEnd);
    offset = keyEnd + Math.max(0, valueBytes);
    yield { key, value: valueBytes < 0 ? undefined : new Uint8Array(body.subarray(keyEnd, offset)) };
  }
}
