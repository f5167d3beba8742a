// Writes an etcd snapshot file as a stream, in memory bounded by one page and the first key of each leaf. Two passes
// over the rows: the first finds how many pages there will be, because the two header pages come first and name the root.
//
// Page order: two metas; per bucket its leaves, then its branch levels upwards; last the root leaf, which lists the
// buckets. Every page below the high-water mark is used once, so no freelist is needed.
import { assert, compareBytes, utf8 } from "@triarch/base";
import {
  BboltError,
  bucketHeaderBytes,
  bucketLeafFlag,
  defaultPageSize,
  elementBytes,
  formatVersion,
  magic,
  metaBytes,
  metaChecksum,
  noFreelist,
  pageFlags,
  pageHeaderBytes,
  trailerBytes,
  view,
  writePageHeader,
  type Row,
  type Sha256,
} from "./format.ts";

/** bbolt's own limit. */
const keyBytesMax = 32_768;
/** Pages are emitted in chunks of about this size. */
const chunkBytes = 256 * 1024;

export interface RowBatch {
  readonly rows: readonly Row[];
}

export interface BucketSource {
  readonly name: string;
  /** Called twice. It must yield the same rows, in strictly ascending key order, both times. A row costs less in a batch. */
  rows(): Iterable<Row> | AsyncIterable<Row | RowBatch>;
}

export interface SnapshotPlan {
  /** Exact length of the file, trailer included. */
  readonly sizeBytes: number;
  /** Streams the file. It may be called only once. */
  chunks(sha256: Sha256): AsyncIterable<Uint8Array>;
}

/**
 * First pass: lays the pages out.
 * @throws BboltError "badInput" when rows are out of order or too large
 */
export async function planSnapshot(buckets: readonly BucketSource[]): Promise<SnapshotPlan> {
  const sorted = [...buckets].sort((left, right) => compareBytes(utf8(left.name), utf8(right.name)));
  let nextPage = 2;
  const plans: BucketPlan[] = [];
  for (const source of sorted) {
    const leaves: PageSlot[] = [];
    const firstLeafPage = nextPage;
    for await (const packed of packLeaves(source)) {
      for (const leaf of packed) {
        leaves.push({ page: nextPage, firstKey: leaf.rows[0]?.[0] ?? new Uint8Array(0) });
        nextPage += pagesOf(leaf.bytes);
      }
    }
    const levels: PageSlot[][] = [];
    let level = leaves;
    while (level.length > 1) {
      levels.push(level);
      const parents: PageSlot[] = [];
      for (const group of packBranches(level)) {
        parents.push({ page: nextPage, firstKey: group.children[0]?.firstKey ?? new Uint8Array(0) });
        nextPage += pagesOf(group.bytes);
      }
      level = parents;
    }
    plans.push({ source, firstLeafPage, levels, rootPage: level[0]?.page ?? 0 });
  }
  const rootPage = nextPage;
  const rootLeaf = rootRows(plans);
  const rootBytes = leafBytes(rootLeaf);
  const pages = rootPage + pagesOf(rootBytes);
  return {
    sizeBytes: pages * defaultPageSize + trailerBytes,
    chunks: (sha256) => emit(plans, { rootPage, rootLeaf, pages }, sha256),
  };
}

interface PageSlot {
  readonly page: number;
  readonly firstKey: Uint8Array;
}

interface BucketPlan {
  readonly source: BucketSource;
  readonly firstLeafPage: number;
  /** From the leaves upwards; the children of each branch level. */
  readonly levels: readonly (readonly PageSlot[])[];
  /** 0 for an empty bucket, which is written inline. */
  readonly rootPage: number;
}

