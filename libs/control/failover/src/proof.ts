// The controller's half of ADR 23: whether a node whose lease has run out can have been released from its commitment.
import type { Commitment, GuardRecord } from "./guard-record.ts";
import type { Roster } from "./roster.ts";

export interface Testimony {
  readonly node: string;
  readonly commitment: Commitment;
  readonly roster: Roster | undefined;
  /** By node, from a linearizable read that began after the lease had run out. */
  readonly atExpiry: ReadonlyMap<string, GuardRecord>;
  readonly current: (node: string) => GuardRecord | undefined;
}

/** The next renewal may have been in flight at the expiry. The one after it was composed later. */
const renewalsNeeded = 2;

/** "proven": so many witnesses were still in their runs after the expiry that the node was never released. */
export function judgeTestimony({
  node,
  commitment,
  roster,
  atExpiry,
  current,
}: Testimony): "proven" | "pending" | "impossible" {
  const { rosterId, generation, witnessesNeeded } = commitment;
  if (roster?.id !== rosterId || roster.generation < generation) return "impossible";
  const progress = roster.witnesses.flatMap((witness) => {
    const [before, now] = [atExpiry.get(witness.node), current(witness.node)];
    if (witness.node === node || witness.since > generation) return [];
    if (before?.run !== witness.run || now?.run !== witness.run || now.verdict !== undefined) return [];
    return [now.renewal - before.renewal];
  });
  if (progress.length < witnessesNeeded) return "impossible";
  return progress.filter((renewals) => renewals >= renewalsNeeded).length >= witnessesNeeded ? "proven" : "pending";
}
