// Finds nodes for the volumes whose own Node does not exist, and whose files are to come from the backups. A Node that
// exists may still have newer files, so its volumes never move here.
//
// 1. A node fits the claim's pods and its class, and has the other local volumes of those pods.
// 2. Volumes of one former node stay together where a node fits them all.
// 3. Different former nodes go to different nodes where there are enough.
import {
  fileRestoreOf,
  formerNodeAnnotation,
  holdingOf,
  isReady,
  localPathNode,
  missingPartOf,
  parseTime,
  placedOn,
  reportsVolumes,
  repositoryOf,
  restoreOutcomeOf,
  storageClassOf,
  unusableFolderOn,
  withFileRestore,
  withVolumeAnnotations,
  type Node,
  type PersistentVolume,
  type Pod,
  type StorageClass,
} from "@triarch/apimachinery";
import { isBeingDeleted } from "./objects.ts";
import { hasEnded } from "./pod-garbage.ts";
import { claimNamesOf } from "./storage-protection.ts";
import { accepts, allowsTopology, antiAffinityOf, byName, claimKeyOf, repels, takesVolumes } from "./volume-fit.ts";
import { nameOf } from "./workload.ts";

export interface MoveFacts {
  readonly volumes: readonly PersistentVolume[];
  readonly nodes: readonly Node[];
  readonly classes: readonly StorageClass[];
  /** By the claim's `namespace/name`. */
  readonly podsUsing: (claim: string) => readonly Pod[];
  readonly nowMs: number;
}

export interface VolumeMove {
  readonly from: string;
  /** The volume as it is to be stored. */
  readonly volume: PersistentVolume;
}

/** Nodes that start together become ready seconds apart. The first must not take the volumes of all. */
export const nodesSettleMs = 10_000;

/** Whether the volume moves if its Node does not exist. */
export function awaitsBackup(volume: PersistentVolume): boolean {
  const request = fileRestoreOf(volume);
  const isInUse = volume.status?.phase !== "Released" && !isBeingDeleted(volume);
  const isSettled = !!localPathNode(volume) && holdingOf(volume)?.handover === undefined;
  return typeof request === "object" && request.source.kind === "backup" && isInUse && isSettled;
}

/** A volume without a move has to wait. The result does not depend on the order of the lists. */
export function planVolumeMoves(facts: MoveFacts): readonly VolumeMove[] {
  const placement = new Placement(facts);
  const homeless = facts.volumes.filter((volume) => awaitsBackup(volume) && placement.nodeOf(volume) === undefined);
  const groups = [...Map.groupBy(homeless.toSorted(byName), (volume) => localPathNode(volume) ?? "")];
  const usable = facts.nodes.filter(takesVolumes).toSorted(byName);
  const isSettling = usable.some((node) => Math.abs(facts.nowMs - readySinceMs(node)) < nodesSettleMs);
  const fitting = (volumes: readonly PersistentVolume[]): readonly Node[] =>
    usable.filter((node) => volumes.every((volume) => placement.fits(volume, node)));
  // A group with few choices goes first, so that another does not take its only node.
  const ordered = groups
    .map(([from, volumes]) => ({ from, volumes, choices: fitting(volumes).length }))
    .toSorted((left, right) => left.choices - right.choices || (left.from < right.from ? -1 : 1));
  const moves: VolumeMove[] = [];
  for (const { from, volumes } of ordered) {
    for (const part of fitting(volumes).length > 0 ? [volumes] : volumes.map((volume) => [volume])) {
      const node = placement.best(fitting(part), from);
      if (node === undefined || (isSettling && placement.isSharedWithOthers(node, from))) continue;
      for (const volume of part) {
        placement.add(volume, node, from);
        moves.push({ from, volume: withVolumeAnnotations(placedOn(node, volume), { [formerNodeAnnotation]: from }) });
      }
    }
  }
  return moves;
}

/** The node that a volume has left for a restore that then failed. It may come back with the only copy of the files. */
export function abandonedNodeOf(volume: PersistentVolume): string | undefined {
  const hasFailed = fileRestoreOf(volume) === undefined && restoreOutcomeOf(volume)?.state === "failed";
  return hasFailed ? volume.metadata?.annotations?.[formerNodeAnnotation] : undefined;
}

