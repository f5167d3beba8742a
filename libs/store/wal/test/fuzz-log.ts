/** Random logs, with an independent model of their contents and of what replay may return after they are damaged. */
import { assertDefined, type Rng } from "@triarch/base";
import type { Entry, HardState } from "@triarch/raft";
import { createWal } from "../src/index.ts";
import type { WalSnapshot } from "../src/index.ts";
import { FuzzDisk, type Files } from "./fuzz-disk.ts";
import { metadata, start } from "./support.ts";

/** The expected result of a replay. */
export interface LogState {
  readonly entries: readonly Entry[];
  readonly hardState: HardState;
  readonly snapshot: WalSnapshot;
}

export interface FuzzLog {
  readonly files: Files;
  /** The newest last. */
  readonly names: readonly string[];
  /** The end offsets of the newest segment's batches, ascending, with the log's state at each. */
  readonly ends: readonly { readonly offset: number; readonly state: LogState }[];
}

interface Batch {
  readonly entries: readonly Entry[];
  readonly hardState: HardState;
  readonly snapshot: WalSnapshot | undefined;
}

/** Length, checksum, eight bytes, type. */
const sealBytes = 17;
const batchHeaderBytes = 25;

/**
 * Writes a log with the production code: entries, overwrites, hard states and snapshot markers, over a few segments.
 */
export async function randomLog(rng: Rng): Promise<FuzzLog> {
  const disk = new FuzzDisk();
  const wal = await createWal({ disk, metadata, snapshot: start, segmentSizeBytes: 600 + rng.int(6_000) });
  const hardState = { term: start.term, vote: 0n, commit: start.index };
  let state: LogState = { entries: [], hardState, snapshot: start };
  let newest = "";
  let ends: { offset: number; state: LogState }[] = [];
  const note = (): void => {
    const [name, content] = assertDefined([...disk.files].sort().at(-1), "a log has a segment");
    if (name !== newest) ends = [];
    newest = name;
    ends.push({ offset: usedBytes(content), state });
  };
  note();
  for (let batches = 2 + rng.int(14); batches > 0; batches--) {
    const batch = randomBatch(rng, state);
    await wal.append({ ...batch, sync: true });
    state = after(state, batch);
    note();
  }
  // Every other log is left as a crash leaves it.
  if (rng.int(2) === 0) {
    await wal.close();
    note();
  }
  return { files: disk.files, names: [...disk.files.keys()].sort(), ends };
}

function randomBatch(rng: Rng, { entries, hardState, snapshot }: LogState): Batch {
  const last = entries.at(-1)?.index ?? snapshot.index;
  const first = rng.int(5) === 0 ? Math.max(hardState.commit + 1, last - rng.int(3)) : last + 1;
  const term = hardState.term + (first <= last ? 1 : rng.int(2));
  const made = Array.from({ length: rng.int(6) }, (_, i): Entry => {
    return { term, index: first + i, type: "normal", data: randomData(rng) };
  });
  const commit = Math.min(hardState.commit + rng.int(4), made.at(-1)?.index ?? last);
  const applied = entries.find((entry) => entry.index === hardState.commit);
  const marker =
    applied === undefined || rng.int(6) > 0 ? undefined : { ...snapshot, index: applied.index, term: applied.term };
  return { entries: made, hardState: { term, vote: BigInt(rng.int(3)), commit }, snapshot: marker };
}

/** The data includes zeros, because they resemble a torn write. */
function randomData(rng: Rng): Uint8Array {
  const kind = rng.int(3);
  const byte = (): number => (kind === 1 || (kind === 2 && rng.int(4) === 0) ? rng.int(256) : 0);
  return Uint8Array.from({ length: rng.int(4) === 0 ? rng.int(1_500) : rng.int(60) }, byte);
}

function after(state: LogState, { entries, hardState, snapshot }: Batch): LogState {
  const first = entries[0]?.index ?? Number.POSITIVE_INFINITY;
  const kept = state.entries.filter(({ index }) => index < first);
  return { entries: [...kept, ...entries], hardState, snapshot: snapshot ?? state.snapshot };
}

export interface Verdict {
  /** `either`: the remains of the unfinished batch differ from what was written, which replay cannot detect. */
  readonly kind: "refuse" | "open" | "either";
  /** The expected result if the log opens. `dropped` bytes are truncated at `offset`, and 0 means no repair. */
  readonly state: LogState;
  readonly offset: number;
  readonly dropped: number;
}

/**
 * Computes the expected verdict by comparison with what was written. Older segments must be intact, except for the
 * seal. The newest must match up to the end of a batch, followed at most by a prefix or some sectors of one more.
 * @param files the damaged files, under their original names
 */
export function verdictOn(log: FuzzLog, files: Files): Verdict {
  const newest = assertDefined(log.names.at(-1), "a log has a segment");
  const older = log.names.filter((name) => name !== newest);
  const olderAreWhole = older.every((name) => isWholeButForSeal(contentOf(log.files, name), contentOf(files, name)));
  const [written, found] = [contentOf(log.files, newest), contentOf(files, newest)];
  const used = usedBytes(found);
  const same = sameBytes(written, found);
  const whole = log.ends.findLastIndex(({ offset }) => offset <= same);
  const { state, offset } = log.ends[Math.max(whole, 0)] as FuzzLog["ends"][number];
  const dropped = used - offset;
  const result = { state, offset, dropped };
  const nextEnd = log.ends[whole + 1]?.offset ?? offset;
  if (!olderAreWhole || whole === -1) return { kind: "refuse", ...result };
  if (dropped <= 0 || (used < nextEnd && used <= same)) return { kind: "open", ...result };
  const empty = (from: number): boolean => found.subarray(from, sectorEnd(from)).every((byte) => byte === 0);
  // Without the header, the batch's length is unknown, and only the header of a later batch shows that it was not the last.
  if (empty(offset) || empty(Math.max(offset, sectorEnd(offset + batchHeaderBytes - 1) - 512))) {
    const isIntact = (at: number): boolean =>
      sameBytes(written.subarray(at, at + batchHeaderBytes), found.subarray(at)) === batchHeaderBytes;
    const isFollowed = log.ends.slice(whole + 1, -1).some((end) => isIntact(end.offset));
    return { kind: isFollowed ? "refuse" : "either", ...result };
  }
  let missesSector = false;
  for (let from = offset; from < nextEnd; from = sectorEnd(from)) missesSector ||= empty(from);
  return { kind: used < nextEnd || (used === nextEnd && missesSector) ? "either" : "refuse", ...result };
}

function sectorEnd(offset: number): number {
  return offset - (offset % 512) + 512;
}

function isWholeButForSeal(written: Uint8Array, found: Uint8Array): boolean {
  const [used, sealEnd] = [usedBytes(found), usedBytes(written)];
  const sealStart = sealEnd - sealBytes;
  const lostFirstSector = written.slice().fill(0, sealStart, sectorEnd(sealStart));
  return used >= sealStart && [written, lostFirstSector].some((content) => used <= sameBytes(content, found));
}

/** The length of the common prefix. */
function sameBytes(first: Uint8Array, other: Uint8Array): number {
  const differs = first.findIndex((byte, i) => byte !== other[i]);
  return differs === -1 ? first.length : differs;
}

function contentOf(files: Files, name: string): Uint8Array {
  return files.get(name) ?? new Uint8Array(0);
}

function usedBytes(content: Uint8Array): number {
  return content.findLastIndex((byte) => byte !== 0) + 1;
}
