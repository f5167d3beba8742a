/**
 * Notices that all members were reverted together, which leaves no evidence among them. A caller that outlives them
 * keeps a mark, which names a point of the history, and presents it again later. If that point is not in this store's
 * past, clients hold revisions that now mean something else. The store then skips ahead and compacts, as a restore
 * does, and every watcher relists.
 */
import { ExchangeMarkResponse, HistoryMark } from "@triarch/etcd-proto";
import { haveDiverged, type TermSpan } from "@triarch/raft-node";
import type { ServerParts } from "./served-requests.ts";

/** Far above the writes after a mark, and far below a restore's bump, which has to pass skipped revisions too. */
const skipStep = 10_000_000;

type Parts = Pick<ServerParts, "clusterId" | "state" | "consensus" | "reads" | "proposer">;

/**
 * It may be repeated: all marks of one abandoned history lead to the same revision.
 * @param presented empty, or the mark of an earlier call to any member
 */
export async function exchangeMark(parts: Parts, presented: Uint8Array): Promise<ExchangeMarkResponse> {
  const { clusterId, state, consensus } = parts;
  await parts.reads.barrier();
  const mark = HistoryMark.decode(presented);
  const revision = (Math.floor(mark.revision / skipStep) + 2) * skipStep;
  const mustSkip =
    mark.clusterId === clusterId &&
    state.mvcc.revision < revision &&
    isAbandoned(spanOf(mark), consensus.status().termSpans ?? []);
  if (mustSkip) await parts.proposer.propose({ skipRevisions: { revision } });
  const { sample, ...newest } = consensus.status().termSpans?.at(-1) ?? {};
  const current = { ...newest, sampleIndex: sample?.index ?? 0, sampleChecksum: sample?.checksum ?? 0 };
  const next = HistoryMark.encode({ ...current, clusterId, revision: state.mvcc.revision });
  return ExchangeMarkResponse.create({ mark: next, hasSkipped: mustSkip });
}

/** @param own read after a barrier, so they reach every mark that this history has issued */
function isAbandoned(mark: TermSpan, own: readonly TermSpan[]): boolean {
  return mark.last > (own.at(-1)?.last ?? Infinity) || haveDiverged([mark], own);
}

function spanOf({ term, first, last, sampleIndex, sampleChecksum }: HistoryMark): TermSpan {
  return {
    term,
    first,
    last,
    sample: sampleIndex === 0 ? undefined : { index: sampleIndex, checksum: sampleChecksum },
  };
}
