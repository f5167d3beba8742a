// The Node condition that says how far a failover has come, and what waits for the machine.
import { parseTime, timeText, type Node, type Taint } from "@triarch/apimachinery";

type Condition = NonNullable<NonNullable<Node["status"]>["conditions"]>[number];

export type Outcome = (
  { readonly reason: "Fencing" | "Fenced" | "Off" } | { readonly reason: "NoProof"; readonly why: string }
) & {
  /** `NAMESPACE/NAME` of the pods that need the proof, and of those whose data is on the machine. */
  readonly unproven: readonly string[];
  readonly local: readonly string[];
  /** Others that could run on no other node. */
  readonly tied?: readonly string[];
  /** Pods that are deleted and must not run twice, which the node does not stop. Their successors could run elsewhere. */
  readonly blocking?: readonly string[];
};

const type = "triarch.dev/MachineLost";
/** Beside it while the machine is lost. True: pods wait for a statement that the machine is off. */
const blockedType = "triarch.dev/FailoverBlocked";
const flappingTaint: Taint = { key: "triarch.dev/flapping", effect: "PreferNoSchedule" };
/** A node that is lost again within this time after its return is avoided, until it has stayed for as long. */
const flappingMs = 10 * 60_000;
const namesShown = 5;

export const outOfServiceKey = "node.kubernetes.io/out-of-service";

/** The operator has stated that the machine is off. A node that is ready contradicts that. */
export function isDeclaredOff({ spec }: Node): boolean {
  return spec?.taints?.some(({ key }) => key === outOfServiceKey) === true;
}

export function failoverCondition({ status }: Node): Condition | undefined {
  return status?.conditions?.find((condition) => condition.type === type);
}

/** Whether the out-of-service taint would let pods move or start. A controller of 0.6.0 reports only the stage. */
export function isFailoverBlocked(node: Node): boolean {
  const blocked = blockedCondition(node);
  return blocked === undefined ? failoverCondition(node)?.reason === "NoProof" : blocked.status === "True";
}

function blockedCondition({ status }: Node): Condition | undefined {
  return status?.conditions?.find((condition) => condition.type === blockedType);
}

/** Its volumes may be detached although it has not unmounted them. */
export function isFenced(node: Node): boolean {
  const { status, reason } = failoverCondition(node) ?? {};
  return status === "True" && reason === "Fenced";
}

/** @param outcome undefined while the node is not lost. @returns a strategic merge patch of the conditions, if they change */
export function planCondition(node: Node, outcome: Outcome | undefined, nowMs: number): readonly object[] | undefined {
  const patch = [...(planStage(node, outcome, nowMs) ?? []), ...planBlocked(node, outcome, nowMs)];
  return patch.length === 0 ? undefined : patch;
}

function planBlocked(node: Node, outcome: Outcome | undefined, nowMs: number): readonly object[] {
  const present = blockedCondition(node);
  if (outcome === undefined) return present === undefined ? [] : [{ type: blockedType, $patch: "delete" }];
  const { reason, unproven, blocking = [] } = outcome;
  const isBlocked = blocking.length > 0 || (reason === "NoProof" && unproven.length > 0);
  const wanted = isBlocked ? { status: "True", reason: "PodsMayRun" } : { status: "False", reason: "NotBlocked" };
  return present?.status === wanted.status
    ? []
    : [{ type: blockedType, ...wanted, lastTransitionTime: timeText(nowMs) }];
}

function planStage(node: Node, outcome: Outcome | undefined, nowMs: number): readonly object[] | undefined {
  const present = failoverCondition(node);
  if (outcome === undefined && present?.status !== "True")
    return present === undefined || hasJustReturned(node, nowMs) ? undefined : [{ type, $patch: "delete" }];
  const wanted =
    outcome === undefined
      ? { status: "False", reason: "Returned", message: "the machine has returned" }
      : { status: "True", reason: outcome.reason, message: messageOf(outcome) };
  if (present?.reason === wanted.reason && present.message === wanted.message) return undefined;
  const lastTransitionTime = present?.status === wanted.status ? present.lastTransitionTime : timeText(nowMs);
  return [{ type, ...wanted, lastTransitionTime }];
}

/** Apply it before `planCondition`. @returns the node's taints, if they change */
export function planFlappingTaint(node: Node, isLost: boolean, nowMs: number): readonly Taint[] | undefined {
  const taints = node.spec?.taints ?? [];
  const others = taints.filter(({ key }) => key !== flappingTaint.key);
  const isRecent = hasJustReturned(node, nowMs);
  if (others.length === taints.length) return isLost && isRecent ? [...taints, flappingTaint] : undefined;
  return isLost || isRecent || failoverCondition(node)?.status === "True" ? undefined : others;
}

function hasJustReturned(node: Node, nowMs: number): boolean {
  const { status, lastTransitionTime = "" } = failoverCondition(node) ?? {};
  return status === "False" && Math.abs(nowMs - (parseTime(lastTransitionTime) ?? 0)) < flappingMs;
}

function messageOf(outcome: Outcome): string {
  const { unproven, local, tied = [], blocking = [] } = outcome;
  const parts: string[] = [];
  if (unproven.length > 0 && outcome.reason === "Fencing")
    parts.push(`waiting for proof that it has stopped ${listedNames(unproven)}`);
  if (unproven.length > 0 && outcome.reason === "Fenced")
    parts.push(`it has stopped ${listedNames(unproven)}, whose tolerations delay the move`);
  if (unproven.length > 0 && outcome.reason === "NoProof")
    parts.push(`${listedNames(unproven)} cannot move, because ${outcome.why}`);
  if (local.length > 0) parts.push(`${listedNames(local)} must wait for this machine, which has the data`);
  if (tied.length > 0) parts.push(`${listedNames(tied)} can run only on this machine`);
  if (blocking.length > 0) parts.push(`${listedNames(blocking)} may still run there, so no successor starts`);
  return parts.join("; ");
}

export function listedNames(names: readonly string[]): string {
  const shown = names.toSorted().slice(0, namesShown).join(", ");
  return names.length > namesShown ? `${shown} and ${names.length - namesShown} more` : shown;
}