/** @returns the volume on its former node, if that is back and the volume has had no directory since. Its files there are kept. */
export function planVolumeReturn(
  volume: PersistentVolume,
  nodeOf: (name: string) => Node | undefined,
): PersistentVolume | undefined {
  const [former, repository] = [nodeOf(abandonedNodeOf(volume) ?? ""), repositoryOf(volume)];
  if (former === undefined || repository === undefined || !isReady(former) || !reportsVolumes(former)) return undefined;
  if (missingPartOf(volume, nodeOf(localPathNode(volume) ?? "")) === undefined) return undefined;
  if (unusableFolderOn(former, volume) !== undefined) return undefined;
  // No copy is this old, so only the node's own directory can end the wait.
  const source = { kind: "backup", repository, asOfMs: 0 } as const;
  const id = `return-${volume.metadata?.resourceVersion}`;
  const returned = withVolumeAnnotations(placedOn(former, volume), { [formerNodeAnnotation]: undefined });
  return withFileRestore(returned, { id, source, onlyIfMissing: true });
}

/** Where the local volumes are, with the moves that are planned so far. */
class Placement {
  readonly #facts: MoveFacts;
  /** By the claim's `namespace/name`. */
  readonly #nodes = new Map<string, Node>();
  /** By a node's name: for each of its volumes, the node that it began on. */
  readonly #origins = new Map<string, string[]>();

  constructor(facts: MoveFacts) {
    this.#facts = facts;
    const nodes = new Map(facts.nodes.map((node) => [nameOf(node), node]));
    for (const volume of facts.volumes) {
      const node = nodes.get(localPathNode(volume) ?? "");
      if (node === undefined || volume.status?.phase === "Released") continue;
      this.add(volume, node, volume.metadata?.annotations?.[formerNodeAnnotation] ?? nameOf(node));
    }
  }

  add(volume: PersistentVolume, node: Node, origin: string): void {
    this.#nodes.set(claimKeyOf(volume), node);
    const origins = this.#origins.get(nameOf(node)) ?? [];
    origins.push(origin);
    this.#origins.set(nameOf(node), origins);
  }

  nodeOf(volume: PersistentVolume): Node | undefined {
    return this.#nodes.get(claimKeyOf(volume));
  }

  isSharedWithOthers(node: Node, from: string): boolean {
    const origins = this.#origins.get(nameOf(node)) ?? [];
    return origins.length > 0 && !origins.includes(from);
  }

  best(nodes: readonly Node[], from: string): Node | undefined {
    const ranked = nodes.map((node) => {
      const origins = this.#origins.get(nameOf(node)) ?? [];
      return { node, others: origins.includes(from) ? -1 : new Set(origins).size, volumes: origins.length };
    });
    return ranked.toSorted((left, right) => left.others - right.others || left.volumes - right.volumes)[0]?.node;
  }

  fits(volume: PersistentVolume, node: Node): boolean {
    const storageClass = this.#facts.classes.find((candidate) => nameOf(candidate) === storageClassOf(volume));
    if (unusableFolderOn(node, volume) !== undefined || !allowsTopology(storageClass, node)) return false;
    const pods = this.#podsOf(claimKeyOf(volume));
    // A pod that does not exist yet is taken to tolerate nothing.
    return (pods.length > 0 ? pods : [{}]).every((pod) => accepts(pod, node) && this.#suitsOtherVolumes(pod, node));
  }

  /** The pods of other local volumes cannot step aside, so an anti-affinity to them would leave this one Pending. */
  #suitsOtherVolumes(pod: Pod, node: Node): boolean {
    const own = claimNamesOf(pod).map((name) => `${pod.metadata?.namespace}/${name}`);
    if (own.some((claim) => (this.#nodes.get(claim) ?? node) !== node)) return false;
    if (antiAffinityOf(pod).length === 0) return true;
    return [...this.#nodes].every(
      ([claim, otherNode]) =>
        own.includes(claim) || this.#podsOf(claim).every((other) => !repels(pod, node, other, otherNode)),
    );
  }

  #podsOf(claim: string): readonly Pod[] {
    return this.#facts.podsUsing(claim).filter((pod) => !hasEnded(pod));
  }
}

function readySinceMs({ status }: Node): number {
  return parseTime(status?.conditions?.find(({ type }) => type === "Ready")?.lastTransitionTime ?? "") ?? -Infinity;
}
