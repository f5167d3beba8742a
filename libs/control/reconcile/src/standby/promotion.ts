// Whether the standbys of a group may take the place of its lost volumes.
import {
  copyReportOf,
  holdingOf,
  isReady,
  missingPartOf,
  type CopyReport,
  type Node,
  type PersistentVolume,
} from "@triarch/apimachinery";
import { claimKeyOf } from "../volume-fit.ts";
import { nameOf } from "../workload.ts";
import type { Group, HoldingFacts } from "./holding-facts.ts";

export type PromotionFacts = Pick<HoldingFacts, "nodes" | "mayRunOn">;

export interface Candidate {
  readonly node: string;
  /** Of its oldest copy. */
  readonly atMs: number;
  /** They are one moment of the present histories of all volumes. */
  readonly isOneMoment: boolean;
}

export type Promotion =
  | { readonly kind: "possible"; readonly candidate: Candidate }
  /** Promise 12 does not allow it yet. */
  | { readonly kind: "mayRun"; readonly candidate: Candidate; readonly message: string }
  | { readonly kind: "notLost" | "noCopy"; readonly message: string };

/** @param to default: the node with the newest copies */
export function promotionOf(facts: PromotionFacts, group: Pick<Group, "holder" | "volumes">, to?: string): Promotion {
  const { holder, volumes } = group;
  const node = facts.nodes.get(holder);
  const isUp = node !== undefined && isReady(node);
  if (isUp && volumes.every((volume) => missingPartOf(volume, node) === undefined))
    return { kind: "notLost", message: `${holder} is ready and has its files; \`triarch volume move\` loses no write` };
  // Any node can report a copy, so only the operator can name one that the store does not know of.
  const names = to === undefined ? volumes.flatMap((volume) => holdingOf(volume)?.keepers ?? []) : [to];
  const [candidate] = [...new Set(names)]
    .toSorted()
    .flatMap((name) => candidateOn(facts.nodes.get(name), volumes) ?? [])
    .toSorted((left, right) => right.atMs - left.atMs);
  if (candidate === undefined) {
    const what = volumes.length === 1 ? "it" : `each of ${volumes.map(claimKeyOf).join(", ")}`;
    const where = to === undefined ? "no ready node has a" : `${to} is not ready, or has no`;
    return {
      kind: "noCopy",
      message: `${where} whole standby of ${what}; \`triarch volume restore\` uses the backups`,
    };
  }
  // A node that is up stops the pods itself, and their successors wait for that.
  if (isUp || !volumes.some((volume) => facts.mayRunOn(holder, claimKeyOf(volume))))
    return { kind: "possible", candidate };
  const remedy = `make sure that the machine is off, then run \`triarch host confirm-off ${holder}\``;
  return { kind: "mayRun", candidate, message: `its pods may still run on ${holder}; ${remedy}` };
}

export function wholeCopyOn(node: Node | undefined, volume: PersistentVolume) {
  const { copy, atMs, ...report }: Partial<CopyReport> = copyReportOf(node, volume) ?? {};
  return copy === undefined || atMs === undefined ? undefined : { ...report, copy, atMs };
}

function candidateOn(node: Node | undefined, volumes: readonly PersistentVolume[]): Candidate | undefined {
  const copies = volumes.flatMap((volume) => wholeCopyOn(node, volume) ?? []);
  if (node === undefined || !isReady(node) || copies.length < volumes.length) return undefined;
  const atMs = Math.min(...copies.map((copy) => copy.atMs));
  const isOneMoment = volumes.every(
    (volume, index) => copies[index]?.atMs === atMs && copies[index].lineage === holdingOf(volume)?.lineage,
  );
  return { node: nameOf(node), atMs, isOneMoment };
}
