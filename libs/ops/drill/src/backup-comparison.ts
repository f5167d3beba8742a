// Compares a backup with a snapshot of the cluster, which goes on writing and archiving meanwhile. Pure.

interface Window {
  readonly from: { readonly revision: number };
  readonly to: { readonly revision: number };
}

/** The modification revision of each key. */
type Revisions = ReadonlyMap<string, number>;

/**
 * The newest restorable revision that is not after the snapshot's. The backup often ends before that, because Leases are
 * archived late. Its "latest" state would not do: it may have gained a later write by the time that it is read.
 *
 * @returns undefined if all windows begin later
 */
export function comparableRevision(windows: readonly Window[], snapshotRevision: number): number | undefined {
  const earlier = windows.filter(({ from }) => from.revision <= snapshotRevision);
  if (earlier.length === 0) return undefined;
  const newest = Math.max(...earlier.map(({ to }) => to.revision));
  return Math.min(newest, snapshotRevision);
}

export function countDifferences(live: Revisions, stored: Revisions): number {
  const keys = new Set([...live.keys(), ...stored.keys()]);
  return [...keys].filter((key) => live.get(key) !== stored.get(key)).length;
}
