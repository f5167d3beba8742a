// When a leader dies, every client on the machine reconnects at once and competes with the election that all of them
// are waiting for. The API server therefore outranks them from the loss of the leader until shortly after the election.
import type { Timer, Timers } from "@triarch/base";

/** Long enough for the writes that waited for the new leader. */
export const afterElectionMs = 200;
/** A member without a quorum gains nothing from priority. */
export const raisedMsMax = 2_000;

export interface Priority {
  raise(): void;
  restore(): void;
}

/** @returns the handler for this member's leader changes, where 0n means no leader */
export function raiseDuringElections(priority: Priority, timers: Pick<Timers, "after">): (leader: bigint) => void {
  let restoring: Timer | undefined;
  const restore = (): void => {
    restoring = undefined;
    priority.restore();
  };
  return (leader) => {
    const isRaised = restoring !== undefined;
    if (leader !== 0n && !isRaised) return;
    if (!isRaised) priority.raise();
    restoring?.cancel();
    restoring = timers.after(leader === 0n ? raisedMsMax : afterElectionMs, restore);
  };
}
