// What `triarch volume move` and `promote` will do, and what they say before. Pure.
// The controller manager validates each request again, and its outcome has the cause of a rejection.
import {
  handoverRequestOf,
  holdingOf,
  missingPartOf,
  volumeReportOf,
  type HandoverRequest,
} from "@triarch/apimachinery";
import { handoverText, type NodesByName } from "@triarch/plans";
import { claimKeyOf, nameOf, promotionOf, type Group, type PromotionFacts } from "@triarch/reconcile";
import { copyTimeText } from "@triarch/recovery";
import { durationText, OperationError } from "@triarch/reporting";
import { nodeStateOf } from "./claim-facts.ts";
import { nodeObstacle } from "./node-calls.ts";

export interface HandoverPlan extends Omit<HandoverRequest, "id"> {
  /** The names of the PersistentVolumes. The first gets the request. */
  readonly volumes: readonly string[];
  readonly claims: readonly string[];
  readonly from: string;
  /** Of the same request, which an interrupted command has left. */
  readonly earlierId?: string | undefined;
  /** For the operator. */
  readonly text: string;
}

export interface PromotionPlan {
  readonly promotions: readonly (HandoverPlan & { readonly ofMs: number })[];
  /** They are lost, and cannot be promoted. */
  readonly left: readonly { readonly claims: readonly string[]; readonly from: string; readonly message: string }[];
}

/** @returns undefined if the volumes are already in the pool of that node. @throws OperationError */
export function planMove(group: Group, nodes: NodesByName, wanted: string | undefined): HandoverPlan | undefined {
  const { holder, volumes, pods } = group;
  if (wanted !== undefined && !nodes.has(wanted)) throw nodeObstacle(wanted, "absent");
  const earlier = earlierRequest(group, nodes, { kind: "move", to: wanted });
  if (earlier !== undefined) return earlier;
  const own = nodes.get(holder);
  const isPooled = volumes.every((volume) => volumeReportOf(own, volume)?.kind === "pooled");
  const isPresent = nodeStateOf(own) === "ready" && !volumes.some((volume) => missingPartOf(volume, own));
  if (wanted === holder && isPooled && isPresent) return undefined;
  const to = wanted ?? volumes.map((volume) => holdingOf(volume)?.standby).find((node) => node !== undefined);
  const where = to === holder ? `into the pool of ${holder}` : `from ${holder} to ${to ?? "the node that suits best"}`;
  const together = volumes.length > 1 ? " They share pods, so they move together." : "";
  const restart =
    pods.length === 0
      ? "No pod uses the files now."
      : `The files are copied first; then ${pods.length === 1 ? `the pod ${nameOf(pods[0] ?? {})} restarts` : `${pods.length} pods restart`}, and no write is lost.`;
  return { ...outlineOf(group), kind: "move", to, text: `Moving ${claimsText(group)} ${where}.${together} ${restart}` };
}

/** @throws OperationError if a pod may still run on the lost machine (promise 12), or if nothing can be promoted */
export function planPromotions(
  facts: PromotionFacts & { readonly nowMs: number },
  groups: readonly Group[],
  wanted: string | undefined,
): PromotionPlan {
  if (wanted !== undefined && !facts.nodes.has(wanted)) throw nodeObstacle(wanted, "absent");
  const found = groups.map((group) => ({ group, promotion: promotionOf(facts, group, wanted) }));
  const rejection = ({ group, promotion }: (typeof found)[number]): OperationError => {
    const [cause, ...remedy] = ("message" in promotion ? promotion.message : "").split("; ");
    const message = `${claimsText(group)} cannot be promoted, and nothing was changed: ${cause}`;
    return new OperationError("rejected", message, { remedy: remedy.join("; ") });
  };
  const held = found.find(({ promotion }) => promotion.kind === "mayRun");
  if (held !== undefined) throw rejection(held);
  const promotions = found.flatMap(({ group, promotion }) => {
    if (promotion.kind !== "possible") return [];
    const { node: to, atMs: ofMs, isOneMoment } = promotion.candidate;
    const caveat = isOneMoment
      ? ""
      : " The copies are not of one moment of the present files, so a database may not open from them.";
    const text = `${claimsText(group)}: the standby on ${to} is of ${copyTimeText(ofMs)}, ${durationText(facts.nowMs - ofMs)} ago. Later writes are lost.${caveat}`;
    const earlier = earlierRequest(group, facts.nodes, { kind: "promotion", to });
    return { ...outlineOf(group), kind: "promotion" as const, to, ...earlier, text, ofMs };
  });
  const first = found.find(({ promotion }) => promotion.kind === "noCopy") ?? found[0];
  if (promotions.length === 0 && first !== undefined) throw rejection(first);
  const left = found.flatMap(({ group, promotion }) =>
    promotion.kind === "noCopy"
      ? { claims: outlineOf(group).claims, from: group.holder, message: promotion.message }
      : [],
  );
  return { promotions, left };
}

/** @throws OperationError if another handover is requested or in flight */
function earlierRequest(group: Group, nodes: NodesByName, { kind, to }: Omit<HandoverRequest, "id">) {
  const outline = outlineOf(group);
  for (const volume of group.volumes) {
    const request = handoverRequestOf(volume);
    if (request?.kind !== kind || (to !== undefined && request.to !== to)) continue;
    const volumes = [...new Set([nameOf(volume), ...outline.volumes])];
    const text = `Following the ${kind} of ${claimsText(group)} that was requested before.`;
    return { ...outline, volumes, kind, to: request.to, earlierId: request.id, text };
  }
  const busy = group.volumes.map((volume) => handoverText(volume, nodes)).find((text) => text !== undefined);
  if (busy === undefined) return undefined;
  throw new OperationError("rejected", `${claimsText(group)} is busy: ${busy}`, {
    remedy: "wait until `triarch volume list` no longer shows that",
  });
}

function outlineOf({ volumes, holder }: Group): Pick<HandoverPlan, "volumes" | "claims" | "from"> {
  return { volumes: volumes.map(nameOf), claims: volumes.map(claimKeyOf), from: holder };
}

function claimsText({ volumes }: Group): string {
  return volumes.map(claimKeyOf).join(" and ");
}
