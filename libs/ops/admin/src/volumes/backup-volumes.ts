// `triarch volume backup`: has each claim's node capture and save it now.
import { jsonObjectOf, nodeVolumePath, type BackupsOffReason } from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import type { BalancedKubeClient } from "@triarch/client";
import type { Platform } from "@triarch/platform";
import { byteProgressText, copyTimeText, isCopyTime } from "@triarch/recovery";
import { bytesText, OperationError, type Progress, type Step } from "@triarch/reporting";
import type { LocalClaim } from "./claim-facts.ts";
import { findClaim, parseClaimName, requireLocalVolume } from "./claim-lookup.ts";
import { callNode, nodeObstacle, withinSilence } from "./node-calls.ts";
import { readClaimFacts } from "./read-claims.ts";

export interface BackupOutcome {
  readonly claim: string;
  /** `captured`: there is a point, but nothing has left the node. */
  readonly state: "saved" | "captured" | "skipped" | "failed";
  readonly point?: { readonly atMs: number; readonly pauseMs: number } | undefined;
  readonly saved?: { readonly atMs: number; readonly sizeBytes: number } | undefined;
  /** What was done, and otherwise the cause and the remedy. */
  readonly message: string;
}

interface BackupContext {
  readonly platform: Platform;
  readonly client: BalancedKubeClient;
  readonly progress: Progress;
  readonly signal: AbortSignal;
}

const lineLengthMax = 65_536;
const offTexts: Readonly<Record<BackupsOffReason, string>> = {
  noDestination:
    "the backups have no bucket or shared folder; give them one with `triarch snapshot schedule --s3-url URL` or `--directory DIR`",
  notAgreed: "you have not yet agreed to save volumes; run `triarch snapshot schedule --volumes`",
  declined: "the saving of volumes is turned off; run `triarch snapshot schedule --volumes`",
};

/**
 * One claim at a time, so that the destination is not shared. A failure does not stop the others.
 * @param typed a claim that is named is saved even if it has opted out. `all` skips those, and the volumes that are not ours.
 */
export async function* backUpVolumes(
  typed: readonly string[] | "all",
  context: BackupContext,
): AsyncGenerator<BackupOutcome> {
  const { client, progress, signal } = context;
  const names = typed === "all" ? [] : typed.map((claim) => parseClaimName(claim));
  for (const name of names) requireLocalVolume(await findClaim(client, name));
  const all = await readClaimFacts(client);
  for (const claim of typed === "all" ? all.map((facts) => facts.claim) : new Set(names.map(({ key }) => key))) {
    const facts = all.find((candidate) => candidate.claim === claim);
    if (facts === undefined) yield { claim, state: "failed", message: "it is not bound yet; try again shortly" };
    else if (facts.kind === "foreign")
      yield { claim, state: "skipped", message: `it is not a local-path volume (${facts.driver}); use Velero` };
    else if (typed === "all" && facts.intervalMs === undefined)
      yield { claim, state: "skipped", message: "it has opted out of backups" };
    else {
      yield await progress
        .step(`Backing up ${claim}`, (step) => backUp(facts, step, context))
        .catch((error: unknown): BackupOutcome => {
          signal.throwIfAborted();
          const remedy = error instanceof OperationError && error.remedy !== undefined ? `; ${error.remedy}` : "";
          return { claim, state: "failed", message: messageOf(error) + remedy };
        });
    }
  }
}

async function backUp(facts: LocalClaim, step: Step, { platform, client, signal }: BackupContext) {
  if (facts.missing !== undefined)
    throw new OperationError("rejected", `its ${facts.missing} is missing`, { remedy: "see `triarch status`" });
  if (facts.nodeState !== "ready") throw nodeObstacle(facts.node, facts.nodeState);
  using silence = withinSilence(platform, facts.node, signal);
  const body = await callNode(client, {
    path: nodeVolumePath(facts.node, facts.volume, "backup"),
    signal: silence.signal,
  });
  let rest = "";
  for await (const chunk of silence.watch<string>(body.setEncoding("utf8"))) {
    const lines = (rest + chunk).split("\n");
    rest = (lines.pop() ?? "").slice(0, lineLengthMax);
    for (const line of lines) {
      const given = jsonObjectOf(line) ?? {};
      if (given["kind"] === "done") return backupOutcomeOf(facts.claim, given);
      if (given["kind"] === "failed") throw new OperationError("rejected", textOf(given["message"]));
      const bytes = byteProgressText(countOf(given["doneBytes"]), countOf(given["totalBytes"]));
      step.detail([textOf(given["step"]), bytes].filter(Boolean).join(": "));
    }
  }
  throw new OperationError("unavailable", `${facts.node} has ended its response early`, {
    remedy: "repeat the command",
  });
}

/** @param result a `BackupResult` from a node, which is not trusted */
export function backupOutcomeOf(claim: string, result: Readonly<Record<string, unknown>>): BackupOutcome {
  const [captured, copy] = [result["point"], result["saved"]].map((part) => Object(part) as Record<string, unknown>);
  const [pointAtMs, savedAtMs] = [captured?.["atMs"], copy?.["atMs"]];
  const point = isCopyTime(pointAtMs) ? { atMs: pointAtMs, pauseMs: countOf(captured?.["pauseMs"]) ?? 0 } : undefined;
  const capture =
    point === undefined
      ? `no point (${textOf(result["noPointReason"]) || "its node gave no reason"})`
      : `point of ${copyTimeText(point.atMs)}, with a pause of ${point.pauseMs} ms`;
  if (isCopyTime(savedAtMs)) {
    const saved = { atMs: savedAtMs, sizeBytes: countOf(copy?.["sizeBytes"]) ?? 0 };
    const message = `${capture}; the backups have its ${bytesText(saved.sizeBytes)} as of ${copyTimeText(saved.atMs)}`;
    return { claim, state: "saved", point, saved, message };
  }
  const [, cause = "its node gave no reason"] = Object.entries(offTexts).find(([key]) => key === result["saved"]) ?? [];
  const message = `${capture}; nothing has left the node, because ${cause}`;
  return { claim, state: point === undefined ? "failed" : "captured", point, message };
}

function countOf(value: unknown): number | undefined {
  return typeof value === "number" && value >= 0 ? Math.round(value) : undefined;
}

function textOf(value: unknown): string {
  return typeof value === "string" ? value.slice(0, 1_000) : "";
}