async function* emit(
  plans: readonly BucketPlan[],
  end: { readonly rootPage: number; readonly rootLeaf: readonly Row[]; readonly pages: number },
  sha256: Sha256,
): AsyncGenerator<Uint8Array> {
  const out = new PageWriter(sha256);
  writeMeta(out.next(defaultPageSize), end, 1n);
  writeMeta(out.next(defaultPageSize), end, 0n);
  for (const plan of plans) {
    assert(plan.rootPage === 0 || out.nextId === plan.firstLeafPage, "the second pass saw other rows than the first");
    for await (const packed of packLeaves(plan.source)) {
      for (const leaf of packed) {
        if (!out.fits(leaf.bytes)) yield out.flush();
        writeLeaf(out.next(leaf.bytes), leaf.rows, 0);
      }
    }
    for (const group of plan.levels.values().flatMap(packBranches)) {
      if (!out.fits(group.bytes)) yield out.flush();
      writeBranch(out.next(group.bytes), group.children);
    }
  }
  assert(out.nextId === end.rootPage, "the second pass saw other rows than the first");
  yield out.flush();
  writeLeaf(out.next(leafBytes(end.rootLeaf)), end.rootLeaf, bucketLeafFlag);
  yield out.flush();
  yield new Uint8Array(sha256.digest());
}

/** A page with its overflow pages, all zero. */
interface Page {
  readonly id: number;
  readonly bytes: Uint8Array;
}

/** Hands out consecutive pages within the chunk that will be sent, so that no page is copied. */
class PageWriter {
  readonly #sha256: Sha256;
  #chunk = new Uint8Array(0);
  #usedBytes = 0;
  nextId = 0;

  constructor(sha256: Sha256) {
    this.#sha256 = sha256;
  }

  fits(contentBytes: number): boolean {
    return this.#usedBytes === 0 || this.#usedBytes + contentBytes <= this.#chunk.length;
  }

