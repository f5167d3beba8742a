// Which node holds a local-path volume, which stands by for it, and how it changes hands. ADR 33 has the design.
//
// Only the controller manager writes a `Holding`. A handover takes all volumes of a pod through these phases:
//
// 1. `copying`: the target copies the volume while its pods run.
// 2. `stopping`: no pod may begin to use it. Once the last has ended, the target makes the final copy.
// 3. `arriving`: the PersistentVolume names the target, which makes that copy the volume. No pod may use it yet, and the
//    former holder keeps its directory, so the handover can still go back. A promotion begins here.
import { parseDurationMs } from "@triarch/base";
import type { PersistentVolume, Pod, VolumeNodeAffinity } from "../generated/types.generated.ts";
import { localPathNode } from "./local-path.ts";
import { volumeAnnotations } from "./matching.ts";
import { withVolumeAnnotations } from "./volume-changes.ts";
import { jsonObjectOf } from "./volume-copies.ts";
import { volumeFolder } from "./volume-folder.ts";

export const volumeStandby = {
  /** On a claim or a class: how far its standby may be behind, or `never`. */
  lagAnnotation: "triarch.dev/standby",
  /** On a claim or a class: how old a standby may be to be promoted without an operator, or `never`. */
  promotionAnnotation: "triarch.dev/promote-within",
  /** On a PersistentVolume: its `Holding`. */
  holdingAnnotation: "triarch.dev/holding",
  /** On a PersistentVolume: an administrator's `HandoverRequest`. Its removal cancels a move that is not yet arriving. */
  requestAnnotation: "triarch.dev/handover",
  lagMinMs: 15_000,
  lagDefaultMs: 60_000,
} as const;

export interface Holding {
  /** It rises whenever the holder or the lineage changes. A node gives up a directory of an earlier one. */
  readonly generation: number;
  /** Names the volume's history. Handovers keep it, and a directory that was created or restored anew has another. */
  readonly lineage?: string | undefined;
  /** Absent if the volume is to have no standby. */
  readonly lagMs?: number | undefined;
  /** Its claim or class says `never`. */
  readonly isOptedOut?: true | undefined;
  readonly promoteWithinMs?: number | undefined;
  /** The same for volumes that share a pod. They are copied at one moment, and move together. */
  readonly group?: string | undefined;
  readonly standby?: string | undefined;
  readonly chosenAtMs?: number | undefined;
  /** Why the volume would not follow its pods, as in "it cannot move, because …". */
  readonly obstacle?: Obstacle | undefined;
  /** Its holder and its standby, and the former ones that may still have a copy. */
  readonly keepers?: readonly string[] | undefined;
  /** The nodes whose copy is no longer needed. */
  readonly discards?: readonly string[] | undefined;
  /** The id of the copy with which this generation began. */
  readonly firstCopy?: string | undefined;
  readonly handover?: Handover | undefined;
  readonly outcome?: HandoverOutcome | undefined;
}

export interface Obstacle {
  /** `tied`: another volume of its pod cannot move. `noRoom`: its standby lacks the resources for its pods. */
  readonly code: "plain" | "onlyNode" | "noNode" | "tied" | "noRoom";
  readonly message: string;
}

export type HandoverKind = "move" | "drain" | "promotion";

export interface Handover {
  readonly id: string;
  readonly kind: HandoverKind;
  readonly phase: "copying" | "stopping" | "arriving";
  readonly from: Placement;
  readonly to: string;
  /** All that it moves. */
  readonly volumes: readonly string[];
  /** While it arrives: the id and the moment of the target's copy. */
  readonly copy?: { readonly id: string; readonly ofMs: number } | undefined;
}

export interface HandoverOutcome {
  readonly id: string;
  readonly kind: HandoverKind;
  readonly state: "done" | "failed";
  readonly atMs: number;
  readonly message: string;
}

export interface HandoverRequest {
  /** Unique. The outcome has it. */
  readonly id: string;
  readonly kind: "move" | "promotion";
  /** Default: the node of its standby. */
  readonly to?: string | undefined;
}

/** All that ties a PersistentVolume to its node. */
export interface Placement {
  readonly node: string;
  readonly path: string;
  readonly affinity: VolumeNodeAffinity | undefined;
  readonly hostFolder: string | undefined;
}

