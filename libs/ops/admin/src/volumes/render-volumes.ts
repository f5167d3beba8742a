// The text of `triarch volume list`. Pure.
import type { VolumeProblemCode } from "@triarch/apimachinery";
import { standbyLack, type SetAsideFiles } from "@triarch/plans";
import { copyTimeText, restoreProgressText } from "@triarch/recovery";
import { bytesText, durationText, printable, renderTable } from "@triarch/reporting";
import type { LocalClaim } from "./claim-facts.ts";
import type { VolumeListing } from "./list-volumes.ts";

const problemTitles: Readonly<Record<VolumeProblemCode, string>> = {
  captureFailed: "no new point",
  saveFailed: "not saved",
  sizeNotEnforced: "size not enforced",
  poolUnavailable: "pool unavailable",
  poolFull: "pool full",
};

export function renderVolumes(listing: VolumeListing, nowMs: number): string {
  return [renderClaims(listing, nowMs), ...setAsideLines(listing.setAside ?? [])].join("\n");
}

function renderClaims({ claims, history }: VolumeListing, nowMs: number): string {
  const ago = (atMs: number | undefined): string => (atMs === undefined ? "-" : `${durationText(nowMs - atMs)} ago`);
  const age = (copy: LocalClaim["point"]): string =>
    copy !== undefined && copy.currentAtMs > copy.atMs
      ? `${ago(copy.atMs)} (current ${ago(copy.currentAtMs)})`
      : ago(copy?.atMs);
  const rows = claims.map((facts) => {
    if (facts.kind === "unbound") return [facts.claim, "-", "-", "-", "-", "-", "no volume yet"];
    const size = bytesText(facts.sizeBytes);
    if (facts.kind === "foreign")
      return [facts.claim, "-", "-", size, "-", "-", `not a local-path volume (${facts.driver}): use Velero`];
    const used = facts.usedBytes === undefined ? "-" : bytesText(facts.usedBytes);
    return [facts.claim, facts.node, used, size, age(facts.point), age(facts.saved), notesOf(facts, nowMs).join("; ")];
  });
  const header = ["CLAIM", "NODE", "USED", "SIZE", "POINT", "SAVED", "NOTE"];
  const standbys = claims.map((facts) => ("standby" in facts ? facts.standby : undefined));
  const standbyCells = standbys.map((standby) => {
    if (standby?.node === undefined) return "-";
    return standby.atMs === undefined ? standby.node : `${standby.node}, ${durationText(nowMs - standby.atMs)} behind`;
  });
  const table = standbys.some((standby) => standby !== undefined)
    ? renderTable(
        header.toSpliced(-1, 0, "STANDBY"),
        rows.map((row, index) => row.toSpliced(-1, 0, standbyCells[index] ?? "")),
      )
    : renderTable(header, rows);
  if (history === undefined) return claims.length === 0 ? "There are no claims." : table;
  const copies = history.copies.map((copy) => [
    copyTimeText(copy.atMs),
    ago(copy.atMs),
    copy.kind === "point" ? "point" : copy.isPoint ? "saved" : "saved, no point",
    copy.kind === "point" ? "-" : bytesText(copy.sizeBytes),
    copy.volume,
  ]);
  const { claim, location, replaced, unknown } = history;
  const notes = [
    location !== undefined && `The saved copies are in ${location}.`,
    replaced !== undefined &&
      `What the restore of ${copyTimeText(replaced.atMs)} replaced is kept: \`triarch volume restore ${claim} --undo\``,
    ...[unknown.points, unknown.saved].map((gap) => gap !== undefined && `warning: ${gap}`),
  ];
  return [
    claims.length > 0 ? table : `The claim ${claim} does not exist. --to-claim and --to-dir restore its copies.`,
    "",
    copies.length > 0
      ? renderTable(["TIME", "AGE", "KIND", "SIZE", "VOLUME"], copies)
      : "No point or saved copy is known.",
    ...notes.filter((note) => note !== false).map(printable),
  ].join("\n");
}

function setAsideLines(all: readonly SetAsideFiles[]): readonly string[] {
  if (all.length === 0) return [];
  const rows = all.map(({ claim, volume, node, atMs }) => [claim ?? volume, node, copyTimeText(atMs)]);
  const name = new Set(rows.map(([owner]) => owner)).size === 1 ? rows[0]?.[0] : "NAME";
  return [
    "",
    "These files are set aside. No other copy has them, and they stay until you delete them:",
    renderTable(["NAME", "NODE", "SET ASIDE"], rows),
    `\`triarch volume restore ${name} --set-aside --to-dir DIR\` gets them, and \`triarch volume discard ${name}\` deletes them.`,
  ];
}

/** The standby of a lost volume falls behind, which needs no remark. */
export function standbyNoteOf(facts: LocalClaim, nowMs: number): string | undefined {
  const { standby, handover, promotable, kind, missing, nodeState } = facts;
  if (handover !== undefined) return handover;
  if (promotable !== undefined)
    return `\`triarch volume promote ${facts.claim}\` starts it from its standby on ${promotable.node}, of ${copyTimeText(promotable.atMs)}`;
  if (standby === undefined) return facts.hasOptedOutOfStandby && "opted out of a standby";
  if (kind === "unreported" && missing === undefined && nodeState === "ready") return undefined;
  return standbyLack(standby, nowMs) ?? (standby.obstacle && `it cannot move, because ${standby.obstacle.message}`);
}

function notesOf(facts: LocalClaim, nowMs: number): readonly string[] {
  const { node, nodeState, missing, restore, lastRestore } = facts;
  const standbyNote = standbyNoteOf(facts, nowMs);
  const notes = [
    restore !== undefined && restoreNote(restore),
    restore === undefined && lastRestore?.state === "failed" && `the last restore failed: ${lastRestore.message}`,
    restore === undefined &&
      lastRestore?.state === "done" &&
      lastRestore.ofMs !== undefined &&
      `last restored to ${copyTimeText(lastRestore.ofMs)}`,
    missing === "node" && `its node ${node} does not exist`,
    missing === "directory" && "its directory is missing",
    missing !== undefined &&
      restore === undefined &&
      facts.promotable === undefined &&
      `run \`triarch volume restore ${facts.claim} --latest\``,
    nodeState === "down" && `${node} is not ready${restore === undefined ? "" : "; if it is lost, delete its Node"}`,
    nodeState === "incapable" && `${node} does not report on volumes`,
    ...(standbyNote === undefined ? [] : [standbyNote]),
    facts.intervalMs === undefined && "opted out of backups",
    facts.kind === "plain" && "a plain directory: no point",
    ...facts.problems.map(({ code, message }) => `${problemTitles[code]}: ${message}`),
  ];
  return notes.filter((note) => note !== false);
}

function restoreNote(restore: NonNullable<LocalClaim["restore"]>): string {
  if ("id" in restore) return `restoring: ${restoreProgressText(restore)}`;
  return restore.state === "requested" ? "a restore is requested" : "its request for a restore is invalid";
}
