// Describes the standbys of volumes, and finds the files that nodes have set aside.
import { copyReportsOf, type Node, type PersistentVolume } from "@triarch/apimachinery";
import { claimKeyOf, isBehind, nameOf, type Standby } from "@triarch/reconcile";
import { bytesText, durationText } from "@triarch/reporting";

export type NodesByName = ReadonlyMap<string, Node>;

/** Files that no other copy has. Also a part of `-o json`. */
export interface SetAsideFiles {
  readonly volume: string;
  /** Absent if the PersistentVolume no longer exists. */
  readonly claim?: string | undefined;
  readonly node: string;
  readonly atMs: number;
}

export function nodesByName(nodes: readonly Node[]): NodesByName {
  return new Map(nodes.map((node) => [nameOf(node), node]));
}

/** @returns why the volume has no whole and current standby, as a clause, or undefined if it has one */
export function standbyLack(standby: Standby, nowMs: number): string | undefined {
  const { node, isNodeReady, atMs, problem, obstacle } = standby;
  if (node === undefined)
    return `it has no standby${obstacle === undefined ? " yet" : `, because ${obstacle.message}`}`;
  if (!isNodeReady) return `its standby is on ${node}, which is not ready`;
  if (problem !== undefined) return `its standby on ${node} cannot keep up: ${problem}`;
  if (atMs === undefined) return `the first copy to ${node} is not whole yet${transferText(standby)}`;
  if (!isBehind(standby, nowMs)) return undefined;
  return `its standby on ${node} is ${durationText(nowMs - atMs)} behind${transferText(standby)}`;
}

/** @returns a remark in parentheses with a leading space, or "" */
export function transferText({ doneBytes, totalBytes }: Pick<Standby, "doneBytes" | "totalBytes">): string {
  if (doneBytes === undefined) return "";
  return ` (${bytesText(doneBytes)}${totalBytes ? ` of ${bytesText(totalBytes)}` : ""})`;
}

/** Newest first. */
export function setAsideFilesOf(
  nodes: readonly Node[],
  volumes: readonly PersistentVolume[],
): readonly SetAsideFiles[] {
  const claimed = volumes.filter(({ spec }) => spec?.claimRef !== undefined);
  const claims = new Map(claimed.map((volume) => [nameOf(volume), claimKeyOf(volume)]));
  return nodes
    .flatMap((node) =>
      [...copyReportsOf(node).values()]
        .flat()
        .flatMap(({ kind, volume, atMs }) =>
          kind === "aside" && atMs !== undefined ? { volume, claim: claims.get(volume), node: nameOf(node), atMs } : [],
        ),
    )
    .toSorted((left, right) => right.atMs - left.atMs);
}
