// What `status` says about standbys, lost volumes that have one, and files that are set aside. Pure.
import { standbyLack, type SetAsideFiles, type Settings } from "@triarch/plans";
import { standbyFaultOf } from "@triarch/reconcile";
import { copyTimeText } from "@triarch/recovery";
import { durationText } from "@triarch/reporting";
import { claimSubject, type ProblemSubject, type StatusProblem } from "../cluster/problem.ts";
import type { LocalClaim } from "../volumes/claim-facts.ts";
import { absenceSubject } from "./subjects.ts";
import { namesText, type ClaimListing } from "./volume-coverage.ts";

/** Further lines with one code are only counted. */
const linesPerCodeMax = 10;
/** A new volume of a cluster with standbys has none yet either. */
const newVolumeMs = 60_000;

/** The machines that are down, and those whose disk is full. */
type FailedMachines = Readonly<Record<"absent" | "full", readonly string[]>>;

export function standbyProblems(
  listing: ClaimListing | undefined,
  nowMs: number,
  failed: FailedMachines = { absent: [], full: [] },
): readonly StatusProblem[] {
  const local = (listing?.claims ?? []).filter((facts) => facts.kind !== "foreign");
  const problems = [
    ...lostMachineProblems(local),
    ...faultProblems(local, nowMs, failed),
    ...(listing?.setAside ?? []).map(setAsideProblem),
  ];
  return [...Map.groupBy(problems, ({ code }) => code)].flatMap(([code, own]) => {
    const rest: StatusProblem = {
      code,
      subject: "volumes",
      message: `${own.length - linesPerCodeMax} more problems of this kind`,
      remedy: "`triarch volume list` shows all",
    };
    return own.length > linesPerCodeMax ? [...own.slice(0, linesPerCodeMax), rest] : own;
  });
}

/** @param setting the cluster's `volume-standby`, if the operator has chosen one */
export function standbyHints(
  listing: ClaimListing | undefined,
  setting: Settings["volume-standby"],
  nowMs: number,
): string[] {
  const local = (listing?.claims ?? []).filter((facts) => facts.kind !== "foreign");
  const isOff =
    local.every(({ standby }) => standby === undefined) &&
    local.some(
      ({ hasOptedOutOfStandby, createdAtMs = 0 }) => !hasOptedOutOfStandby && nowMs - createdAtMs > newVolumeMs,
    );
  if (setting !== undefined || !isOff || (listing?.standbyNodeCount ?? 0) < 2) return [];
  return [
    "volumes have no standbys, so a pod with one is down while its machine is; run `triarch config set volume-standby 60s`, which doubles the space that they take, or set it to 0 to decline",
  ];
}

function lostMachineProblems(claims: readonly LocalClaim[]): readonly StatusProblem[] {
  const lost = claims.filter(
    ({ promotable, nodeState }) => promotable && (nodeState === "down" || nodeState === "absent"),
  );
  return [...Map.groupBy(lost, ({ node }) => node)].map(([node, own]) => {
    const oldestAtMs = Math.min(...own.map(({ promotable }) => promotable?.atMs ?? 0));
    return {
      code: "volumePromotable",
      subject: `machine/${node}`,
      message: `${claimsText(own)} can start without ${node}, from a standby of ${copyTimeText(oldestAtMs)}${own.length > 1 ? " or later" : ""}`,
      remedy: `bring ${node} back; or, if it is off for good, run \`triarch host confirm-off ${node}\` and give up the later writes with \`triarch volume promote --from ${node}\``,
    };
  });
}

/** Claims of one node with the same finding share a line. One whose own node is not ready has another problem. */
function faultProblems(claims: readonly LocalClaim[], nowMs: number, failed: FailedMachines): readonly StatusProblem[] {
  const findings = claims.flatMap((facts) => {
    const { standby, nodeState, missing, restore, handover } = facts;
    if (standby === undefined || nodeState !== "ready" || (missing ?? restore ?? handover) !== undefined) return [];
    const fault = standbyFaultOf(standby, nowMs);
    if (fault === undefined) return [];
    const hasAge = standby.atMs !== undefined && (standby.problem !== undefined || !standby.isNodeReady);
    const age = hasAge ? `; it is ${durationText(nowMs - standby.atMs)} behind` : "";
    return {
      facts,
      fault,
      subject: faultSubject(facts, failed),
      text: `on ${facts.node}: ${standbyLack(standby, nowMs)}${age}`,
    };
  });
  return [...Map.groupBy(findings, ({ text }) => text)].map(([text, own]): StatusProblem => {
    const message = `${claimsText(own.map(({ facts }) => facts))} ${text}`;
    const [namespace, name] = own[0]?.facts.claim.split("/") ?? [];
    const subject = own[0]?.subject ?? "volumes";
    const annotate = `\`kubectl -n ${namespace} annotate --overwrite pvc ${name} triarch.dev/standby=`;
    return own[0]?.fault === "missing"
      ? {
          code: "volumeStandbyMissing",
          subject,
          message,
          remedy: `correct the cause, or opt out with ${annotate}never\``,
        }
      : {
          code: "volumeStandbyBehind",
          subject,
          message,
          remedy: `correct the cause, or allow a longer lag, as with ${annotate}10m\``,
        };
  });
}

function faultSubject({ claim, node, standby }: LocalClaim, { absent, full }: FailedMachines): ProblemSubject {
  if (standby?.node !== undefined && (!standby.isNodeReady || absent.includes(standby.node)))
    return `machine/${standby.node}`;
  const crowded = [node, standby?.node].find((name) => name !== undefined && full.includes(name));
  if (crowded !== undefined) return `machine/${crowded}`;
  const lacksNode = standby?.node === undefined && standby?.obstacle?.code === "noNode";
  return (lacksNode ? absenceSubject(absent) : undefined) ?? claimSubject(claim);
}

function setAsideProblem({ claim, volume, node, atMs }: SetAsideFiles): StatusProblem {
  const name = claim ?? volume;
  return {
    code: "volumeSetAside",
    subject: claim === undefined ? "volumes" : claimSubject(claim),
    message: `${node} has set aside files of ${name} at ${copyTimeText(atMs)}, which no other copy has`,
    remedy: `get what you need with \`triarch volume restore ${name} --set-aside --to-dir DIR\`, and then run \`triarch volume discard ${name}\``,
  };
}

function claimsText(claims: readonly LocalClaim[]): string {
  return `${claims.length === 1 ? "claim" : "claims"} ${namesText(claims.map(({ claim }) => claim))}`;
}
