// Tells two committed histories apart. In one history, a later term has only later indexes, and an index has one entry.
// Raft relies on that without checking it, and reverted disks break it: their members elect a leader for a term again.
import { crc32c } from "@triarch/base";
import type { Entry } from "@triarch/raft";

/** The entries `first` to `last` are committed, and have this term. The term may have further entries at either end. */
export interface TermSpan {
  readonly term: number;
  readonly first: number;
  readonly last: number;
  /** The first of them that has data. It differs between two leaders that were elected for the same term. */
  readonly sample?: { readonly index: number; readonly checksum: number } | undefined;
}

/** Older terms are forgotten. */
export const termSpansMax = 32;

/** Adds a committed entry, or the position of a snapshot. One that `spans` already reach changes nothing. */
export function withCommitted(
  spans: readonly TermSpan[],
  entry: Entry | Pick<Entry, "index" | "term">,
): readonly TermSpan[] {
  const { index, term } = entry;
  const newest = spans.at(-1);
  if (index <= (newest?.last ?? 0)) return spans;
  const span = newest?.term === term ? newest : { term, first: index, last: index };
  const hasData = "data" in entry && entry.data.length > 0;
  const sample = span.sample ?? (hasData ? { index, checksum: crc32c(entry.data) } : undefined);
  const older = span === newest ? spans.slice(0, -1) : spans.slice(1 - termSpansMax);
  return [...older, { ...span, last: index, sample }];
}

/** Whether no single history contains both. */
export function haveDiverged(left: readonly TermSpan[], right: readonly TermSpan[]): boolean {
  return left.some((span) => right.some((other) => conflict(span, other)));
}

function conflict(left: TermSpan, right: TermSpan): boolean {
  if (left.term < right.term) return left.last >= right.first;
  if (left.term > right.term) return right.last >= left.first;
  return left.sample?.index === right.sample?.index && left.sample?.checksum !== right.sample?.checksum;
}
