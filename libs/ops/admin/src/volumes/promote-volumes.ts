// `triarch volume promote`.
import { guardNamespace, type Lease } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { holderRecordOf, mayRunWith } from "@triarch/failover";
import { OperationError, usageError } from "@triarch/reporting";
import { planPromotions } from "./handover-plan.ts";
import { runHandovers, type HandoverContext, type HandoverResult } from "./handover-requests.ts";
import { readGroupOf, readGroupsOn } from "./read-groups.ts";

/** As typed. */
export interface PromotionOptions {
  readonly claim?: string | undefined;
  /** The lost machine. */
  readonly from?: string | undefined;
  /** Default: the node with the newest copies. */
  readonly node?: string | undefined;
}

export interface PromotionContext extends HandoverContext {
  /** Called after `announce`. @throws OperationError "notConfirmed" */
  readonly confirm: () => Promise<void>;
}

/** @returns a result for each set of lost claims that share pods. @throws OperationError */
export async function promoteVolumes(
  { claim, from, node }: PromotionOptions,
  context: PromotionContext,
): Promise<readonly HandoverResult[]> {
  const { platform, client, announce } = context;
  if ((claim === undefined) === (from === undefined))
    throw usageError("pass either a claim, as NAMESPACE/NAME, or --from NODE");
  for (const [flag, value] of Object.entries({ from, node }))
    if (value?.trim() === "") throw usageError(`--${flag} is empty`);
  const { groups, nodes } = await (from === undefined
    ? readGroupOf(client, claim ?? "")
    : readGroupsOn(client, from.trim()));
  if (groups.length === 0)
    throw new OperationError("notFound", `${from ?? claim} has no bound local-path volume`, {
      remedy: "`triarch volume list` shows the node of each claim",
    });
  const { items: leases } = await client.list<Lease>(resourceRefs.leases, { namespace: guardNamespace });
  const records = leases.flatMap((lease) => holderRecordOf(lease) ?? []);
  const mayRunOn = (name: string, key: string): boolean =>
    records.some((record) => record.node === name && mayRunWith(record, key));
  const { promotions, left } = planPromotions({ nodes, mayRunOn, nowMs: platform.clock.nowMs() }, groups, node?.trim());
  for (const { text } of promotions) announce(text);
  for (const { claims, message } of left) announce(`${claims.join(" and ")} cannot be promoted: ${message}.`);
  announce("If the lost machine returns, it sets its later files aside, and `triarch volume list` shows them.");
  await context.confirm();
  const results = await runHandovers(promotions, "Promoting the standbys", context);
  return [
    ...results.map((result, index) =>
      result.state === "done" ? { ...result, ofMs: promotions[index]?.ofMs } : result,
    ),
    ...left.map((lost) => ({ ...lost, node: lost.from, state: "failed" as const })),
  ];
}
