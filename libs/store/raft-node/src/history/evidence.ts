// Decides whether a member's disk has been reverted to an earlier image. The disk itself cannot tell, but its peers can:
// each start of a member begins a run with a random id, and the peers record the run and the index at which they last saw it.
//
// Example: a member is seen in run 7 at index 900. An image from run 6 knows no run 7 with that id. An image from within
// run 7 knows the id, but its log ends at 500. Both stay true however far the reverted member advances afterwards.
import { haveDiverged, type TermSpan } from "./term-spans.ts";

export interface Run {
  /** Counts the starts on this disk. */
  readonly number: number;
  readonly id: string;
  /** The end of the log when the next run began. */
  readonly lastIndex?: number | undefined;
}

/** A member was in this run, and had the entries up to `index` committed and on its disk. */
export interface Sighting {
  readonly number: number;
  readonly id: string;
  readonly index: number;
}

/** What a member tells a peer in the handshake. */
export interface HistorySummary {
  /** Oldest first. The last is the current one. */
  readonly runs: readonly Run[];
  readonly spans: readonly TermSpan[];
  /** Of that peer. */
  readonly sighting?: Sighting | undefined;
}

/** `diverged`: the two have different histories, and nothing shows which one was abandoned. */
export type Verdict = "same" | "reverted" | "peerReverted" | "diverged";

/** Older runs are forgotten, and a sighting of one proves nothing. */
export const runsMax = 32;

/** @param lastIndex the end of the log that the previous run has left */
export function withNewRun(runs: readonly Run[], id: string, lastIndex: number): readonly Run[] {
  const previous = runs.at(-1);
  const ended = previous === undefined ? [] : [...runs.slice(0, -1), { ...previous, lastIndex }];
  return [...ended.slice(1 - runsMax), { number: (previous?.number ?? 0) + 1, id }];
}

/** Members that each saw the other in an unknown future belong to a cluster and to its clone. */
export function compareHistories(own: HistorySummary, peer: HistorySummary): Verdict {
  const isReverted = contradicts(peer.sighting, own.runs);
  const isPeerReverted = contradicts(own.sighting, peer.runs);
  if (isReverted !== isPeerReverted) return isReverted ? "reverted" : "peerReverted";
  return isReverted || haveDiverged(own.spans, peer.spans) ? "diverged" : "same";
}

function contradicts(sighting: Sighting | undefined, runs: readonly Run[]): boolean {
  if (sighting === undefined || sighting.number < (runs[0]?.number ?? Infinity)) return false;
  const run = runs.find(({ id }) => id === sighting.id);
  return run === undefined || sighting.index > (run.lastIndex ?? Infinity);
}
