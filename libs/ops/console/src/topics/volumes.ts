// Each claim with its use, its newest copies and its restore. Pure.
import { restorableCopyOf, restoreText, type ClaimFacts } from "@triarch/admin";
import type { Page, Selection, VolumeRow } from "@triarch/console-model";
import { bytesText } from "@triarch/reporting";
import { byName, pageOf } from "./paging.ts";

/** @param location where volumes are saved, if they are */
export function volumeRowsOf(
  claims: readonly ClaimFacts[],
  location: string | undefined,
  selection: Selection,
): Page<VolumeRow> {
  const rows = claims.map((facts) => rowOf(facts, location));
  return pageOf(rows, selection, {
    text: ({ namespace, name, node }) => `${namespace}/${name} ${node}`,
    order: byName,
  });
}

function rowOf(facts: ClaimFacts, location: string | undefined): VolumeRow {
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
      restore: undefined,
      notes,
    };
  }
  const { node, nodeState, usedBytes, restore, missing } = facts;
  const copy = restorableCopyOf(facts, location);
  const { doneBytes = 0, totalBytes = 0 } = restore !== undefined && "id" in restore ? restore : {};
  const notes = [
    missing !== undefined && `its ${missing} is missing`,
    nodeState === "down" && `${node} is not ready`,
    nodeState === "incapable" && `${node} is hollow, or runs an earlier release`,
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
    restore: restore && { text: restoreText(facts), doneBytes, totalBytes },
    notes: notes.filter((note) => note !== false),
  };
}
