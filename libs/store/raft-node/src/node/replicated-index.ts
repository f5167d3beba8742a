import type { RawNode } from "@triarch/raft";
import { membersOf } from "./conf-states.ts";
import type { PeerTransport } from "./peer-transport.ts";

/** An index up to which no peer is known to miss an entry. A peer that is not connected may miss any. */
export function replicatedIndex(
  { id, role, leader, commit, confState, progress }: ReturnType<RawNode["status"]>,
  transport: Pick<PeerTransport, "isConnected">,
): number {
  const peers = membersOf(confState).filter((member) => member !== id);
  if (leader === 0n || !peers.every((peer) => transport.isConnected(peer))) return 0;
  return role === "leader" ? Math.min(commit, ...progress.map(({ match }) => match)) : commit;
}
