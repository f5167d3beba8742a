// Whether and when a pod of a lost machine gets a successor.
import { localPathNode, type Job, type Node, type Pod, type StatefulSet } from "@triarch/apimachinery";
import { backoffDelayMs } from "@triarch/base";
import { claimsOf, exclusiveClaims, hasDefaultToleration, mayRunTwice, mobilityOf } from "@triarch/failover";
import { controllerOf, nameOf, ordinalOf, planTaintEviction } from "@triarch/reconcile";
import { canRunElsewhere } from "@triarch/scheduling";
import { cause, stuck, type Cause, type Fate, type Move } from "./causes.ts";
import { namespaceOf, type IndexedState } from "./cluster-state.ts";
import type { Loss } from "./loss.ts";
import type { Takeovers } from "./standbys.ts";
import { isServing } from "./workloads.ts";

/** A Job counts a lost pod as a failure, and pauses before the next. */
const jobBackoff = { firstMs: 10_000, maxMs: 600_000 };

/** @param node the pod's, with the taints of its loss */
export function departureOf(cluster: IndexedState, loss: Loss, pod: Pod, node: Node, takeovers: Takeovers): Fate {
  const removal = removalOf(cluster, loss, pod, node, takeovers);
  if (removal.outcome === "waits") return removal;
  const fate = { ...removal, causes: [...removal.causes, ...lostScratch(pod)] };
  if (fate.outcome !== "moves") return fate;
  const { kind } = controllerOf(pod) ?? {};
  if (kind === "StatefulSet") return inStatefulSet(cluster, pod, fate);
  return kind === "Job" ? inJob(cluster.ownerOf(pod) as Job, fate) : fate;
}

function inStatefulSet(cluster: IndexedState, pod: Pod, fate: Move): Fate {
  const set = cluster.ownerOf(pod) as StatefulSet;
  const { podManagementPolicy, updateStrategy } = set.spec ?? {};
  const ordinal = ordinalOf(set, pod);
  const earlier = cluster
    .podsIn(namespaceOf(pod))
    .find((other) => cluster.ownerOf(other) === set && ordinalOf(set, other) < ordinal && !isServing(other));
  if (earlier !== undefined && podManagementPolicy !== "Parallel") return stuck("waits", "ordered", nameOf(earlier));
  const isOutdated = pod.metadata?.labels?.["controller-revision-hash"] !== set.status?.updateRevision;
  if (isOutdated && ordinal >= (updateStrategy?.rollingUpdate?.partition ?? 0)) return stuck("unknown", "newTemplate");
  // Its name stays taken for as long as a finalizer holds the pod.
  const [finalizer] = pod.metadata?.finalizers ?? [];
  return finalizer === undefined ? fate : stuck("unknown", "operator", `the owner of the finalizer ${finalizer}`);
}

/** Beside a claim, an emptyDir is scratch space. Without one, it may hold the state. */
function lostScratch(pod: Pod): readonly Cause[] {
  const scratch = pod.spec?.volumes?.find(({ emptyDir }) => emptyDir !== undefined);
  return scratch === undefined || claimsOf(pod).length > 0 ? [] : [cause("emptyDir", scratch.name)];
}

/** Nothing ties the successor of a pod with a `hostPath` to the node. */
function leftData(cluster: IndexedState, pod: Pod, node: Node): readonly Cause[] {
  const eviction = planTaintEviction(pod, node, 0, 0);
  const isHeld =
    controllerOf(pod)?.kind === "StatefulSet" ||
    isTied(cluster, pod, node) ||
    exclusiveClaims(pod, cluster.volumeOf).length > 0;
  if (isHeld || eviction.kind === "stay") return [];
  return [cause("leavesData", `after ${eviction.kind === "wait" ? eviction.forMs / 1_000 : 0} s`)];
}

function inJob({ spec, status }: Job, fate: Move): Fate {
  const failures = status?.failed ?? 0;
  const isIgnored = spec?.podFailurePolicy?.rules.some(
    ({ action, onPodConditions }) =>
      action === "Ignore" && onPodConditions?.some(({ type }) => type === "DisruptionTarget"),
  );
  if (isIgnored !== true && failures >= (spec?.backoffLimit ?? Infinity)) return stuck("waits", "jobFails");
  return { ...fate, afterMs: fate.afterMs + backoffDelayMs(failures, jobBackoff) };
}

