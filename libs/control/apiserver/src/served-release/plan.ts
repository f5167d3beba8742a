// Decides which minor release of Kubernetes the servers of a cluster present (ADR 29). Only a connected server is
// evidence of what it implements. Without evidence for all, the last decision stands.

export interface PeerRelease {
  readonly name: string;
  /** Undefined if it is not connected. 0 if it announces none, as triarch before 0.6.0. */
  readonly minor: number | undefined;
}

export interface ReleaseEvidence {
  /** What this server implements. It can also present the release before that. */
  readonly ownMinor: number;
  /** The last decision of any server, if there is one. */
  readonly recordedMinor: number | undefined;
  /** All other members of the store. */
  readonly peers: readonly PeerRelease[];
  /** No server has stored an object yet. */
  readonly isNewCluster: boolean;
}

export interface ReleasePlan {
  readonly minor: number;
  /** The servers that implement an earlier release. */
  readonly earlier: readonly string[];
  /** The servers whose absence keeps the previous release in place. */
  readonly awaited: readonly string[];
}

export function planRelease({ ownMinor, recordedMinor, peers, isNewCluster }: ReleaseEvidence): ReleasePlan {
  const earlier = peers.filter(({ minor }) => minor !== undefined && minor < ownMinor).map(({ name }) => name);
  const absent = peers.filter(({ minor }) => minor === undefined).map(({ name }) => name);
  const wasCurrent = recordedMinor === undefined ? isNewCluster : recordedMinor >= ownMinor;
  if (earlier.length === 0 && (absent.length === 0 || wasCurrent)) return { minor: ownMinor, earlier, awaited: [] };
  return { minor: ownMinor - 1, earlier, awaited: absent };
}
