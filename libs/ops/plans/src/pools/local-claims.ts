// The bound claims whose only copy is on one node's own disk.
import { localPathNode, type PersistentVolume, type PersistentVolumeClaim } from "@triarch/apimachinery";

/**
 * The node that a volume is tied to. `local`, `hostPath` and node-local CSI volumes name it in their affinity, each under
 * a key of its own, so any requirement with a node's name as its only value counts.
 */
export function volumeNode(volume: PersistentVolume, names: ReadonlySet<string>): string | undefined {
  const terms = volume.spec?.nodeAffinity?.required?.nodeSelectorTerms ?? [];
  const required =
    terms.length === 1 ? terms.flatMap((term) => [term.matchExpressions ?? [], term.matchFields ?? []].flat()) : [];
  const named = required.flatMap(({ operator, values = [] }) =>
    operator === "In" && values.length === 1 ? values : [],
  );
  return [localPathNode(volume), ...named].find((name) => name !== undefined && names.has(name));
}

/**
 * A claim whose deletion has been requested does not count, and neither does a generic ephemeral one, which ends with its pod.
 * @returns the sorted keys of the claims, by the name of their node
 */
export function localClaims(
  names: ReadonlySet<string>,
  volumes: readonly PersistentVolume[],
  claims: readonly PersistentVolumeClaim[],
): ReadonlyMap<string, readonly string[]> {
  const byKey = new Map(claims.map((claim) => [`${claim.metadata?.namespace}/${claim.metadata?.name}`, claim]));
  const found = volumes.flatMap((volume) => {
    const { namespace, name, uid } = volume.spec?.claimRef ?? {};
    const [node, key] = [volumeNode(volume, names), `${namespace}/${name}`];
    const { metadata, spec } = byKey.get(key) ?? {};
    if (node === undefined || metadata === undefined || metadata.deletionTimestamp !== undefined) return [];
    const isEphemeral = metadata.ownerReferences?.some(({ kind, controller }) => kind === "Pod" && controller) === true;
    const isBound = spec?.volumeName === volume.metadata?.name || uid === metadata.uid;
    return isBound && !isEphemeral ? [{ node, key }] : [];
  });
  const byNode = Map.groupBy(found, ({ node }) => node);
  return new Map([...byNode].map(([node, held]) => [node, held.map(({ key }) => key).sort()]));
}
