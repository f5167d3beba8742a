// The changes to objects that stay. Each changes a copy in place, and says what it did, or nothing if it does not apply.
import {
  childOf,
  deepCopy,
  expectsFilesAnnotation,
  type JsonObject,
  type MutableObject,
  objectAt,
  type PersistentVolume,
  type Pod,
  textAt,
  typed,
} from "@triarch/apimachinery";
import { isCore, metadataOf, sourceObject, type SourceObject } from "../source-object.ts";

export interface MoveFacts {
  /** `NAMESPACE/NAME` of the Services that have their addresses from ServiceLB. */
  readonly balancedServices: ReadonlySet<string>;
}

/** @returns what it changed, in words that hold for every object that it applies to */
type Adaptation = (source: SourceObject, next: MutableObject, facts: MoveFacts) => string | undefined;

const machineAnnotation =
  /^(([a-z.]+\.)?k3s\.(cattle\.)?io|flannel\.alpha\.coreos\.com|kubeadm\.alpha\.kubernetes\.io)\/|^(alpha\.kubernetes\.io\/provided-node-ip|csi\.volume\.kubernetes\.io\/nodeid)$/;
const instanceTypeLabels = ["node.kubernetes.io/instance-type", "beta.kubernetes.io/instance-type"];

/** A host that joins under the Node's name takes it over, with the labels and taints that workloads depend on. */
const releaseNode: Adaptation = (source, next) => {
  if (!isCore(source, "Node")) return undefined;
  const [metadata, spec] = [childOf(next, "metadata"), childOf(next, "spec")];
  const [annotations, labels] = [childOf(metadata, "annotations"), childOf(metadata, "labels")];
  for (const key of Object.keys(annotations)) if (machineAnnotation.test(key)) delete annotations[key];
  for (const key of instanceTypeLabels) if (labels[key] === "k3s") delete labels[key];
  delete spec["podCIDR"];
  delete spec["podCIDRs"];
  next["status"] = {};
  return "waits for a host of its name, and keeps only its labels and taints";
};

/** The field cannot change later, and a cloud's controllers delete a Node whose machine is gone. */
const releaseMachine: Adaptation = (source, next) => {
  if (!isCore(source, "Node")) return undefined;
  delete childOf(next, "spec")["providerID"];
  return hasCloudMachine(source) ? "loses its providerID, and takes that of its host's `provider-id`" : undefined;
};

/** k3s's own ids only repeat the node's name. */
export function hasCloudMachine({ object }: SourceObject): boolean {
  return !/^(k3s:\/\/|$)/.test(textAt(objectAt(object, "spec"), "providerID"));
}

/** Its containers stay behind. It keeps its uid, so the tokens that are bound to it stay valid. */
const restartPod = (source: SourceObject, next: MutableObject): string | undefined => {
  if (!isCore(source, "Pod")) return undefined;
  const { spec, status } = typed<Pod>(source.object);
  if (spec?.nodeName === undefined || status?.phase === "Succeeded" || status?.phase === "Failed") return undefined;
  next["status"] = { phase: "Pending", ...(status?.qosClass !== undefined && { qosClass: status.qosClass }) };
  const nextSpec = childOf(next, "spec");
  delete nextSpec["ephemeralContainers"];
  if (namesItsNode(source)) return "starts again on the node that it names";
  delete nextSpec["nodeName"];
  return "is scheduled again";
};

/**
 * The pod as it waits for the scheduler. One that names its node selects it instead.
 * @returns undefined if it has no node, or has finished
 */
export function unscheduledPod(pod: JsonObject): JsonObject | undefined {
  const next = deepCopy(pod);
  if (restartPod(sourceObject(pod), next) === undefined) return undefined;
  const spec = childOf(next, "spec");
  if (spec["nodeName"] !== undefined) childOf(spec, "nodeSelector")["kubernetes.io/hostname"] = spec["nodeName"];
  delete spec["nodeName"];
  return next;
}

/** A binding adds no managed field, so the field has a manager only if the pod's creator set it. */
function namesItsNode(source: SourceObject): boolean {
  const { managedFields = [] } = metadataOf(source);
  return managedFields.some(({ fieldsV1 = {} }) => objectAt(fieldsV1, "f:spec")?.["f:nodeName"] !== undefined);
}

/** Its pods are scheduled again, and a host of the old node's name may have other devices. */
const releaseDevices: Adaptation = ({ group, kind, object }, next) => {
  if (group !== "resource.k8s.io" || kind !== "ResourceClaim") return undefined;
  if (objectAt(object, "status")?.["allocation"] === undefined) return undefined;
  next["status"] = {};
  return "gets its devices again when its pod is scheduled";
};

/** Its directory belongs to the old cluster too, and a missing one must not be replaced by an empty one. */
const protectVolume: Adaptation = (source, next) => {
  if (!isCore(source, "PersistentVolume")) return undefined;
  const { spec: { hostPath, local, claimRef, volumeMode } = {} } = typed<PersistentVolume>(source.object);
  if ((hostPath ?? local) === undefined) return undefined;
  const spec = childOf(next, "spec");
  spec["persistentVolumeReclaimPolicy"] = "Retain";
  // One that no claim has used has no data to lose.
  if (hostPath !== undefined && claimRef !== undefined)
    childOf(spec, "hostPath")["type"] = (hostPath.type || "Directory").replace(/OrCreate$/, "");
  if (claimRef !== undefined && volumeMode !== "Block")
    childOf(childOf(next, "metadata"), "annotations")[expectsFilesAnnotation] = "true";
  return "is retained when its claim is deleted, and is mounted only where its files are";
};

/** triarch leaves a Service alone that has another implementation's address. */
const releaseAddresses: Adaptation = (source, next, { balancedServices }) => {
  if (!isCore(source, "Service") || !balancedServices.has(`${source.namespace}/${source.name}`)) return undefined;
  childOf(next, "status")["loadBalancer"] = {};
  return "loses the old nodes' addresses, and gets new ones from `load-balancer-pool`";
};

const dropFinalizers: Adaptation = (source, next) => {
  const { finalizers = [] } = metadataOf(source);
  const dropped = finalizers.filter((finalizer) => isOrphaned(finalizer, source));
  if (dropped.length === 0) return undefined;
  const [metadata, kept] = [childOf(next, "metadata"), finalizers.filter((finalizer) => !dropped.includes(finalizer))];
  if (kept.length === 0) delete metadata["finalizers"];
  else metadata["finalizers"] = kept;
  return `loses ${dropped.join(" and ")}, which nothing here would clear`;
};

/** Rancher's other controllers have finalizers of the same form, on kinds of their own, and they can run here. */
function isOrphaned(finalizer: string, source: SourceObject): boolean {
  if (finalizer.startsWith("wrangler.cattle.io/"))
    return isCore(source, "Node") || ["k3s.cattle.io", "helm.cattle.io"].includes(source.group);
  if (isCore(source, "PersistentVolume")) {
    const { hostPath, local } = typed<PersistentVolume>(source.object).spec ?? {};
    const deleters = ["kubernetes.io/pv-controller", "external-provisioner.volume.kubernetes.io/finalizer"];
    return (hostPath ?? local) !== undefined && deleters.includes(finalizer);
  }
  return ["service.kubernetes.io/load-balancer-cleanup", "svccontroller.k3s.cattle.io/daemonset"].includes(finalizer);
}

export const adaptations: readonly Adaptation[] = [
  releaseNode,
  releaseMachine,
  restartPod,
  releaseDevices,
  protectVolume,
  releaseAddresses,
  dropFinalizers,
];
