// Snapshot files. Most of a file is padding, so an input is a list of edits to the page headers and element tables of a
// valid file, which is where cycles and huge counts come from. The header's checksum is then corrected.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { buffer } from "node:stream/consumers";
import { utf8 } from "@triarch/base";
import { BboltError, openBbolt, planSnapshot } from "@triarch/bbolt";
import { metaChecksum } from "../../../libs/store/bbolt/src/format.ts";
import type { FuzzTarget } from "../target.ts";

const pageBytes = 4096;
/** Page, offset in the page, new value. */
const editBytes = 3;
const readFactorMax = 4;

async function validFile(): Promise<Buffer> {
  const row = (index: number) => [utf8(`key-${1000 + index}`), Buffer.alloc(index === 7 ? 9_000 : 200, index)] as const;
  const plan = await planSnapshot([
    { name: "key", rows: () => Array.from({ length: 80 }, (_, index) => row(index)) },
    { name: "lease", rows: () => [] },
    { name: "meta", rows: () => [row(0)] },
  ]);
  return buffer(plan.chunks(createHash("sha256")));
}

const valid = await validFile();
const pageCount = Math.floor(valid.length / pageBytes);

function edited(edits: Uint8Array): Buffer {
  const file = Buffer.from(valid);
  for (let at = 0; at + editBytes <= edits.length; at += editBytes) {
    const [page = 0, offset = 0, value = 0] = edits.subarray(at, at + editBytes);
    file[(page % pageCount) * pageBytes + offset] = value;
  }
  for (const page of [0, 1]) {
    const meta = file.subarray(page * pageBytes + 16, page * pageBytes + 80);
    meta.writeBigUInt64LE(metaChecksum(meta), 56);
  }
  return file;
}

async function readAll(file: Uint8Array): Promise<void> {
  let readBytes = 0;
  let rowBytes = 0;
  const reader = await openBbolt({
    sizeBytes: file.length,
    read: async (offset, length) => {
      readBytes += length;
      assert.ok(readBytes <= readFactorMax * file.length, "reading costs no more than the file is long");
      return file.subarray(offset, offset + length);
    },
  });
  for (const name of reader.bucketNames) {
    for await (const rows of reader.rows(name)) for (const [key, value] of rows) rowBytes += key.length + value.length;
  }
  assert.ok(rowBytes <= file.length, "rows do not overlap");
}

const pages = Array.from({ length: pageCount }, (_, page) => page);
const isRejection = (error: unknown): boolean => error instanceof BboltError;

export const targets: readonly FuzzTarget[] = [
  {
    name: "bbolt-pages",
    // Edits that change nothing: the element count, the overflow count and the first child of each page.
    seeds: pages.flatMap((page) =>
      [10, 12, 24].map((offset) => Uint8Array.of(page, offset, valid[page * pageBytes + offset] ?? 0)),
    ),
    // A page that is its own child, the largest element count, and the largest overflow.
    dictionary: pages.flatMap((page) => [
      Uint8Array.of(page, 24, page),
      Uint8Array.of(page, 10, 255, page, 11, 255),
      Uint8Array.of(page, 15, 255),
    ]),
    inputBytesMax: 4096,
    run: (edits) => readAll(edited(edits)),
    isRejection,
  },
  { name: "bbolt-file", seeds: [valid], inputBytesMax: 1 << 20, run: readAll, isRejection },
];
