// The files that would be lost with a node, although it does not hold their volume (promise 16).
import { copyReportOf, localPathNode, type PersistentVolume } from "@triarch/apimachinery";
import { claimKeyOf, promotionOf } from "@triarch/reconcile";
import { setAsideFilesOf, type NodesByName } from "./standby-state.ts";

const prefixes = { aside: "the set-aside files of ", standby: "the standby of ", former: "the former directory of " };

/** @returns a description of each, sorted. A NodePool's status stores them beside the keys of claims. */
export function onlyCopiesOn(
  name: string,
  nodes: NodesByName,
  volumes: readonly PersistentVolume[],
): readonly string[] {
  const node = nodes.get(name);
  if (node === undefined) return [];
  const aside = setAsideFilesOf([node], volumes).map(({ claim, volume }) => prefixes.aside + (claim ?? volume));
  const copies = volumes.flatMap((volume) => {
    const holder = localPathNode(volume);
    if (holder === undefined || holder === name || volume.status?.phase !== "Bound") return [];
    if (copyReportOf(node, volume, "former") !== undefined) return prefixes.former + claimKeyOf(volume);
    if (copyReportOf(node, volume)?.copy === undefined) return [];
    const isLost = promotionOf({ nodes, mayRunOn: () => false }, { holder, volumes: [volume] }).kind !== "notLost";
    return isLost ? prefixes.standby + claimKeyOf(volume) : [];
  });
  return [...new Set([...aside, ...copies])].toSorted();
}

/** @returns undefined unless it is a description from `onlyCopiesOn` */
export function onlyCopyRemedy(description: string): string | undefined {
  const name = description.slice(description.lastIndexOf(" ") + 1);
  if (description.startsWith(prefixes.aside))
    return `get what you need with \`triarch volume restore ${name} --set-aside --to-dir DIR\`, and run \`triarch volume discard ${name}\``;
  if (description.startsWith(prefixes.standby))
    return `bring back the node of ${name}, or run \`triarch volume promote ${name}\``;
  return description.startsWith(prefixes.former) ? `see \`triarch volume list ${name}\`` : undefined;
}
