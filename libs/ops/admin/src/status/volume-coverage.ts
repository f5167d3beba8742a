// Which claims have a saved copy of their files, and why the others have none. Pure.
import type { BackupsOffReason, SavedRecord } from "@triarch/apimachinery";
import type { VolumeBackups } from "@triarch/backups";
import type { SetAsideFiles } from "@triarch/plans";
import { restoreProgressText } from "@triarch/recovery";
import { durationText } from "@triarch/reporting";
import type { ClaimFacts, LocalClaim } from "../volumes/claim-facts.ts";

export type UnsavedReason =
  | BackupsOffReason
  | "optedOut"
  | "new"
  /** Its kubelet is hollow or of an earlier release. */
  | "nodeIncapable"
  | "nodeDown"
  | "missing"
  /** It should have a copy by now. */
  | "overdue"
  | "foreign";

export interface VolumeWarning {
  readonly code: "volumesNotAgreed" | "sizeNotEnforced";
  readonly message: string;
  readonly remedy: string;
}

/** Also a part of `-o json`, so fields are only added. */
export interface VolumeCoverage {
  /** One of the two is present. */
  readonly location?: string | undefined;
  readonly reason?: BackupsOffReason | undefined;
  readonly claimCount: number;
  /** False if there are more volumes than `status` reads. */
  readonly isComplete: boolean;
  readonly restorableCount: number;
  /** Every restorable claim has a copy of this time or a later one. */
  readonly oldestAtMs?: number | undefined;
  /** The restorable claims whose copy was read file by file. */
  readonly withoutPoint: readonly string[];
  readonly unsaved: readonly { readonly claim: string; readonly reason: UnsavedReason; readonly driver?: string }[];
  readonly restores: readonly { readonly claim: string; readonly progress: string }[];
  readonly warnings: readonly VolumeWarning[];
  /** Of the claims that are to have one, and absent if none is. `atMs` is absent until a standby is whole. */
  readonly standbys?: readonly {
    readonly claim: string;
    readonly node?: string | undefined;
    readonly atMs?: number | undefined;
  }[];
  /** The moves and promotions in flight. Absent if there is none. */
  readonly handovers?: readonly { readonly claim: string; readonly progress: string }[];
}

export interface ClaimListing {
  readonly claims: readonly ClaimFacts[];
  readonly isComplete: boolean;
  readonly setAside?: readonly SetAsideFiles[];
  /** The nodes whose kubelets can keep standbys. */
  readonly standbyNodeCount?: number;
}

/** A node captures a new volume after five minutes, and then uploads it. */
export const firstCopyGraceMs = 600_000;
const claimsNamedMax = 5;
const warnedNodesMax = 10;

const reasonTexts: Readonly<Record<UnsavedReason, string>> = {
  noDestination:
    "the backups have no bucket or shared folder; run `triarch snapshot schedule --s3-url URL`, or give it a --directory on a network share",
  notAgreed: "you have not yet agreed to save volumes",
  declined: "the saving of volumes is turned off; `triarch snapshot schedule --volumes` turns it on",
  optedOut: "opted out with triarch.dev/backup-every",
  new: "too new; the first copy is due within ten minutes",
  nodeIncapable: "the node is hollow, or runs an earlier release",
  nodeDown: "the node is not ready",
  missing: "the files are missing",
  overdue: "not saved yet; `triarch volume backup CLAIM` saves one now",
  foreign: "triarch saves only local-path volumes; use Velero (docs/guides/velero.md)",
};

/** A record of another destination does not count, because nothing keeps it true. */
export function restorableCopyOf(facts: ClaimFacts, location: string | undefined): SavedRecord | undefined {
  return facts.kind !== "foreign" && location !== undefined && facts.saved?.location === location
    ? facts.saved
    : undefined;
}

/** @param isHollow its nodes save nothing, so the operator has nothing to agree to */
export function volumeCoverageOf(
  { claims, isComplete }: ClaimListing,
  backups: VolumeBackups = { reason: "noDestination" },
  { nowMs, isHollow }: { readonly nowMs: number; readonly isHollow: boolean },
): VolumeCoverage {
  const local = claims.filter((facts) => facts.kind !== "foreign");
  const copies = claims.flatMap((facts) => {
    const copy = restorableCopyOf(facts, backups.location);
    return copy === undefined ? [] : { ...copy, claim: facts.claim };
  });
  const unsaved = claims
    .filter((facts) => restorableCopyOf(facts, backups.location) === undefined)
    .map((facts) => ({
      claim: facts.claim,
      reason: unsavedReasonOf(facts, backups, nowMs),
      ...(facts.kind === "foreign" && { driver: facts.driver }),
    }));
  const standbys = local.flatMap(({ claim, standby }) =>
    standby ? { claim, node: standby.node, atMs: standby.atMs } : [],
  );
  const handovers = local.flatMap(({ claim, handover }) => (handover ? { claim, progress: handover } : []));
  return {
    ...backups,
    claimCount: claims.length,
    isComplete,
    restorableCount: copies.length,
    oldestAtMs: copies.length === 0 ? undefined : Math.min(...copies.map(({ currentAtMs }) => currentAtMs)),
    withoutPoint: copies.filter(({ isPoint }) => !isPoint).map(({ claim }) => claim),
    unsaved,
    restores: local.flatMap((facts) =>
      facts.restore === undefined ? [] : { claim: facts.claim, progress: restoreText(facts) },
    ),
    warnings: [...(backups.reason === "notAgreed" && !isHollow ? [agreementWarning] : []), ...sizeWarnings(local)],
    ...(standbys.length > 0 && { standbys }),
    ...(handovers.length > 0 && { handovers }),
  };
}

