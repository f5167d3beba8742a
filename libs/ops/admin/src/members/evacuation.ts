// Moves the volumes off a server that still runs, before it is removed.
import {
  holdingOf,
  isReady,
  keepsStandbys,
  localPathNode,
  type Node,
  type PersistentVolume,
} from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";

/** Without standbys, or on a machine that is lost, the volumes stay, and `leftClaimsNote` names them. */
export async function needsEvacuation(client: Pick<KubeClient, "list">, name: string): Promise<boolean> {
  const { items: volumes } = await client.list<PersistentVolume>(resourceRefs.persistentVolumes);
  const isCopied = (volume: PersistentVolume): boolean =>
    localPathNode(volume) === name && volume.status?.phase === "Bound" && holdingOf(volume)?.lagMs !== undefined;
  if (!volumes.some(isCopied)) return false;
  const able = (await client.list<Node>(resourceRefs.nodes)).items.filter(keepsStandbys);
  return able.length > 1 && able.some((node) => node.metadata?.name === name && isReady(node));
}