  next(contentBytes: number): Page {
    const [id, start, sizeBytes] = [this.nextId, this.#usedBytes, pagesOf(contentBytes) * defaultPageSize];
    if (start === 0) this.#chunk = new Uint8Array(Math.max(chunkBytes, sizeBytes));
    this.#usedBytes += sizeBytes;
    this.nextId += sizeBytes / defaultPageSize;
    return { id, bytes: this.#chunk.subarray(start, this.#usedBytes) };
  }

  flush(): Uint8Array {
    const chunk = this.#chunk.subarray(0, this.#usedBytes);
    this.#usedBytes = 0;
    this.#sha256.update(chunk);
    return chunk;
  }
}

interface Leaf {
  readonly rows: Row[];
  bytes: number;
}

/** Packs a bucket's rows into leaves of one page each. A larger row gets its own leaf, with overflow pages. */
async function* packLeaves(source: BucketSource): AsyncGenerator<readonly Leaf[]> {
  let leaf: Leaf = { rows: [], bytes: pageHeaderBytes };
  let full: Leaf[] = [];
  let previous: Uint8Array | undefined;
  for await (const read of source.rows()) {
    for (const row of "rows" in read ? read.rows : [read]) {
      checkKey(source.name, row[0], previous);
      previous = row[0];
      const rowBytes = elementBytes + row[0].length + row[1].length;
      if (leaf.rows.length > 0 && leaf.bytes + rowBytes > defaultPageSize) {
        full.push(leaf);
        leaf = { rows: [], bytes: pageHeaderBytes };
      }
      leaf.rows.push(row);
      leaf.bytes += rowBytes;
    }
    if (full.length === 0) continue;
    yield full;
    full = [];
  }
  if (leaf.rows.length > 0) yield [leaf];
}

function checkKey(bucket: string, key: Uint8Array, previous: Uint8Array | undefined): void {
  if (key.length === 0 || key.length > keyBytesMax)
    throw new BboltError(
      "badInput",
      `bucket ${bucket}: a key of ${key.length} bytes (1 to ${keyBytesMax} are allowed)`,
    );
  if (previous !== undefined && compareBytes(previous, key) >= 0)
    throw new BboltError("badInput", `bucket ${bucket}: rows are not in ascending order`);
}

function* packBranches(
  children: readonly PageSlot[],
): Generator<{ readonly children: readonly PageSlot[]; readonly bytes: number }> {
  let group: PageSlot[] = [];
  let bytes = pageHeaderBytes;
  for (const child of children) {
    const childBytes = elementBytes + child.firstKey.length;
    // Each branch needs at least two children, or a tree of long keys would never converge to one root.
    if (group.length > 1 && bytes + childBytes > defaultPageSize) {
      yield { children: group, bytes };
      group = [];
      bytes = pageHeaderBytes;
    }
    group.push(child);
    bytes += childBytes;
  }
  if (group.length > 0) yield { children: group, bytes };
}

function writeLeaf({ id, bytes: page }: Page, rows: readonly Row[], elementFlags: number): void {
  writePageHeader(page, { id, flags: pageFlags.leaf, count: rows.length, overflow: pagesOf(page.length) - 1 });
  const at = view(page);
  let data = pageHeaderBytes + rows.length * elementBytes;
  rows.forEach(([key, value], i) => {
    const element = pageHeaderBytes + i * elementBytes;
    at.setUint32(element, elementFlags, true);
    at.setUint32(element + 4, data - element, true);
    at.setUint32(element + 8, key.length, true);
    at.setUint32(element + 12, value.length, true);
    page.set(key, data);
    page.set(value, data + key.length);
    data += key.length + value.length;
  });
}

function writeBranch({ id, bytes: page }: Page, children: readonly PageSlot[]): void {
  writePageHeader(page, { id, flags: pageFlags.branch, count: children.length, overflow: pagesOf(page.length) - 1 });
  const at = view(page);
  let data = pageHeaderBytes + children.length * elementBytes;
  children.forEach((child, i) => {
    const element = pageHeaderBytes + i * elementBytes;
    at.setUint32(element, data - element, true);
    at.setUint32(element + 4, child.firstKey.length, true);
    at.setBigUint64(element + 8, BigInt(child.page), true);
    page.set(child.firstKey, data);
    data += child.firstKey.length;
  });
}

/** The root leaf maps bucket names to their root pages. An empty bucket is an inline leaf without rows. */
function rootRows(plans: readonly BucketPlan[]): readonly Row[] {
  return plans.map((plan): Row => {
    const inline = plan.rootPage === 0;
    const value = new Uint8Array(bucketHeaderBytes + (inline ? pageHeaderBytes : 0));
    view(value).setBigUint64(0, BigInt(plan.rootPage), true);
    if (inline)
      writePageHeader(value.subarray(bucketHeaderBytes), { id: 0, flags: pageFlags.leaf, count: 0, overflow: 0 });
    return [utf8(plan.source.name), value];
  });
}

function leafBytes(rows: readonly Row[]): number {
  return rows.reduce((sum, [key, value]) => sum + elementBytes + key.length + value.length, pageHeaderBytes);
}

function writeMeta(
  { id, bytes: page }: Page,
  end: { readonly rootPage: number; readonly pages: number },
  transactionId: bigint,
): void {
  writePageHeader(page, { id, flags: pageFlags.meta, count: 0, overflow: 0 });
  const meta = page.subarray(pageHeaderBytes, pageHeaderBytes + metaBytes);
  const at = view(meta);
  at.setUint32(0, magic, true);
  at.setUint32(4, formatVersion, true);
  at.setUint32(8, defaultPageSize, true);
  at.setBigUint64(16, BigInt(end.rootPage), true);
  at.setBigUint64(32, noFreelist, true);
  at.setBigUint64(40, BigInt(end.pages), true);
  at.setBigUint64(48, transactionId, true);
  at.setBigUint64(56, metaChecksum(meta), true);
}

function pagesOf(bytes: number): number {
  return Math.ceil(bytes / defaultPageSize);
}
