/** Entry sizes, as used by the limits on the log, messages and batches: the encoded size of raftpb.Entry. */
import type { Entry } from "../types.ts";

/** Counts the tag and one-byte type, the term and index with their tags, and the data with its tag and length. */
function entrySizeBytes(entry: Entry): number {
  const dataLength = entry.data.length;
  const dataField = dataLength === 0 ? 0 : 1 + varintLength(dataLength) + dataLength;
  return 4 + varintLength(entry.term) + varintLength(entry.index) + dataField;
}

export function entriesSizeBytes(entries: readonly Entry[]): number {
  let size = 0;
  for (const entry of entries) size += entrySizeBytes(entry);
  return size;
}

/** Counts only the proposed data, without Raft's own fields. An empty entry has size 0. */
export function payloadSizeBytes(entries: readonly Entry[]): number {
  let size = 0;
  for (const entry of entries) size += entry.data.length;
  return size;
}

/** Counts how many of `entries[from, to)` fit in `maxSizeBytes`. The first entry is always counted. */
export function fittingCount(entries: readonly Entry[], from: number, to: number, maxSizeBytes: number): number {
  let size = 0;
  for (let i = from; i < to; i++) {
    size += entrySizeBytes(entries[i] as Entry);
    if (size > maxSizeBytes) return Math.max(1, i - from);
  }
  return to - from;
}

function varintLength(value: number): number {
  let length = 1;
  for (let rest = value; rest >= 128; rest = Math.floor(rest / 128)) length += 1;
  return length;
}
