// The restore drill's part for volumes. Each node restores a saved copy beside its volume, compares it and removes it.
import { callNode, readClaimFacts, restorableCopyOf, withinSilence, type LocalClaim } from "@triarch/admin";
import { jsonObjectOf, nodeVolumePath } from "@triarch/apimachinery";
import type { BalancedKubeClient } from "@triarch/client";
import type { Platform } from "@triarch/platform";
import { byteProgressText } from "@triarch/recovery";
import { messageOf, type Progress, type Step } from "@triarch/reporting";
import type { DrillCheck } from "./report.ts";

export interface VolumeDrillContext {
  readonly platform: Platform;
  readonly client: Pick<BalancedKubeClient, "list" | "transfer">;
  /** The current destination. */
  readonly location: string;
  readonly progress: Progress;
  readonly signal: AbortSignal;
  /** Aborts when the drill's time is over. */
  readonly deadline: AbortSignal;
}

type Verdict =
  | { readonly kind: "point" | "hashes" }
  | { readonly kind: "failed" | "notReached"; readonly why: string }
  /** The claim was deleted during the drill. */
  | { readonly kind: "gone" };

/** A report is stored as an object. */
const claimsNamedMax = 10;
const textLengthMax = 500;
const lineLengthMax = 65_536;

/** The claims that `status` calls restorable. */
export async function restorableClaims(
  client: Pick<BalancedKubeClient, "list">,
  location: string,
): Promise<readonly LocalClaim[]> {
  const local = (await readClaimFacts(client)).filter((facts) => facts.kind !== "foreign");
  return local.filter((facts) => restorableCopyOf(facts, location) !== undefined);
}

/** One at a time. It begins at a random claim, so that drills which run out of time do not all miss the same ones. */
export async function verifyVolumes(
  claims: readonly LocalClaim[],
  context: VolumeDrillContext,
): Promise<{ readonly checks: readonly DrillCheck[]; readonly unproven: string | undefined }> {
  const first = context.platform.random.bytes(4).readUInt32BE() % Math.max(1, claims.length);
  const verdicts: (Verdict & { readonly claim: string })[] = [];
  for (const facts of [...claims.slice(first), ...claims.slice(0, first)])
    verdicts.push({ claim: facts.claim, ...(await verdictOf(facts, context)) });
  const count = (kind: Verdict["kind"]): number => verdicts.filter((verdict) => verdict.kind === kind).length;
  const explained = (kind: "failed" | "notReached"): string[] =>
    verdicts.flatMap((verdict) =>
      "why" in verdict && verdict.kind === kind ? `${verdict.claim} (${verdict.why})` : [],
    );
  const [failed, notReached] = [explained("failed"), explained("notReached")];
  const restored = count("point") + count("hashes");
  const detail = `${restored} of ${claims.length - count("gone")} restored: ${count("point")} compared with their points, ${count("hashes")} checked by restic's hashes`;
  const unproven = notReached.length === 0 ? undefined : `these volumes were not restored: ${listText(notReached)}`;
  const checks: DrillCheck[] = [
    failed.length > 0
      ? { name: "volumes", result: "failed", detail: `the saved copy failed for ${listText(failed)}; ${detail}` }
      : { name: "volumes", result: restored > 0 ? "passed" : "skipped", detail },
  ];
  if (unproven !== undefined) checks.push({ name: "volumes not reached", result: "skipped", detail: unproven });
  return { checks, unproven };
}

/**
 * Whether the drill's key opens each repository's `password.age`, as it must after the loss of all servers.
 * @param open reads and decrypts a file of the cluster's folder of volumes
 */
