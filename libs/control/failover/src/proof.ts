// The controller's half of ADR 23: whether a node whose lease has run out can have been released from its commitment.
import type { Commitment, GuardRecord } from "./guard-record.ts";
import { witnessesOf, type Roster, type Witness } from "./roster.ts";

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

/** "proven": so many witnesses had not released the commitment by the expiry that the node was never free. */
export function judgeTestimony(testimony: Testimony): "proven" | "pending" | "impossible" {
  const { commitment, roster } = testimony;
  if (roster === undefined || roster.generation < commitment.generation) return "impossible";
  const able = (witnessesOf(roster, commitment) ?? []).filter((witness) => canTestify(testimony, witness));
  if (able.length < commitment.witnessesNeeded) return "impossible";
  const heard = able.filter(({ node, run }) => {
    const record = recordAfterExpiry(testimony, node);
    return record?.run === run && !mayHaveLostDeferral(record, commitment);
  });
  return heard.length >= commitment.witnessesNeeded ? "proven" : "pending";
}

/** @returns the record of another guard, if that composed it after the lease had run out */
export function recordAfterExpiry({ atExpiry, current }: Testimony, witness: string): GuardRecord | undefined {
  const [before, now] = [atExpiry.get(witness), current(witness)];
  return before !== undefined && now !== undefined && now.renewal - before.renewal >= renewalsNeeded ? now : undefined;
}

/** A deferral is not on disk, so one from before the witness's boot must have run out. */
function mayHaveLostDeferral({ ledgerAgeMs = 0 }: GuardRecord, commitment: Commitment): boolean {
  return ledgerAgeMs < commitment.leaseMs + commitment.stopMs;
}

function canTestify(
  { node, commitment, atExpiry, current }: Testimony,
  witness: Pick<Witness, "node" | "run">,
): boolean {
  const [before, now] = [atExpiry.get(witness.node), current(witness.node)];
  if (witness.node === node || before === undefined || now?.released === undefined) return false;
  const hasReleased = now.released.some(([name, id]) => name === node && id === commitment.id);
  return !hasReleased && (now.run ?? witness.run) === witness.run;
}
