// The problems of the volumes' pools, points, saved copies and restores. Pure.
import type { VolumeProblemCode } from "@triarch/apimachinery";
import { durationText } from "@triarch/reporting";
import { claimSubject, type ProblemSubject, type StatusProblem } from "../cluster/problem.ts";
import type { ClaimFacts, LocalClaim } from "../volumes/claim-facts.ts";
import { firstCopyGraceMs, namesText, restorableCopyOf } from "./volume-coverage.ts";

interface Finding {
  readonly code: keyof typeof remedies;
  /** What follows the claims' names. */
  readonly text: string;
  /** What has failed: the destination, the claim's node, or only the claim. */
  readonly cause: "backups" | "node" | "claim";
}

/** Further lines with one code are only counted. */
const linesPerCodeMax = 10;

/** Each gets the first claim of its line. */
const remedies = {
  volumePoolUnavailable: () => "their pods wait; run `triarch doctor` on the node",
  volumePoolFull: () => "`triarch volume list` shows what each claim uses",
  volumeRestoreFailing: (claim) => `correct the cause, or choose another copy with \`triarch volume restore ${claim}\``,
  volumeSaveFailed: (claim) => `correct the cause; the node tries again, or run \`triarch volume backup ${claim}\``,
  volumeCaptureFailed: (claim) => `correct the cause, and run \`triarch volume backup ${claim}\``,
  volumeCopyStale: (claim) => `run \`triarch volume backup ${claim}\`, which prints the cause if it fails`,
} satisfies Partial<Record<StatusProblem["code"], (claim: string) => string>>;

const reported: Readonly<Partial<Record<VolumeProblemCode, Finding>>> = {
  poolUnavailable: { code: "volumePoolUnavailable", text: "the pool is unavailable", cause: "node" },
  poolFull: { code: "volumePoolFull", text: "the pool is full", cause: "node" },
  saveFailed: { code: "volumeSaveFailed", text: "the last save failed", cause: "backups" },
  captureFailed: { code: "volumeCaptureFailed", text: "the last capture failed", cause: "node" },
};

/**
 * Claims of one node that have the same finding share a line. A node that is not ready has a problem of its own, and one
 * that makes no copies has none.
 * @param location where volumes are saved, if they are
 * @param full the machines whose disk is full
 */
export function copyProblems(
  claims: readonly ClaimFacts[],
  location: string | undefined,
  nowMs: number,
  full: readonly string[] = [],
): readonly StatusProblem[] {
  const findings = claims.flatMap((facts) => {
    if (facts.kind === "foreign" || facts.nodeState !== "ready") return [];
    const found = [...reportedFindings(facts), ...restoreFindings(facts), ...staleFindings(facts, location, nowMs)];
    return found.map((finding) => ({
      ...finding,
      claim: facts.claim,
      node: facts.node,
      subject: subjectOf(full.includes(facts.node) ? "node" : finding.cause, facts),
    }));
  });
  return (Object.keys(remedies) as Finding["code"][]).flatMap((code) => {
    const own = findings.filter((finding) => finding.code === code);
    const lines = [...Map.groupBy(own, ({ node, text }) => `on ${node}: ${text}`)];
    const problems = lines.slice(0, linesPerCodeMax).map(([rest, group]): StatusProblem => {
      const names = group.map(({ claim }) => claim);
      const message = `${names.length === 1 ? "claim" : "claims"} ${namesText(names)} ${rest}`;
      return { code, subject: group[0]?.subject ?? "volumes", message, remedy: remedies[code](names[0] ?? "") };
    });
    const omitted = lines.slice(linesPerCodeMax).flatMap(([, group]) => group);
    const remedy = "`triarch volume list` shows all";
    const subject = omitted.every(({ cause }) => cause === "backups") ? "backups" : "volumes";
    return omitted.length === 0
      ? problems
      : [...problems, { code, subject, message: `the same for ${omitted.length} more claims`, remedy }];
  });
}

function subjectOf(cause: Finding["cause"], { claim, node }: LocalClaim): ProblemSubject {
  if (cause === "claim") return claimSubject(claim);
  return cause === "node" ? `machine/${node}` : cause;
}

function reportedFindings({ problems }: LocalClaim): readonly Finding[] {
  return problems.flatMap(({ code, message }) => {
    const known = reported[code];
    return known === undefined ? [] : { ...known, text: `${known.text}: ${message}` };
  });
}

function restoreFindings({ restore }: LocalClaim): readonly Finding[] {
  const code = "volumeRestoreFailing";
  if (restore?.state === "unusable") return [{ code, cause: "claim", text: "the request for a restore is invalid" }];
  const failure = restore !== undefined && "id" in restore ? restore.message : undefined;
  return failure === undefined ? [] : [{ code, cause: "claim", text: `the restore is failing: ${failure}` }];
}

/** A copy is stale when two in a row are missing. A failure that the node reports already explains that. */
function staleFindings(facts: LocalClaim, location: string | undefined, nowMs: number): readonly Finding[] {
  const { kind, intervalMs, createdAtMs = 0, point, missing, restore, problems } = facts;
  const hasFailed = (code: VolumeProblemCode): boolean => problems.some((problem) => problem.code === code);
  if (intervalMs === undefined || missing !== undefined || restore !== undefined || hasFailed("poolUnavailable"))
    return [];
  const isStale = (atMs: number): boolean => nowMs - atMs > 2 * intervalMs + firstCopyGraceMs;
  const finding = (cause: Finding["cause"], text: string): Finding[] => [
    { code: "volumeCopyStale", cause, text: `${text}, and one is due every ${durationText(intervalMs)}` },
  ];
  const copy = restorableCopyOf(facts, location);
  if (location !== undefined && !hasFailed("saveFailed")) {
    if (copy === undefined && nowMs - createdAtMs > firstCopyGraceMs)
      return finding("backups", `${location} has no copy`);
    if (copy !== undefined && isStale(copy.currentAtMs))
      return finding("backups", `the newest saved copy is of ${durationText(nowMs - copy.currentAtMs)} ago`);
  }
  if (kind !== "pooled" || hasFailed("captureFailed")) return [];
  if (point !== undefined)
    return isStale(point.currentAtMs)
      ? finding("node", `the newest point is of ${durationText(nowMs - point.currentAtMs)} ago`)
      : [];
  // A directory that was just restored has only the copy that it came from.
  return isStale(Math.max(createdAtMs, facts.saved?.currentAtMs ?? 0)) ? finding("node", "there is no point") : [];
}
