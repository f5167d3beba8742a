// Defaults of the core group, except for pods.
import { utf8 } from "@triarch/base";
import { listAt, type MutableObject, setOwn, textAt } from "@triarch/apimachinery";
import { roundAmounts } from "./amounts.ts";
import { defaultPod, defaultPodSpec, defaultPodTemplate } from "./pod.ts";
import { ensureObject, fillFrom, isEmptyMap, isUnset, objectIn, objectsIn, setDefaults, setMissing } from "./set.ts";
import type { Defaulter } from "./set.ts";
import { defaultClaimSpec, defaultVolumeSource } from "./volume.ts";

export const coreDefaults: Readonly<Record<string, Defaulter>> = {
  Pod: defaultPod,
  PodTemplate: (object) => {
    const template = objectIn(object, "template");
    if (template !== undefined) defaultPodSpec(ensureObject(template, "spec"));
  },
  ReplicationController: defaultReplicationController,
  Service: defaultService,
  Endpoints: (object) => {
    for (const subset of objectsIn(object, "subsets"))
      for (const port of objectsIn(subset, "ports")) setDefaults(port, { protocol: "TCP" });
  },
  Secret: (object) => {
    setDefaults(object, { type: "Opaque" });
    emptyNulls(objectIn(object, "data"));
    const texts = objectIn(object, "stringData");
    if (texts === undefined) return;
    const data = ensureObject(object, "data");
    for (const [key, text] of Object.entries(texts))
      setOwn(data, key, utf8(typeof text === "string" ? text : "").toBase64());
    delete object["stringData"];
  },
  ConfigMap: (object) => emptyNulls(objectIn(object, "binaryData")),
  Namespace: (object) => {
    const metadata = ensureObject(object, "metadata");
    if (!isUnset(metadata["name"])) ensureObject(metadata, "labels")["kubernetes.io/metadata.name"] = metadata["name"];
    setDefaults(ensureObject(object, "status"), { phase: "Active" });
  },
  Node: (object) => {
    matchPodCidrs(objectIn(object, "spec") ?? {});
    const status = ensureObject(object, "status");
    const capacity = objectIn(status, "capacity");
    if (status["allocatable"] === undefined && capacity !== undefined) status["allocatable"] = { ...capacity };
    roundAmounts(status, "capacity", "allocatable");
  },
  PersistentVolume: (object) => {
    const spec = ensureObject(object, "spec");
    setDefaults(spec, { persistentVolumeReclaimPolicy: "Retain" });
    setMissing(spec, { volumeMode: "Filesystem" });
    roundAmounts(spec, "capacity");
    defaultVolumeSource(spec);
    setDefaults(ensureObject(object, "status"), { phase: "Pending" });
  },
  PersistentVolumeClaim: defaultClaim,
  ResourceQuota: (object) => {
    roundAmounts(objectIn(object, "spec"), "hard");
    roundAmounts(objectIn(object, "status"), "hard", "used");
  },
  LimitRange: (object) => {
    for (const item of objectsIn(ensureObject(object, "spec"), "limits")) defaultLimit(item);
  },
};

/** Kubernetes' storage turns a null byte string into an empty one. */
function emptyNulls(data: MutableObject = {}): void {
  for (const key of Object.keys(data)) if (data[key] === null) setOwn(data, key, "");
}

/** Keeps `podCIDR` equal to the first of `podCIDRs`. If they differ, `podCIDR` wins, because old clients set only that. */
function matchPodCidrs(spec: MutableObject): void {
  const [cidr, first] = [textAt(spec, "podCIDR"), listAt(spec, "podCIDRs")[0]];
  if (cidr !== "" && cidr !== first) spec["podCIDRs"] = [cidr];
  else if (typeof first === "string" && first !== "") spec["podCIDR"] = first;
}

export function defaultClaim(claim: MutableObject): void {
  defaultClaimSpec(ensureObject(claim, "spec"));
  const status = ensureObject(claim, "status");
  setDefaults(status, { phase: "Pending" });
  roundAmounts(status, "capacity", "allocatedResources");
}

function defaultReplicationController(object: MutableObject): void {
  const spec = ensureObject(object, "spec");
  const template = objectIn(spec, "template");
  const labels = objectIn(objectIn(template ?? {}, "metadata") ?? {}, "labels");
  if (labels !== undefined) {
    if (isEmptyMap(objectIn(spec, "selector"))) spec["selector"] = { ...labels };
    const metadata = ensureObject(object, "metadata");
    if (isEmptyMap(objectIn(metadata, "labels"))) metadata["labels"] = { ...labels };
  }
  setDefaults(spec, { replicas: 1 });
  defaultPodTemplate(spec);
}

/** Cluster IPs, node ports and IP families are left to the allocator. */
function defaultService(object: MutableObject): void {
  const spec = ensureObject(object, "spec");
  setDefaults(spec, { sessionAffinity: "None", type: "ClusterIP" });
  if (spec["sessionAffinity"] === "None") delete spec["sessionAffinityConfig"];
  if (spec["sessionAffinity"] === "ClientIP")
    setDefaults(ensureObject(ensureObject(spec, "sessionAffinityConfig"), "clientIP"), { timeoutSeconds: 10_800 });
  for (const port of objectsIn(spec, "ports")) {
    setDefaults(port, { protocol: "TCP" });
    if ((isUnset(port["targetPort"]) || port["targetPort"] === 0) && port["port"] !== undefined)
      port["targetPort"] = port["port"];
  }
  const type = spec["type"];
  const externalIps = spec["externalIPs"];
  const isExternal =
    type === "NodePort" ||
    type === "LoadBalancer" ||
    (type === "ClusterIP" && Array.isArray(externalIps) && externalIps.length > 0);
  if (isExternal) setDefaults(spec, { externalTrafficPolicy: "Cluster" });
  if (type === "NodePort" || type === "LoadBalancer" || type === "ClusterIP")
    setMissing(spec, { internalTrafficPolicy: "Cluster" });
  if (type === "LoadBalancer") setDefaults(spec, { allocateLoadBalancerNodePorts: true });
  const balancer = objectIn(objectIn(object, "status") ?? {}, "loadBalancer");
  if (balancer !== undefined)
    for (const ingress of objectsIn(balancer, "ingress"))
      if (!isUnset(ingress["ip"])) setDefaults(ingress, { ipMode: "VIP" });
}

/**
 * For containers, the default limit falls back to the maximum. The default request falls back to the default limit,
 * then to the minimum.
 */
function defaultLimit(item: MutableObject): void {
  roundAmounts(item, "max", "min", "default", "defaultRequest", "maxLimitRequestRatio");
  if (item["type"] !== "Container") return;
  const limits = ensureObject(item, "default");
  fillFrom(limits, objectIn(item, "max"));
  const requests = ensureObject(item, "defaultRequest");
  fillFrom(requests, limits);
  fillFrom(requests, objectIn(item, "min"));
  if (isEmptyMap(limits)) delete item["default"];
  if (isEmptyMap(requests)) delete item["defaultRequest"];
}
