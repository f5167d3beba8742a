// The add-ons that triarch has installed, such as Traefik, and whose pods do not work.
import { parseTime, type DaemonSet, type Node, type Pod } from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { conditionOf } from "@triarch/failover";
import { isBeingDeleted, nameOf } from "@triarch/reconcile";
import type { StatusProblem } from "../cluster/problem.ts";
import { namesText } from "./volume-coverage.ts";

const namespace = "kube-system";
const ownSelector = "app.kubernetes.io/managed-by=triarch";
const addonsMax = 20;
const podsMax = 500;
/** For how long a pod may be unready: after an error, while its containers run, and while it may be pulling an image. */
const graceMs = { failing: 20_000, running: 60_000, starting: 300_000 };
const startingReasons = ["ContainerCreating", "PodInitializing"];

/** By name: since when each node that is ready has been so. */
export type ReadyNodes = ReadonlyMap<string, number>;

/** @param names of the nodes that are ready and not in maintenance */
export function readyNodesOf(nodes: readonly Node[], names: ReadonlySet<string>): ReadyNodes {
  const sinceMs = ({ status }: Node): number =>
    timeOf(status?.conditions?.find(({ type }) => type === "Ready")?.lastTransitionTime);
  return new Map(nodes.filter((node) => names.has(nameOf(node))).map((node) => [nameOf(node), sinceMs(node)]));
}

/** It lists pods only for an add-on whose status shows that one is not ready. */
export async function readAddonProblems(
  client: Pick<KubeClient, "list">,
  readyNodes: Promise<ReadyNodes>,
  nowMs: number,
): Promise<readonly StatusProblem[]> {
  const selection = { namespace, labelSelector: ownSelector, limit: addonsMax };
  const [{ items }, nodes] = await Promise.all([
    client.list<DaemonSet>(resourceRefs.daemonSets, selection),
    readyNodes,
  ]);
  const problems = items.filter(lacksPods).map(async (addon) => {
    const labels = Object.entries(addon.spec?.selector?.matchLabels ?? {});
    const labelSelector = labels.map(([key, value]) => `${key}=${value}`).join();
    const pods = await client.list<Pod>(resourceRefs.pods, { namespace, labelSelector, limit: podsMax });
    return addonProblems(addon, pods.items, nodes, nowMs);
  });
  return (await Promise.all(problems)).flat();
}

/** In a rollout with a surge, the status counts only the old pod of a node, so a failing new one shows as not updated. */
function lacksPods({ status }: DaemonSet): boolean {
  const { desiredNumberScheduled = 0, numberReady = 0, updatedNumberScheduled = 0 } = status ?? {};
  return Math.min(numberReady, updatedNumberScheduled) < desiredNumberScheduled;
}

function addonProblems(addon: DaemonSet, all: readonly Pod[], nodes: ReadyNodes, nowMs: number): StatusProblem[] {
  const name = nameOf(addon);
  const common = { code: "addonFailing", subject: `addon/${name}` } as const;
  if (all.length === 0) {
    if (nodes.size === 0 || nowMs - timeOf(addon.metadata?.creationTimestamp) < graceMs.starting) return [];
    const remedy = `\`kubectl -n ${namespace} describe daemonset ${name}\` has the cause`;
    return [{ ...common, message: `the add-on ${name} has no pods`, remedy }];
  }
  // A node that is not ready has a problem of its own.
  const pods = all.filter((pod) => !isBeingDeleted(pod) && nodes.has(nodeOf(pod)));
  const failing = pods.flatMap((pod) => {
    const fault = faultOf(pod, nodes.get(nodeOf(pod)) ?? 0, nowMs);
    return fault === undefined ? [] : { pod, fault };
  });
  const [first] = failing;
  if (first === undefined) return [];
  const where = namesText([...new Set(failing.map(({ pod }) => nodeOf(pod)))].sort());
  const state = pods.some(isReady) ? `has a failing pod on ${where}` : `is down, with no ready pod on ${where}`;
  const pod = nameOf(first.pod);
  const remedy = first.fault.hasLog
    ? `\`kubectl -n ${namespace} logs ${pod}\` has the cause`
    : `\`kubectl -n ${namespace} describe pod ${pod}\` has the cause`;
  return [{ ...common, message: `the add-on ${name} ${state}: ${first.fault.text}`, remedy }];
}

/** A pod on a node that has just returned gets the time that a new one gets. */
function faultOf(pod: Pod, nodeReadyAtMs: number, nowMs: number): { text: string; hasLog: boolean } | undefined {
  if (isReady(pod)) return undefined;
  const unreadyAt = conditionOf(pod, "Ready")?.lastTransitionTime ?? pod.metadata?.creationTimestamp;
  const sinceMs = Math.max(nodeReadyAtMs, timeOf(unreadyAt));
  const after = (limitMs: number, text: string, hasLog = false) =>
    nowMs - sinceMs < limitMs ? undefined : { text, hasLog };
  const { state, lastState } = pod.status?.containerStatuses?.find(({ ready }) => ready !== true) ?? {};
  const exit = state?.terminated ?? lastState?.terminated;
  const reason = state?.waiting?.reason;
  if (reason === "CrashLoopBackOff" || (exit !== undefined && timeOf(exit.finishedAt) > sinceMs))
    return after(graceMs.failing, `its container keeps exiting, last with code ${exit?.exitCode ?? 0}`, true);
  if (reason !== undefined && !startingReasons.includes(reason)) return after(graceMs.failing, reason);
  if (state?.running !== undefined && nowMs - timeOf(state.running.startedAt) >= graceMs.running)
    return after(graceMs.running, "it fails its readiness probe");
  return after(graceMs.starting, "it does not start");
}

/** Until the scheduler has bound it, a DaemonSet's pod names its node in its affinity. */
function nodeOf({ spec }: Pod): string {
  const [term] = spec?.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms ?? [];
  return spec?.nodeName || (term?.matchFields?.[0]?.values?.[0] ?? "");
}

function isReady(pod: Pod): boolean {
  return conditionOf(pod, "Ready")?.status === "True";
}

function timeOf(text: string | null | undefined): number {
  return parseTime(text ?? "") ?? 0;
}
