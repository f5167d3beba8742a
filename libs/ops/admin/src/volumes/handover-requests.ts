// Stores a request for a handover, follows it to its outcome, and withdraws it.
import {
  handoverRequestOf,
  holdingOf,
  localPathNode,
  type HandoverOutcome,
  type Node,
  type PersistentVolume,
} from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { handoverText, nodesByName, withHandoverRequest } from "@triarch/plans";
import type { Platform } from "@triarch/platform";
import { ignoreNotFound } from "@triarch/recovery";
import { durationText, messageOf, OperationError, type Progress, type Step } from "@triarch/reporting";
import type { HandoverPlan } from "./handover-plan.ts";
import { updateVolume } from "./restore-steps.ts";

export interface HandoverContext {
  readonly platform: Pick<Platform, "clock" | "timers" | "random">;
  readonly client: Pick<KubeClient, "get" | "list" | "update">;
  readonly progress: Progress;
  /** Says what is about to be done. */
  readonly announce: (text: string) => void;
  readonly signal: AbortSignal;
}

/** Also a part of `-o json`. */
export interface HandoverResult {
  readonly claims: readonly string[];
  readonly from: string;
  /** The node that holds them now. */
  readonly node: string;
  /** `unchanged`: they were there already. */
  readonly state: HandoverOutcome["state"] | "unchanged";
  readonly message: string;
  /** Of a promotion: the time that the files are of. */
  readonly ofMs?: number | undefined;
}

const pollMs = 250;
const patienceMs = { unbegun: 120_000, working: 1_800_000 };

/**
 * Requests all at once, so that they run in parallel.
 * @returns a result for each plan. @throws OperationError, after it has withdrawn the requests that have not ended
 */
export async function runHandovers(
  plans: readonly HandoverPlan[],
  title: string,
  context: HandoverContext,
): Promise<readonly HandoverResult[]> {
  const orders = plans.map((plan) => ({ plan, id: plan.earlierId ?? context.platform.random.uuid() }));
  const results: HandoverResult[] = [];
  try {
    await context.progress.step(title, async (step) => {
      for (const { plan, id } of orders) if (plan.earlierId === undefined) await request(plan, id, context);
      for (const { plan, id } of orders) results.push(await follow(plan, id, step, context));
      const failed = results.find(({ state }) => state === "failed");
      if (failed !== undefined) throw new OperationError("rejected", failed.message);
    });
  } catch (error) {
    if (results.length === orders.length) return results;
    for (const { plan, id } of orders.slice(results.length)) await withdraw(plan, id, context);
    context.signal.throwIfAborted();
    throw error;
  }
  return results;
}

function request(plan: HandoverPlan, id: string, context: HandoverContext): Promise<void> {
  context.signal.throwIfAborted();
  return updateVolume(context, plan.volumes[0] ?? "", (volume) => {
    // The operator has agreed to what the plan said, and another client may have acted since.
    if (localPathNode(volume) === plan.from && handoverRequestOf(volume) === undefined)
      return withHandoverRequest(volume, { id, kind: plan.kind, to: plan.to });
    throw new OperationError("rejected", `${plan.claims[0]} has just moved, or has another request`, {
      remedy: "see `triarch volume list`",
    });
  });
}

async function follow(plan: HandoverPlan, id: string, step: Step, context: HandoverContext): Promise<HandoverResult> {
  const { platform, client, signal } = context;
  const read = (name: string) => client.get<PersistentVolume>(resourceRefs.persistentVolumes, { name });
  let last = { detail: "", atMs: platform.clock.monotonicMs() };
  for (;;) {
    const [volume = {}, ...others] = await Promise.all(plan.volumes.map(read));
    const { outcome } = holdingOf(volume) ?? {};
    // The volumes end it one at a time.
    const active = [volume, ...others].find((member) => holdingOf(member)?.handover?.id === id);
    if (outcome?.id === id && active === undefined) {
      const { claims, from } = plan;
      return { claims, from, node: localPathNode(volume) ?? "", state: outcome.state, message: outcome.message };
    }
    if (active === undefined && handoverRequestOf(volume)?.id !== id)
      throw new OperationError("rejected", "the request was withdrawn, or replaced by another", {
        remedy: "see `triarch volume list`",
      });
    const detail = active === undefined ? "waiting for the controller manager" : await detailOf(active, context);
    const nowMs = platform.clock.monotonicMs();
    if (detail !== last.detail) last = { detail, atMs: nowMs };
    step.detail(detail);
    const waitMsMax = active === undefined ? patienceMs.unbegun : patienceMs.working;
    if (nowMs - last.atMs > waitMsMax)
      throw new OperationError(
        "timeout",
        `the ${plan.kind} has not advanced for ${durationText(waitMsMax)}: ${detail}`,
        {
          remedy: "see `triarch status`, and repeat the command",
        },
      );
    await platform.timers.sleep(pollMs, { signal });
  }
}

async function detailOf(volume: PersistentVolume, { client }: HandoverContext): Promise<string> {
  const name = holdingOf(volume)?.handover?.to ?? "";
  const target = await client.get<Node>(resourceRefs.nodes, { name }).catch(ignoreNotFound);
  return handoverText(volume, nodesByName(target === undefined ? [] : [target])) ?? "";
}

async function withdraw({ volumes, claims, kind }: HandoverPlan, id: string, context: HandoverContext): Promise<void> {
  const subject = `the ${kind} of ${claims.join(" and ")}`;
  let note: string | undefined;
  try {
    await updateVolume(context, volumes[0] ?? "", (volume) => {
      const { handover, outcome } = holdingOf(volume) ?? {};
      note = outcome?.id === id ? `${subject} has already ended: ${outcome.message}` : undefined;
      if (handoverRequestOf(volume)?.id !== id) return undefined;
      const isTooLate = handover?.id === id && handover.phase === "arriving";
      note = isTooLate ? `${subject} is in its last step, and finishes by itself` : `${subject} is cancelled`;
      return withHandoverRequest(volume, undefined);
    });
  } catch (error) {
    note = `${subject} may go on, because its request could not be withdrawn: ${messageOf(error)}`;
  }
  if (note !== undefined) context.progress.note(note);
}
