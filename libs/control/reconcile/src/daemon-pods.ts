// The pods of a DaemonSet, and the nodes on which they belong.
import {
  labelMapMatcher,
  tolerates,
  type DaemonSet,
  type Node,
  type NodeSelectorRequirement,
  type NodeSelectorTerm,
  type Pod,
  type Toleration,
} from "@triarch/apimachinery";
import { revisionLabel } from "./history.ts";
import { taintKeys } from "./node-health.ts";
import { nameOf, podFromTemplate } from "./workload.ts";

/** `keep`: a NoSchedule taint forbids a new pod, but an existing one stays. */
export type Placement = "run" | "keep" | "remove";

/** Returns the function that decides whether the set belongs on a node. */
export function daemonPlacement(set: DaemonSet): (node: Node) => Placement {
  const spec = set.spec?.template.spec;
  const tolerations = daemonTolerations(set);
  const selector = labelMapMatcher(spec?.nodeSelector ?? {});
  const terms = spec?.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms;
  return (node) => {
    if ((spec?.nodeName || nameOf(node)) !== nameOf(node) || !selector.matches(node.metadata?.labels)) return "remove";
    if (terms?.some((term) => matchesTerm(term, node)) === false) return "remove";
    const effects = (node.spec?.taints ?? [])
      .filter((taint) => !tolerates(tolerations, taint))
      .map((taint) => taint.effect);
    if (effects.includes("NoExecute")) return "remove";
    return effects.includes("NoSchedule") ? "keep" : "run";
  };
}

/** The scheduler binds the pod; node affinity pins it to its node. */
export function daemonPod(set: DaemonSet, hash: string, nodeName: string): Pod {
  const { metadata, spec } = podFromTemplate(set, set.spec?.template);
  const generation = set.metadata?.annotations?.["deprecated.daemonset.template.generation"];
  const labels = {
    ...metadata.labels,
    [revisionLabel]: hash,
    ...(generation === undefined ? {} : { "pod-template-generation": generation }),
  };
  const nodeSelectorTerms = [{ matchFields: [{ key: "metadata.name", operator: "In", values: [nodeName] }] }];
  const nodeAffinity = {
    ...spec.affinity?.nodeAffinity,
    requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms },
  };
  return {
    metadata: { ...metadata, labels },
    spec: { ...spec, affinity: { ...spec.affinity, nodeAffinity }, tolerations: daemonTolerations(set) },
  };
}

/** The node that a daemon pod is bound or pinned to. */
export function targetNodeOf({ spec }: Pod): string {
  const terms = spec?.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms;
  return spec?.nodeName || (terms?.[0]?.matchFields?.[0]?.values?.[0] ?? "");
}

function daemonTolerations(set: DaemonSet): readonly Toleration[] {
  const spec = set.spec?.template.spec;
  const { notReady, unreachable, diskPressure, memoryPressure, pidPressure, unschedulable } = taintKeys;
  const noSchedule: string[] = [diskPressure, memoryPressure, pidPressure, unschedulable];
  if (spec?.hostNetwork === true) noSchedule.push(taintKeys.networkUnavailable);
  const automatic = [
    ...[notReady, unreachable].map((key) => ({ key, operator: "Exists", effect: "NoExecute" })),
    ...noSchedule.map((key) => ({ key, operator: "Exists", effect: "NoSchedule" })),
  ];
  const isReplaced = (own: Toleration): boolean =>
    automatic.some(({ key, effect }) => own.key === key && own.effect === effect);
  return [...(spec?.tolerations ?? []).filter((own) => !isReplaced(own)), ...automatic];
}

function matchesTerm({ matchExpressions = [], matchFields = [] }: NodeSelectorTerm, node: Node): boolean {
  const labels = node.metadata?.labels ?? {};
  const valueOf = (key: string): string | undefined => (Object.hasOwn(labels, key) ? labels[key] : undefined);
  return (
    matchExpressions.length + matchFields.length > 0 &&
    matchExpressions.every((requirement) => satisfies(valueOf(requirement.key), requirement)) &&
    matchFields.every((requirement) => satisfies(nameOf(node), requirement))
  );
}

function satisfies(value: string | undefined, { operator, values = [] }: NodeSelectorRequirement): boolean {
  if (value === undefined) return operator === "NotIn" || operator === "DoesNotExist";
  if (operator === "In" || operator === "NotIn") return values.includes(value) === (operator === "In");
  if (operator !== "Gt" && operator !== "Lt") return operator === "Exists";
  return /^\d+$/.test(value) && Math.sign(Number(value) - Number(values[0])) === (operator === "Gt" ? 1 : -1);
}
