// Which nodes this one probes in a round. The number is the same at any size of the cluster. Pure.
//
// Nodes form a ring in the order of their names' hashes, which spreads neighbours over racks and zones. Each watches the
// next few in every round, and tells all others when one falls silent. Other nodes take turns.
import { hash } from "node:crypto";

export interface Peer {
  readonly name: string;
  readonly ip: string;
  readonly kubeletPort: number | undefined;
}

/** "new": it has never responded. */
export type PeerState = "new" | "up" | "lost";

export const watchedCount = 3;
/** In each round, beside the watched ones. */
const turnsMax = { new: 16, up: 1, lost: 4 } as const;

/** The ring as one node sees it: its successor comes first. */
export function ringFrom(ownName: string, peers: readonly Peer[]): readonly Peer[] {
  const placeOf = (name: string): string => hash("sha1", name);
  const own = placeOf(ownName);
  const placed = peers.map((peer) => ({ peer, place: placeOf(peer.name) }));
  const keyOf = ({ place }: { readonly place: string }): string => `${place > own ? 0 : 1}${place}`;
  return placed.sort((left, right) => (keyOf(left) < keyOf(right) ? -1 : 1)).map(({ peer }) => peer);
}

export function peersOfRound(
  ring: readonly Peer[],
  stateOf: (peer: Peer) => PeerState,
  round: number,
): readonly Peer[] {
  const { new: unknown = [], up = [], lost = [] } = Object.groupBy(ring, stateOf);
  return [
    ...up.slice(0, watchedCount),
    ...turnOf(up.slice(watchedCount), turnsMax.up, round),
    ...turnOf(lost, turnsMax.lost, round),
    ...turnOf(unknown, turnsMax.new, round),
  ];
}

function turnOf(peers: readonly Peer[], count: number, round: number): readonly Peer[] {
  if (peers.length <= count) return peers;
  const first = (round * count) % peers.length;
  const taken = peers.slice(first, first + count);
  return [...taken, ...peers.slice(0, count - taken.length)];
}