function unsavedReasonOf(facts: ClaimFacts, backups: VolumeBackups, nowMs: number): UnsavedReason {
  if (facts.kind === "foreign") return "foreign";
  if (facts.intervalMs === undefined) return "optedOut";
  if (facts.nodeState === "incapable") return "nodeIncapable";
  if (backups.reason !== undefined) return backups.reason;
  if (facts.missing !== undefined) return "missing";
  if (facts.nodeState !== "ready") return "nodeDown";
  return nowMs - (facts.createdAtMs ?? 0) <= firstCopyGraceMs ? "new" : "overdue";
}

/** The state of a claim's pending restore. */
export function restoreText({ restore, node, nodeState }: LocalClaim): string {
  if (restore?.state === "unusable") return "its request is invalid, or of a later release";
  if (nodeState === "absent") return `waiting for a node, because ${node} does not exist`;
  if (nodeState === "down") return `waiting for ${node}, which is not ready`;
  if (nodeState === "incapable") return `waiting for ${node}, which is hollow or runs an earlier release`;
  if (restore === undefined || !("id" in restore)) return `waiting for ${node} to begin`;
  if (restore.state === "failed") return `failed: ${restore.message}`;
  return restore.state === "done" || restore.state === "survived" ? "finishing" : restoreProgressText(restore);
}

const agreementWarning: VolumeWarning = {
  code: "volumesNotAgreed",
  message: "the files of volumes are not in the backups, because an upgraded cluster uploads them only once you agree",
  remedy: "run `triarch snapshot schedule --volumes`, or `triarch snapshot schedule --no-volumes` to decline",
};

function sizeWarnings(claims: readonly LocalClaim[]): readonly VolumeWarning[] {
  const found = claims.flatMap(({ claim, node, problems }) =>
    problems.filter(({ code }) => code === "sizeNotEnforced").map(({ message }) => ({ claim, node, message })),
  );
  const byNode = [...Map.groupBy(found, ({ node }) => node)];
  const messages = byNode
    .slice(0, warnedNodesMax)
    .map(
      ([node, held]) =>
        `${node} does not enforce the size of ${namesText(held.map(({ claim }) => claim))}: ${held[0]?.message}`,
    );
  if (byNode.length > warnedNodesMax)
    messages.push(`${byNode.length - warnedNodesMax} more nodes do not enforce sizes`);
  const remedy = "a volume there can fill the disk; `triarch doctor` on the node names the remedy";
  return messages.map((message) => ({ code: "sizeNotEnforced", message, remedy }));
}

/**
 * The first line counts the restorable claims, and each further one names some that need a remark.
 * @param keyText which key opens the copies, as a clause
 * @returns no line if there is no claim
 */
export function volumeLines(coverage: VolumeCoverage, keyText: string, nowMs: number): readonly string[] {
  const { claimCount, restorableCount, oldestAtMs, location, withoutPoint, unsaved, restores } = coverage;
  if (claimCount === 0 && coverage.isComplete) return [];
  const share = `${restorableCount} of ${claimCount} ${claimCount === 1 ? "claim" : "claims"}`;
  const lines = [
    oldestAtMs === undefined
      ? `the files of ${share} are restorable from the backups`
      : `the files of ${share} are restorable from ${location}${keyText}; the oldest copy is of ${durationText(nowMs - oldestAtMs)} ago`,
  ];
  if (!coverage.isComplete) lines.push("there are more volumes, which were not read; `triarch volume list` shows all");
  for (const [reason, group] of Map.groupBy(unsaved, (entry) => entry.reason)) {
    const names = group.map(({ claim, driver }) => (driver === undefined ? claim : `${claim} (${driver})`));
    lines.push(`no saved copy of ${namesText(names)}: ${reasonTexts[reason]}`);
  }
  if (withoutPoint.length > 0)
    lines.push(
      `the copy of ${namesText(withoutPoint)} is no point: its files were read while pods could write, so a database may not open from it`,
    );
  for (const { claim, progress } of restores.slice(0, claimsNamedMax)) lines.push(`restoring ${claim}: ${progress}`);
  if (restores.length > claimsNamedMax)
    lines.push(`restoring ${restores.length - claimsNamedMax} more, which \`triarch volume list\` shows`);
  return [...lines, ...standbyLines(coverage, nowMs)];
}

/** Without a chosen node for any, as on a single node, there is nothing to count. */
function standbyLines({ standbys = [], handovers = [], claimCount }: VolumeCoverage, nowMs: number): readonly string[] {
  const times = standbys.flatMap(({ atMs }) => atMs ?? []);
  const lag = times.length === 0 ? "" : `; the oldest is ${durationText(nowMs - Math.min(...times))} behind`;
  const count = `${times.length} of ${claimCount} ${claimCount === 1 ? "claim has" : "claims have"} a standby${lag}`;
  const more = handovers.length - claimsNamedMax;
  return [
    ...(standbys.some(({ node }) => node !== undefined) ? [count] : []),
    ...handovers.slice(0, claimsNamedMax).map(({ claim, progress }) => `${claim}: ${progress}`),
    ...(more > 0 ? [`${more} more claims are moving, which \`triarch volume list\` shows`] : []),
  ];
}

export function namesText(names: readonly string[]): string {
  const more = names.length > claimsNamedMax ? ` and ${names.length - claimsNamedMax} more` : "";
  return `${names.slice(0, claimsNamedMax).join(", ")}${more}`;
}