function removalOf(cluster: IndexedState, loss: Loss, pod: Pod, node: Node, takeovers: Takeovers): Fate {
  const ownerless = withoutSuccessor(cluster, pod);
  const mobility = mobilityOf(pod, cluster.volumeOf);
  const standbys = claimsOf(pod)
    .flatMap((claim) => cluster.volumeOf(claim) ?? [])
    .filter((volume) => localPathNode(volume) !== undefined)
    .map((volume) => takeovers.get(nameOf(volume))?.standby);
  const isLocal = mobility === "local" || standbys.some((standby) => standby?.isAutomatic !== true);
  const hasStandbys = standbys.length > 0 && !standbys.includes(undefined);
  const local = isLocal ? [cause(hasStandbys ? "awaitsPromotion" : "localData")] : [];
  if (ownerless !== undefined) return { ...ownerless, causes: [...ownerless.causes, ...local] };
  if (isLocal)
    return { outcome: "waits", causes: [...local, ...(loss.keepsQuorum ? leftData(cluster, pod, node) : [])] };
  if (isTied(cluster, pod, node, takeovers)) return stuck("waits", "pinned");
  if (!loss.keepsQuorum) return stuck("waits", "noQuorum", silentServers(cluster));
  const eviction = planTaintEviction(pod, node, 0, 0);
  if (eviction.kind === "stay") return stuck("waits", "toleration");
  const taintedMs = loss.taintedAfterMs(node);
  if (taintedMs === Infinity) return stuck("waits", "evictionsStop");

  const { nodeFailoverMs } = cluster.state;
  const { template, podReplacementPolicy } = cluster.ownerOf(pod)?.spec ?? {};
  const isDefault = hasDefaultToleration(pod, template?.spec?.tolerations);
  const isEarly = nodeFailoverMs !== undefined && isDefault;
  const toleratedMs = eviction.kind === "wait" && !isEarly ? eviction.forMs : 0;
  const afterMs = Math.max(taintedMs + toleratedMs, isEarly ? loss.takeoverMs + nodeFailoverMs : 0);
  const causes = [
    ...(toleratedMs === 0 ? [] : [cause(isDefault ? "noFailover" : "toleration")]),
    ...(hasStandbys ? [cause("promotion")] : []),
  ];
  if (mobility === "fenced" && nodeFailoverMs !== undefined) {
    const proof = loss.proofAfterMs(nameOf(node), [pod]);
    if (typeof proof === "string") return stuck("waits", "noProof", proof);
    return { outcome: "moves", afterMs: Math.max(afterMs, proof), causes, isRemoved: true };
  }
  // Its machine holds its name, its claims and its devices until it returns.
  if (!mayRunTwice(pod, cluster.volumeOf)) return stuck("waits", "noFailover");
  if (podReplacementPolicy === "Failed") return stuck("waits", "awaitsPod");
  return { outcome: "moves", afterMs, causes, isRemoved: false };
}

/** @returns undefined if a built-in controller would give the scheduler a pod in its place */
export function withoutSuccessor(cluster: IndexedState, pod: Pod): Fate | undefined {
  const { kind } = controllerOf(pod) ?? {};
  if (kind === undefined) return stuck("waits", "noController");
  if (kind === "DaemonSet" || kind === "Node") return stuck("waits", "pinned");
  const owner = cluster.ownerOf(pod);
  if (owner === undefined) return stuck("unknown", "operator", `the controller of its ${kind}`);
  return (owner.spec?.template?.spec?.nodeName ?? "") === "" ? undefined : stuck("waits", "pinned");
}

function isTied(cluster: IndexedState, pod: Pod, node: Node, promoted?: Takeovers): boolean {
  const volumes = claimsOf(pod)
    .flatMap((claim) => cluster.volumeOf(claim) ?? [])
    .filter((volume) => promoted?.has(nameOf(volume)) !== true);
  const template = cluster.ownerOf(pod)?.spec?.template?.spec;
  return !canRunElsewhere(pod, { node, allNodes: () => cluster.state.nodes, volumes, template });
}

function silentServers({ state }: IndexedState): string | undefined {
  const names = state.servers.filter(({ isVoter, isUp }) => isVoter && !isUp).map(({ name }) => name);
  return names.length === 0 ? undefined : `there is already no response from ${names.join(", ")}`;
}
