// Each claim with its use, its newest copies, its standby and its restore. Pure.
import { restorableCopyOf, restoreText, standbyNoteOf, type ClaimFacts } from "@triarch/admin";
import type { Page, Selection, VolumeRow } from "@triarch/console-model";
import { bytesText, durationText } from "@triarch/reporting";
import { byName, pageOf } from "./paging.ts";

/** @param location where volumes are saved, if they are */
export function volumeRowsOf(
  claims: readonly ClaimFacts[],
  location: string | undefined,
  selection: Selection,
  nowMs: number,
): Page<VolumeRow> {
  const rows = claims.map((facts) => rowOf(facts, location, nowMs));
  return pageOf(rows, selection, {
    text: ({ namespace, name, node }) => `${namespace}/${name} ${node}`,
    order: byName,
  });
}

function rowOf(facts: ClaimFacts, location: string | undefined, nowMs: number): VolumeRow {
  const [namespace = "", name = ""] = facts.claim.split("/");
  const size = bytesText(facts.sizeBytes);
  if (facts.kind === "foreign") {
    const notes = [`not a local-path volume (${facts.driver}): use Velero`];
    return {
      namespace,
      name,
      node: "",
      use: size,
      pointAtMs: undefined,
      savedAtMs: undefined,
      standby: undefined,
      restore: undefined,
      notes,
    };
  }
  const { node, nodeState, usedBytes, restore, missing, standby } = facts;
  const standbyNote = standbyNoteOf(facts, nowMs);
  const copy = restorableCopyOf(facts, location);
  const { doneBytes = 0, totalBytes = 0 } = restore !== undefined && "id" in restore ? restore : {};
  const notes = [
    missing !== undefined && `its ${missing} is missing`,
    nodeState === "down" && `${node} is not ready`,
    nodeState === "incapable" && `${node} is hollow, or runs an earlier release`,
    ...(standbyNote === undefined ? [] : [standbyNote]),
    facts.intervalMs === undefined && "opted out of backups",
    facts.kind === "plain" ? "a plain directory: no point" : copy?.isPoint === false && "the saved copy is no point",
    ...facts.problems.map(({ message }) => message),
  ];
  return {
    namespace,
    name,
    node,
    use: usedBytes === undefined ? size : `${bytesText(usedBytes)} of ${size}`,
    pointAtMs: facts.point?.currentAtMs,
    savedAtMs: copy?.currentAtMs,
    standby: standby?.atMs === undefined ? undefined : `${standby.node}, ${durationText(nowMs - standby.atMs)} behind`,
    restore: restore && { text: restoreText(facts), doneBytes, totalBytes },
    notes: notes.filter((note) => note !== false),
  };
}
