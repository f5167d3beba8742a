import { namesOf, votersOf, type ServerFacts } from "./hosts.ts";

export interface DiscardView {
  /** The member whose store is to be deleted. */
  readonly id: string;
  /** Empty without a quorum. */
  readonly servers: readonly ServerFacts[];
  readonly turnHolder: string | undefined;
}

/** Why a drill may not delete a member's store. Undefined: the other voters are ready, and are a quorum without it. */
export function discardObstacle({ id, servers, turnHolder }: DiscardView): string | undefined {
  const others = votersOf(servers).filter((voter) => voter.id !== id);
  if (others.length < 2) return "it does not reach a quorum with two other voters";
  // A scheduled drill has the turn itself.
  if (turnHolder !== undefined && turnHolder !== "drill")
    return `the operation "${turnHolder}" may take another host down`;
  const unready = others.filter(({ isReady }) => !isReady);
  return unready.length === 0 ? undefined : `not ready: ${namesOf(unready)}`;
}
