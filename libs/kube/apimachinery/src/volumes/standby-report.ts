// What a node has of the volumes that it does not hold, and how a standby gets their changes.
import type { Node, PersistentVolume } from "../generated/types.generated.ts";
import { countOf, jsonObjectOf, lineOf, wordOf } from "./volume-copies.ts";

/** On a Node: its `CopyReport`s, as a list in `copies`. A kubelet that can hand over volumes has it, even if it is empty. */
export const copyReportAnnotation = "triarch.dev/standby-report";

export interface CopyReport {
  /** The name of the PersistentVolume, which may no longer exist. */
  readonly volume: string;
  /**
   * `former`: the directory of a volume that the store gives to another node, but not in a later generation.
   * `aside`: files that no other copy has. They stay until an operator discards them.
   */
  readonly kind: "standby" | "former" | "aside";
  readonly generation?: number | undefined;
  readonly lineage?: string | undefined;
  /** Of a standby: the node that held the volume when it was last updated. A restored store may have forgotten that one. */
  readonly holder?: string | undefined;
  /** Of a standby. Absent until it is whole, and one moment of the volume. */
  readonly copy?: string | undefined;
  /** A standby: the volume was equal to it at this time. Files that are `aside`: when they were set aside. */
  readonly atMs?: number | undefined;
  /** The id of the handover for which the copy is close to the volume, is final, or cannot be made. */
  readonly caughtUpFor?: string | undefined;
  readonly finalFor?: string | undefined;
  readonly failedFor?: string | undefined;
  /** Why the last attempt has failed, or why the copies take too long. */
  readonly problem?: string | undefined;
  /** The cause is this node's disk. */
  readonly isUnfit?: true | undefined;
  /** Of a transfer that has lasted for a while. */
  readonly doneBytes?: number | undefined;
  readonly totalBytes?: number | undefined;
}

const reports = new WeakMap<Node, ReadonlyMap<string, readonly CopyReport[]>>();

export function keepsStandbys(node: Node | undefined): boolean {
  return node?.metadata?.annotations?.[copyReportAnnotation] !== undefined;
}

/** By the name of the volume. The node is not trusted, so each field is absent unless it has the right type. */
export function copyReportsOf(node: Node): ReadonlyMap<string, readonly CopyReport[]> {
  let known = reports.get(node);
  if (known === undefined) {
    const given = jsonObjectOf(node.metadata?.annotations?.[copyReportAnnotation])?.["copies"];
    known = Map.groupBy(Array.isArray(given) ? given.flatMap(parseReport) : [], ({ volume }) => volume);
    reports.set(node, known);
  }
  return known;
}

export function copyReportOf(
  node: Node | undefined,
  { metadata }: PersistentVolume,
  kind: CopyReport["kind"] = "standby",
): CopyReport | undefined {
  const all = node && copyReportsOf(node).get(metadata?.name ?? "");
  return all?.find((report) => report.kind === kind);
}

function parseReport(value: unknown): readonly CopyReport[] {
  const given = Object(value) as Readonly<Record<string, unknown>>;
  const volume = wordOf(given["volume"]);
  const kind = (["standby", "former", "aside"] as const).find((known) => known === given["kind"]);
  if (volume === undefined || kind === undefined) return [];
  return [
    {
      volume,
      kind,
      generation: countOf(given["generation"]),
      lineage: wordOf(given["lineage"]),
      holder: wordOf(given["holder"]),
      copy: wordOf(given["copy"]),
      atMs: countOf(given["atMs"]),
      caughtUpFor: wordOf(given["caughtUpFor"]),
      finalFor: wordOf(given["finalFor"]),
      failedFor: wordOf(given["failedFor"]),
      problem: lineOf(given["problem"]) || undefined,
      isUnfit: given["isUnfit"] === true || undefined,
      doneBytes: countOf(given["doneBytes"]),
      totalBytes: countOf(given["totalBytes"]),
    },
  ];
}

/**
 * A node POSTs a `ChangesRequest` there. The API server passes it on to the holder's kubelet, if the caller stands by for all
 * of its volumes. So standbys need no port of their own, and work wherever `kubectl logs` does.
 */
export const standbyPath = "/triarch.dev/standby";
/** On the holder's kubelet, with the query `node=CALLER&request=JSON`. */
export const changesPath = "/volumes/-/changes";
export const groupVolumesMax = 64;

export interface ChangesRequest {
  /** Of one holder, each with the id of the copy that the caller has. */
  readonly volumes: readonly { readonly name: string; readonly since?: string | undefined }[];
  /** The id of a handover that is `stopping`. The holder waits a while for its pods to end. */
  readonly finalFor?: string | undefined;
  /** The response is empty. Its delay shows how busy the store and the links are. */
  readonly isProbe?: boolean | undefined;
}

/** @returns undefined if it is invalid */
export function parseChangesRequest(text: string): ChangesRequest | undefined {
  const { volumes: given, finalFor, isProbe } = jsonObjectOf(text) ?? {};
  if (!Array.isArray(given) || given.length === 0 || given.length > groupVolumesMax) return undefined;
  const volumes = given.map((entry: unknown) => {
    const { name, since } = Object(entry) as Readonly<Record<string, unknown>>;
    return { name: wordOf(name) ?? "", since: wordOf(since) };
  });
  const names = new Set(volumes.map(({ name }) => name));
  if (names.has("") || names.size < volumes.length) return undefined;
  return { volumes, finalFor: wordOf(finalFor), isProbe: isProbe === true };
}