export async function passwordsCheck(
  claims: readonly LocalClaim[],
  open: (name: string) => Promise<Uint8Array>,
): Promise<DrillCheck> {
  const failed: string[] = [];
  for (const { claim, volume } of claims) {
    const problem = await open(`${claim}/${volume}/password.age`).then(
      (content) => (/^\S+\n?$/.test(Buffer.from(content).toString()) ? undefined : "it holds no password"),
      messageOf,
    );
    if (problem !== undefined) failed.push(`${claim} (${problem.slice(0, textLengthMax)})`);
  }
  const name = "volume passwords";
  return failed.length === 0
    ? { name, result: "passed", detail: `${claims.length} opened with the drill's key` }
    : { name, result: "failed", detail: `password.age does not open for ${listText(failed)}` };
}

async function verdictOf(facts: LocalClaim, context: VolumeDrillContext): Promise<Verdict> {
  const { client, location, progress, signal, deadline } = context;
  const late: Verdict = { kind: "notReached", why: "the drill's time was over" };
  signal.throwIfAborted();
  const obstacle = obstacleOf(facts);
  if (obstacle !== undefined) return { kind: "notReached", why: obstacle };
  if (deadline.aborted) return late;
  try {
    return await progress.step(`Restoring the copy of ${facts.claim}`, (step) => verify(facts, step, context));
  } catch (error) {
    signal.throwIfAborted();
    if (deadline.aborted) return late;
    const current = (await restorableClaims(client, location)).find(({ volume }) => volume === facts.volume);
    if (current === undefined) return { kind: "gone" };
    const newObstacle = obstacleOf(current);
    if (newObstacle !== undefined) return { kind: "notReached", why: newObstacle };
    return { kind: "failed", why: messageOf(error).slice(0, textLengthMax) };
  }
}

function obstacleOf({ node, nodeState, missing, restore }: LocalClaim): string | undefined {
  if (missing !== undefined) return `its ${missing} is missing`;
  if (nodeState === "incapable") return `${node} is hollow, or runs an earlier release`;
  if (nodeState !== "ready") return `${node} is not ready`;
  return restore === undefined ? undefined : "it is being restored";
}

/** @throws unless the node has restored a copy that is at least as new as the one that `status` names */
async function verify(facts: LocalClaim, step: Step, context: VolumeDrillContext): Promise<Verdict> {
  using silence = withinSilence(context.platform, facts.node, AbortSignal.any([context.signal, context.deadline]));
  const path = nodeVolumePath(facts.node, facts.volume, "verify");
  const body = await callNode(context.client, { path, signal: silence.signal });
  let rest = "";
  for await (const chunk of silence.watch<string>(body.setEncoding("utf8"))) {
    const lines = (rest + chunk).split("\n");
    rest = (lines.pop() ?? "").slice(0, lineLengthMax);
    for (const line of lines) {
      const { kind, message, copy, comparedWith, step: name, doneBytes, totalBytes } = jsonObjectOf(line) ?? {};
      if (kind === "failed") throw new Error(textOf(message));
      if (kind === "done") {
        const { snapshot, atMs } = Object(copy) as Readonly<Record<string, unknown>>;
        if (snapshot !== facts.saved?.snapshot && (numberOf(atMs) ?? 0) <= (facts.saved?.atMs ?? 0))
          throw new Error("the backups lack the copy that `triarch status` names, and have only an older one");
        return { kind: comparedWith === "point" ? "point" : "hashes" };
      }
      step.detail(
        [textOf(name), byteProgressText(numberOf(doneBytes), numberOf(totalBytes))].filter(Boolean).join(": "),
      );
    }
  }
  throw new Error(`${facts.node} has ended its response early`);
}

function listText(entries: readonly string[]): string {
  const more = entries.length > claimsNamedMax ? ` and ${entries.length - claimsNamedMax} more` : "";
  return `${entries.toSorted().slice(0, claimsNamedMax).join(", ")}${more}`;
}

/** A node is not trusted to send the right types. */
function textOf(value: unknown): string {
  return typeof value === "string" ? value.slice(0, textLengthMax) : "";
}

function numberOf(value: unknown): number | undefined {
  return typeof value === "number" && value >= 0 ? value : undefined;
}