/** Many readers parse the same object. */
const holdings = new WeakMap<PersistentVolume, { readonly text: string; readonly holding: Holding | undefined }>();

export function holdingOf(volume: PersistentVolume): Holding | undefined {
  const text = volume.metadata?.annotations?.[volumeStandby.holdingAnnotation];
  if (text === undefined || localPathNode(volume) === undefined) return undefined;
  if (holdings.get(volume)?.text !== text) {
    const stored = jsonObjectOf(text);
    const holding = Number.isSafeInteger(stored?.["generation"]) ? (stored as unknown as Holding) : undefined;
    holdings.set(volume, { text, holding });
  }
  return holdings.get(volume)?.holding;
}

export function withHolding(volume: PersistentVolume, holding: Holding | undefined): PersistentVolume {
  // A fixed order of the keys makes equal holdings equal texts.
  const entries = Object.entries(holding ?? {}).sort(([left], [right]) => (left < right ? -1 : 1));
  const text = holding && JSON.stringify(Object.fromEntries(entries));
  return withVolumeAnnotations(volume, { [volumeStandby.holdingAnnotation]: text });
}

/** Whether no pod may begin to use the volume. */
export function isChangingHands(volume: PersistentVolume): boolean {
  const phase = holdingOf(volume)?.handover?.phase;
  return phase === "stopping" || phase === "arriving";
}

/** Whether the Eviction API has begun to remove the pod, as for a drain. */
export function isEvicted({ status }: Pod): boolean {
  return status?.conditions?.some(({ reason }) => reason === "EvictionByEvictionAPI") === true;
}

/** The nodes that may read the volume, and that keep their copies current. */
export function copyingNodesOf(volume: PersistentVolume): readonly string[] {
  const { standby, handover } = holdingOf(volume) ?? {};
  if (handover?.phase === "arriving" || volume.status?.phase !== "Bound") return [];
  return [...new Set([standby, handover?.to])].filter((node) => node !== undefined);
}

export function handoverRequestOf({ metadata }: PersistentVolume): HandoverRequest | undefined {
  const { id, kind, to } = jsonObjectOf(metadata?.annotations?.[volumeStandby.requestAnnotation]) ?? {};
  const isValid =
    typeof id === "string" && /^[a-z0-9-]{1,64}$/.test(id) && (to === undefined || typeof to === "string");
  return isValid && (kind === "move" || kind === "promotion") ? { id, kind, to } : undefined;
}

/** For a volume of the past. A handover that is arriving stays, because only its end decides who the holder is. */
export function withoutPendingWork(volume: PersistentVolume): PersistentVolume {
  const holding = holdingOf(volume);
  const handover = holding?.handover?.phase === "arriving" ? holding.handover : undefined;
  const bare = withVolumeAnnotations(volume, { [volumeStandby.requestAnnotation]: undefined });
  return withHolding(bare, holding && { ...holding, handover, discards: undefined });
}

export function placementOf(volume: PersistentVolume): Placement {
  const { metadata, spec } = volume;
  return {
    node: localPathNode(volume) ?? "",
    path: (spec?.local ?? spec?.hostPath)?.path ?? "",
    affinity: spec?.nodeAffinity,
    hostFolder: metadata?.annotations?.[volumeFolder.hostAnnotation],
  };
}

export function withPlacement(volume: PersistentVolume, placement: Placement): PersistentVolume {
  const { node, path, affinity, hostFolder } = placement;
  const { spec = {} } = volume;
  const source = spec.hostPath === undefined ? { local: { path } } : { hostPath: { ...spec.hostPath, path } };
  return withVolumeAnnotations(
    { ...volume, spec: { ...spec, ...source, ...(affinity && { nodeAffinity: affinity }) } },
    { [volumeFolder.hostAnnotation]: hostFolder, [volumeAnnotations.selectedNode]: node },
  );
}

/** For both annotations of a claim. @returns undefined for an invalid value */
export function parseStandbyLagMs(text: string): number | "never" | undefined {
  if (text.trim().toLowerCase() === "never") return "never";
  const lagMs = parseDurationMs(text.trim());
  return lagMs !== undefined && lagMs >= volumeStandby.lagMinMs ? lagMs : undefined;
}
