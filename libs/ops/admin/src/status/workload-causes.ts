// Why a pod is down, if the cause is a machine, a volume or an operation of triarch. Pure.
import { parseTime, type Pod } from "@triarch/apimachinery";
import { claimsOf, conditionOf } from "@triarch/failover";
import { claimSubject, type ProblemSubject } from "../cluster/problem.ts";
import type { LocalClaim } from "../volumes/claim-facts.ts";

export type MachineState = "notReady" | "maintenance" | "cordoned" | "diskFull";

export interface Obstacles {
  /** By name, sorted: the nodes that start no pods. */
  readonly machines: ReadonlyMap<string, MachineState>;
  /** By `NAMESPACE/NAME`: the claims that `isObstructed` selects. */
  readonly claims: ReadonlyMap<string, LocalClaim>;
  readonly nowMs: number;
}

export interface Cause {
  readonly subject: ProblemSubject;
  /** It follows "is down, because". */
  readonly text: string;
  readonly remedy: string;
}

/** The short pause of a planned move or restore is no problem. */
const operationGraceMs = 60_000;
const stateTexts: Readonly<Record<MachineState, string>> = {
  notReady: "is not ready",
  maintenance: "is in maintenance",
  cordoned: "is cordoned",
  diskFull: "has DiskPressure",
};

export function isObstructed(facts: LocalClaim, machines: Obstacles["machines"]): boolean {
  const { node, missing, restore, handover } = facts;
  return machines.has(node) || (missing ?? restore ?? handover) !== undefined || lacksPool(facts);
}

export function causeOf(pod: Pod, obstacles: Obstacles): Cause | undefined {
  const node = pod.spec?.nodeName ?? "";
  if (obstacles.machines.get(node) === "notReady") return machineCause(node, "notReady", "its pod is on");
  if (pod.status?.phase !== "Pending") return undefined;
  const causes = claimsOf(pod).flatMap((claim) => {
    const facts = obstacles.claims.get(claim);
    return (facts && claimCause(pod, facts, obstacles)) ?? [];
  });
  return causes[0] ?? placementCause(pod, obstacles);
}

function claimCause(pod: Pod, facts: LocalClaim, { machines, nowMs }: Obstacles): Cause | undefined {
  const { claim, node, missing, restore, handover } = facts;
  const state = machines.get(node);
  const remedy = `see \`triarch volume list ${claim}\``;
  const [own, ofMachine] = [claimSubject(claim), `machine/${node}` as const];
  if (missing !== undefined)
    return { subject: missing === "node" ? ofMachine : own, text: `the files of claim ${claim} are missing`, remedy };
  if (state !== "notReady" && (restore ?? handover) !== undefined) {
    if (nowMs - (parseTime(pod.metadata?.creationTimestamp ?? "") ?? 0) < operationGraceMs) return undefined;
    const text = `claim ${claim} is being ${restore === undefined ? "moved" : "restored"}`;
    return { subject: state === undefined ? own : ofMachine, text, remedy };
  }
  // A cordon does not hold up a pod that already has its node.
  if (state !== undefined && !pod.spec?.nodeName) return machineCause(node, state, `claim ${claim} is on`);
  if (!lacksPool(facts)) return undefined;
  const text = `the pool of claim ${claim} on ${node} is unavailable`;
  return { subject: ofMachine, text, remedy: `run \`triarch doctor\` on ${node}` };
}

/** The scheduler's message only counts the nodes, so the first machine that `status` reports stands for all. */
function placementCause(pod: Pod, { machines }: Obstacles): Cause | undefined {
  const { status, message = "" } = conditionOf(pod, "PodScheduled") ?? {};
  const [absent] = [...machines].filter(([, state]) => state !== "cordoned");
  if (absent === undefined || status !== "False" || !/were unschedulable|untolerated taint/.test(message))
    return undefined;
  return machineCause(...absent, "its pod fits on no other node than");
}

function machineCause(name: string, state: MachineState, relation: string): Cause {
  const remedies: Readonly<Record<MachineState, string>> = {
    notReady: `bring ${name} back`,
    maintenance: `end that with \`triarch host maintenance ${name} off\``,
    cordoned: `run \`kubectl uncordon ${name}\``,
    diskFull: `free space on ${name}; it accepts pods again 5 minutes later`,
  };
  return {
    subject: `machine/${name}`,
    text: `${relation} ${name}, which ${stateTexts[state]}`,
    remedy: remedies[state],
  };
}

function lacksPool({ problems }: LocalClaim): boolean {
  return problems.some(({ code }) => code === "poolUnavailable");
}
