// Decides which copy `triarch volume restore` takes, and which node gets it. Pure.
import {
  localPathNode,
  missingPartOf,
  unusableFolderOn,
  type Node,
  type PersistentVolume,
} from "@triarch/apimachinery";
import { chooseCopy, copyText, copyTimeText, type ClaimCopies, type VolumeCopy } from "@triarch/recovery";
import { OperationError } from "@triarch/reporting";
import { eitherRemovalText } from "../cluster/removal.ts";
import { nodeStateOf } from "./claim-facts.ts";
import { nodeObstacle } from "./node-calls.ts";

const nodesListedMax = 10;

/**
 * @param usesPoints false if the files go to another node than the one that has the points
 * @throws OperationError if there is none, or if a better one may be among those that cannot be listed
 */
export function requireCopy(
  claim: string,
  known: ClaimCopies,
  { asOfMs, usesPoints }: { readonly asOfMs: number | undefined; readonly usesPoints: boolean },
): VolumeCopy {
  const usable = known.copies.filter(({ kind }) => usesPoints || kind === "saved");
  const [copy, oldest] = [chooseCopy(usable, asOfMs), usable.at(-1)];
  if (copy !== undefined) return copy;
  const gap = known.unknown.saved ?? (usesPoints ? known.unknown.points : undefined);
  const wanted = `claim ${claim} has no ${usesPoints ? "point or " : ""}saved copy`;
  const message = `${wanted}${asOfMs === undefined ? "" : ` of ${copyTimeText(asOfMs)} or earlier`}`;
  if (gap !== undefined)
    throw new OperationError("unavailable", `${message} that is known, and ${gap}`, { remedy: "see `triarch status`" });
  if (oldest !== undefined) {
    const remedy = `the oldest is ${copyText(oldest)}; \`triarch volume list ${claim}\` shows all`;
    throw new OperationError("notFound", message, { remedy });
  }
  const remedy =
    known.copies.length > 0
      ? "only the volume's own node has points of it; omit --node"
      : "check the name with `triarch volume list`, or pass your own copy of the files with --from-dir DIR";
  throw new OperationError("notFound", message, { remedy });
}

export interface InPlaceFacts {
  readonly volume: PersistentVolume;
  readonly nodes: readonly Node[];
  /** Of `--node`. */
  readonly wanted: string | undefined;
  readonly source: "copy" | "upload" | "undo";
  readonly path: string | undefined;
}

/** @returns the node that the volume moves to. Undefined: it stays, or the provisioner finds it one. @throws OperationError */
export function newNodeFor({ volume, nodes, wanted, source, path }: InPlaceFacts): Node | undefined {
  const ownName = localPathNode(volume) ?? "";
  const own = nodes.find(({ metadata }) => metadata?.name === ownName);
  const [state, missing] = [nodeStateOf(own), missingPartOf(volume, own)];
  if (state === "down" && missing === undefined) {
    const remedy = `bring it back, or run ${eitherRemovalText(ownName)} if it is gone for good; --to-claim and --to-dir work without it`;
    throw new OperationError("unavailable", `node ${ownName} is not ready, and may still have the files`, { remedy });
  }
  if (missing !== undefined && path !== undefined) {
    const message = `the volume's ${missing} is missing, so its pods would start with only ${path}`;
    throw new OperationError("rejected", message, { remedy: "omit --path, or restore with --to-dir or --to-claim" });
  }
  if (wanted !== undefined && wanted !== ownName) {
    if (missing !== undefined) return requireNode(nodes, wanted, volume);
    throw new OperationError("rejected", `the volume has its directory on ${ownName}, so it does not move`, {
      remedy: "omit --node, or add --to-claim NAME",
    });
  }
  if (state === "ready") return undefined;
  if (state !== "absent" || wanted !== undefined || source === "undo") throw nodeObstacle(ownName, state);
  const usable = usableNodes(nodes, volume);
  if (source === "copy") return undefined;
  if (usable.length === 1) return usable[0];
  const names = usable.slice(0, nodesListedMax).map(({ metadata }) => metadata?.name);
  throw new OperationError("usage", `the volume's node ${ownName} does not exist`, {
    remedy: `choose another with --node: ${names.join(", ") || "none is ready"}`,
  });
}

/** The source's node has its points. Of the others, one without taints is preferred. @throws OperationError */
export function nodeForNewClaim(
  nodes: readonly Node[],
  volume: PersistentVolume,
  { wanted, own }: { readonly wanted: string | undefined; readonly own: string | undefined },
): Node {
  if (wanted !== undefined) return requireNode(nodes, wanted, volume);
  const usable = usableNodes(nodes, volume);
  const node =
    usable.find(({ metadata }) => metadata?.name === own) ??
    usable.find(({ spec }) => !spec?.taints?.length) ??
    usable[0];
  if (node !== undefined) return node;
  throw new OperationError("unavailable", "no ready and schedulable node can restore volumes", {
    remedy: "see `triarch status`, name one with --node, or use --to-dir",
  });
}

function usableNodes(nodes: readonly Node[], volume: PersistentVolume): readonly Node[] {
  return nodes.filter(
    (node) => nodeStateOf(node) === "ready" && !node.spec?.unschedulable && !unusableFolderOn(node, volume),
  );
}

function requireNode(nodes: readonly Node[], name: string, volume: PersistentVolume): Node {
  const node = nodes.find(({ metadata }) => metadata?.name === name);
  if (node === undefined) throw nodeObstacle(name, "absent");
  const [state, folder] = [nodeStateOf(node), unusableFolderOn(node, volume)];
  if (state !== "ready") throw nodeObstacle(name, state);
  if (folder === undefined) return node;
  throw new OperationError("rejected", `node ${name} has not reported that it can keep volumes in ${folder}`, {
    remedy: "try again shortly, or choose another node with --node",
  });
}
