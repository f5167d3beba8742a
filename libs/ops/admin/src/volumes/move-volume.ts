// `triarch volume move`.
import { claimKeyOf } from "@triarch/reconcile";
import { OperationError, usageError } from "@triarch/reporting";
import { planMove } from "./handover-plan.ts";
import { runHandovers, type HandoverContext, type HandoverResult } from "./handover-requests.ts";
import { readGroupOf } from "./read-groups.ts";

/**
 * @param node default: the node of its standby
 * @returns when that node holds the claim. @throws OperationError; the volume then stays where it was, with every write
 */
export async function moveVolume(
  claim: string,
  node: string | undefined,
  context: HandoverContext,
): Promise<HandoverResult> {
  if (node?.trim() === "") throw usageError("--node is empty");
  const { groups, nodes } = await readGroupOf(context.client, claim);
  const [group] = groups;
  if (group === undefined)
    throw new OperationError("rejected", `the volume of ${claim} is not bound`, { remedy: "see `kubectl get pv`" });
  const { holder } = group;
  const plan = planMove(group, nodes, node?.trim());
  if (plan === undefined) {
    const message = `it is already in the pool of ${holder}`;
    return { claims: group.volumes.map(claimKeyOf), from: holder, node: holder, state: "unchanged", message };
  }
  context.announce(plan.text);
  const [result] = await runHandovers([plan], "Moving the files", context);
  if (result?.state === "done") return result;
  throw new OperationError("rejected", `${plan.claims.join(" and ")} has not moved, because ${result?.message}`, {
    remedy: `correct that, or name a node with --node; \`--node ${holder}\` converts a plain directory in place`,
  });
}
