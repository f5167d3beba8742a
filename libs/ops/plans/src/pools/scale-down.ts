// Which machines are idle: less than half requested, with pods that may be evicted and fit on other nodes.
import { labelSelectorMatcher, type Pod } from "@triarch/apimachinery";
import { seededRng } from "@triarch/base";
import { Planner, type ClusterCache, type NodeState } from "@triarch/scheduling";
import { cacheOf, isDaemonPod, keyOf, listersOf, type ClusterView } from "./cluster-view.ts";
import { simulationProfile } from "./scale-up.ts";

/** The annotations of Kubernetes' cluster autoscaler, which charts already set. */
const safeToEvict = "cluster-autoscaler.kubernetes.io/safe-to-evict";
const scaleDownDisabled = "cluster-autoscaler.kubernetes.io/scale-down-disabled";
const idleShareMax = 0.5;
/** Of the emptiest machines, this many are simulated in one pass. */
const candidatesMax = 20;

/** Each result holds on its own: after one is removed, the others must be checked again. @returns the emptiest first */
export function idleMachines(names: readonly string[], view: ClusterView): readonly string[] {
  const cache = cacheOf(view);
  const planner = new Planner(cache, listersOf(view), seededRng(1));
  const candidates = view.nodes
    .filter(({ metadata }) => names.includes(metadata?.name ?? ""))
    .filter(({ metadata, spec }) => metadata?.annotations?.[scaleDownDisabled] !== "true" && !spec?.unschedulable)
    .flatMap((node) => {
      const state = cache.node(keyOf(node));
      return state === undefined ? [] : [{ node, share: requestedShare(state), pods: movingPods(state) }];
    })
    .filter(({ share, pods }) => share < idleShareMax && pods.every((pod) => mayEvict(pod, view)))
    .sort((left, right) => left.share - right.share || left.pods.length - right.pods.length)
    .slice(0, candidatesMax);
  const idle = candidates.filter(({ node, pods }) => {
    const name = keyOf(node);
    cache.removeNode(name);
    const fit = fitElsewhere(pods, cache, planner);
    for (const pod of pods) cache.setPod(keyOf(pod), pod, name);
    cache.setNode(node);
    return fit;
  });
  return idle.map(({ node }) => keyOf(node));
}

function fitElsewhere(pods: readonly Pod[], cache: ClusterCache, planner: Planner): boolean {
  for (const pod of pods) cache.removePod(keyOf(pod));
  return pods.every((pod) => {
    const unbound = { ...pod, spec: { containers: [], ...pod.spec, nodeName: "" } };
    const decision = planner.plan(keyOf(pod), unbound, simulationProfile);
    if (decision.kind === "node") cache.setPod(keyOf(pod), pod, decision.nodeName);
    return decision.kind === "node";
  });
}

function requestedShare(node: NodeState): number {
  const share = (resource: string): number => node.usage(resource).requested / (node.usage(resource).allocatable || 1);
  return Math.max(share("cpu"), share("memory"));
}

/** DaemonSet pods and static pods belong to the node, and go with it. */
function movingPods(node: NodeState): readonly Pod[] {
  const isStatic = ({ metadata }: Pod): boolean => metadata?.annotations?.["kubernetes.io/config.mirror"] !== undefined;
  return [...node.pods].map(({ pod }) => pod).filter((pod) => !isDaemonPod(pod) && !isStatic(pod));
}

function mayEvict({ metadata, spec }: Pod, { budgets }: ClusterView): boolean {
  const isProtected = budgets.some(
    (budget) =>
      budget.metadata?.namespace === metadata?.namespace &&
      labelSelectorMatcher(budget.spec?.selector).matches(metadata?.labels) &&
      (budget.status?.disruptionsAllowed ?? 0) === 0,
  );
  const declared = metadata?.annotations?.[safeToEvict];
  if (isProtected || declared !== undefined) return !isProtected && declared === "true";
  const isRecreated = metadata?.ownerReferences?.some(({ controller }) => controller) === true;
  const hasLocalData = spec?.volumes?.some(
    ({ hostPath, emptyDir }) => hostPath !== undefined || (emptyDir !== undefined && emptyDir.medium !== "Memory"),
  );
  return isRecreated && hasLocalData !== true;
}
