// What the scheduler and the kubelet make of a pod, and what it needs from the old distribution's machines.
import {
  type JsonObject,
  type Labels,
  type Pod,
  type PodSpec,
  type RuntimeClass,
  typed,
  unsupportedFields,
} from "@triarch/apimachinery";
import type { Settings } from "@triarch/plans";
import { selectsNode } from "@triarch/scheduling";
import { isK3s } from "../configuration/cluster-sources.ts";
import { metadataOf } from "../source-object.ts";
import { cannotRun, needsChange, type Remark, unchanged } from "./findings.ts";
import type { Inventory } from "./inventory.ts";

interface LabelledNode {
  readonly name: string;
  readonly labels: Labels;
}

interface Placement {
  readonly isK3s: boolean;
  readonly nodesBefore: readonly LabelledNode[];
  readonly nodesAfter: readonly LabelledNode[];
}

export interface PodSurroundings {
  readonly inventory: Inventory;
  readonly placement: Placement;
  readonly settings: Settings;
  readonly controlPlanePorts: readonly number[];
}

/** The labels that k3s and kubeadm give their nodes. A restore keeps them on the Node, and no new host gets them. */
const distributionLabel = /^node-role\.kubernetes\.io\/(control-plane|master|etcd)$|^([a-z.]+\.)?k3s\.(cattle\.)?io\//;

export function placementOf(inventory: Inventory): Placement {
  const nodes = inventory.all("Node");
  const labelled = (object: JsonObject): LabelledNode => {
    const { name = "", labels = {} } = metadataOf({ object });
    return { name, labels };
  };
  return {
    isK3s: isK3s(inventory),
    nodesBefore: nodes.map(({ object }) => labelled(object)),
    nodesAfter: nodes
      .map((node) => inventory.after(node))
      .filter((object) => object !== undefined)
      .map(labelled),
  };
}

export function podRemarks(pod: JsonObject, surroundings: PodSurroundings): Remark[] {
  const { spec } = typed<Pod>(pod);
  if (spec === undefined) return [];
  return [
    ...fieldRemarks(spec),
    ...claimRemarks(spec),
    ...selectorRemarks(spec, surroundings.placement),
    ...runtimeRemarks(spec, surroundings),
    ...seccompRemarks(spec),
    ...hostPortRemarks(spec, surroundings.controlPlanePorts),
  ];
}

/** The API's findings have the unknown fields. */
function fieldRemarks(spec: PodSpec): Remark[] {
  return unsupportedFields({ ...spec, ephemeralContainers: [] }).flatMap(({ message, rejection }) => {
    return rejection === undefined ? [] : needsChange(message);
  });
}

/** The old nodes' runtime had CDI, and the check cannot see which one the new nodes will have. */
function claimRemarks({ resourceClaims = [] }: PodSpec): Remark[] {
  if (resourceClaims.length === 0) return [];
  return [needsChange("spec.resourceClaims needs a runtime with CDI on the node, such as containerd 2 or Docker 28.2")];
}

function selectorRemarks(spec: PodSpec, { nodesBefore, nodesAfter }: Placement): Remark[] {
  if ((spec.os?.name ?? spec.nodeSelector?.["kubernetes.io/os"]) === "windows")
    return [cannotRun("it needs Windows, and the kubelet runs only on Linux")];
  const terms = spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms ?? [];
  const required = terms
    .flatMap(({ matchExpressions = [] }) => matchExpressions)
    .filter(({ operator }) => operator === "In" || operator === "Exists");
  const keys = [...new Set([...Object.keys(spec.nodeSelector ?? {}), ...required.map(({ key }) => key)])];
  if (keys.length === 0) return [];
  const isSelected = (node: LabelledNode): boolean => selectsNode({ spec }, node);
  if (!nodesAfter.some(isSelected) && nodesBefore.some(isSelected)) {
    const lost = keys.filter((key) => !nodesAfter.some(({ labels }) => key in labels));
    const named = (lost.length > 0 ? lost : keys).join(", ");
    return [needsChange(`it selects nodes by ${named}, which the nodes lose; remove that selector`)];
  }
  return keys
    .filter((key) => distributionLabel.test(key))
    .map((key) => unchanged(`it selects nodes by ${key}, which only a host that joins under an old node's name has`));
}

function runtimeRemarks(
  { runtimeClassName = "" }: PodSpec,
  { inventory, placement, settings }: PodSurroundings,
): Remark[] {
  const { handler } = inventory.get<RuntimeClass>("RuntimeClass.node.k8s.io", runtimeClassName) ?? {};
  // Docker and containerd both have this one.
  if (handler === undefined || handler === "runc") return [];
  const needs = `its RuntimeClass ${runtimeClassName} needs the handler ${handler}`;
  return placement.isK3s && settings["container-runtime-endpoint"] === undefined
    ? [needsChange(`${needs}, which k3s's containerd provided; configure it in the runtime of each host`)]
    : [unchanged(`${needs} in the runtime of each host`)];
}

function seccompRemarks(spec: PodSpec): Remark[] {
  return [spec, ...containersOf(spec)].flatMap(({ securityContext }) => {
    const { type, localhostProfile } = securityContext?.seccompProfile ?? {};
    if (type !== "Localhost") return [];
    return needsChange(
      `copy its seccomp profile ${localhostProfile} to kubelet/seccomp/ in each host's data directory`,
    );
  });
}

/** With `hostNetwork`, a port is only declared, and the program may listen on another address. */
function hostPortRemarks(spec: PodSpec, controlPlanePorts: readonly number[]): Remark[] {
  if (spec.hostNetwork === true) return [];
  return containersOf(spec)
    .flatMap(({ ports = [] }) => ports)
    .filter(({ hostPort = 0, protocol = "TCP" }) => protocol === "TCP" && controlPlanePorts.includes(hostPort))
    .map(({ hostPort }) => needsChange(`its hostPort ${hostPort} is a port of triarch's servers; choose another`));
}

function containersOf({ initContainers = [], containers }: PodSpec): PodSpec["containers"] {
  return [...initContainers, ...(containers ?? [])];
}
