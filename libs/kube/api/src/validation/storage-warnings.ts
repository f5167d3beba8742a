// Warnings about deprecated or misleading fields of volumes, claims and storage classes. They are sent in `Warning`
// headers, which kubectl prints.
import {
  canonicalQuantity,
  type CSIDriver,
  type CSIStorageCapacity,
  type JsonObject,
  objectAt,
  parseQuantity,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type PersistentVolumeClaimSpec,
  quantityMilliValue,
  semanticEqual,
  type StorageClass,
  storageClassAnnotation,
} from "@triarch/apimachinery";
import { type Sparse, sparse } from "./sparse.ts";

/** Deprecated node labels, each with its replacement and the version that deprecated it. */
export const renamedNodeLabels: Readonly<Record<string, readonly [string, string]>> = {
  "beta.kubernetes.io/arch": ["kubernetes.io/arch", "v1.14"],
  "beta.kubernetes.io/os": ["kubernetes.io/os", "v1.14"],
  "failure-domain.beta.kubernetes.io/region": ["topology.kubernetes.io/region", "v1.17"],
  "failure-domain.beta.kubernetes.io/zone": ["topology.kubernetes.io/zone", "v1.17"],
  "beta.kubernetes.io/instance-type": ["node.kubernetes.io/instance-type", "v1.17"],
};

/** Removed volume sources, each with the path for its warning and the versions that deprecated and removed it. */
const retiredSources = [
  ["cephfs", "cephfs", "v1.28", "v1.31"],
  ["photonPersistentDisk", "photonPersistentDisk", "v1.11", "v1.16"],
  ["scaleIO", "scaleIO", "v1.16", "v1.22"],
  ["storageos", "storageOS", "v1.22", "v1.25"],
  ["glusterfs", "glusterfs", "v1.25", "v1.26"],
  ["rbd", "rbd", "v1.28", "v1.31"],
] as const;

export function volumeWarnings(object: JsonObject): readonly string[] {
  const { metadata, spec = {} } = sparse<PersistentVolume>(object);
  const annotations = metadata?.annotations ?? {};
  const warnings = annotatedClass(annotations);
  if (annotations["volume.beta.kubernetes.io/mount-options"] !== undefined) {
    const instead = 'deprecated since v1.31; use "mountOptions" attribute instead';
    warnings.push(`metadata.annotations[volume.beta.kubernetes.io/mount-options]: ${instead}`);
  }
  if (spec.persistentVolumeReclaimPolicy === "Recycle") {
    const text = "Instead, the recommended approach is to use dynamic provisioning.";
    warnings.push(`spec.persistentVolumeReclaimPolicy: The Recycle reclaim policy is deprecated. ${text}`);
  }
  (spec.nodeAffinity?.required?.nodeSelectorTerms ?? []).forEach(({ matchExpressions = [] }, i) => {
    const path = `spec.nodeAffinity.required.nodeSelectorTerms[${i}].matchExpressions`;
    warnings.push(...renamedKeys(path, matchExpressions));
  });
  for (const [field, shown, deprecated, gone] of retiredSources) {
    if (spec[field] === undefined) continue;
    warnings.push(`spec.${shown}: deprecated in ${deprecated}, non-functional in ${gone}+`);
  }
  return warnings;
}

export function claimWarnings(object: JsonObject): readonly string[] {
  const { metadata, spec } = sparse<PersistentVolumeClaim>(object);
  const warnings = annotatedClass(metadata?.annotations ?? {});
  warnOfClaimSize(warnings, "spec", spec);
  return warnings;
}

/** @param path the field path of the claim's spec */
export function warnOfClaimSize(warnings: string[], path: string, spec: Sparse<PersistentVolumeClaimSpec> = {}): void {
  for (const list of ["requests", "limits"] as const) {
    warnOfFraction(warnings, `${path}.resources.${list}[storage]`, spec.resources?.[list]?.["storage"]);
  }
}

const wholeBytes = /^\d+(?:[KMGTPE]i|[kMGTPE])?$/;

/** Warns about a fractional number of bytes. */
export function warnOfFraction(warnings: string[], path: string, size: string | undefined): void {
  if (size === undefined || wholeBytes.test(size) || quantityMilliValue(parseQuantity(size)) % 1000n === 0n) return;
  const shown = JSON.stringify(canonicalQuantity(size));
  warnings.push(`${path}: fractional byte value ${shown} is invalid, must be an integer`);
}

export function storageClassWarnings(object: JsonObject): readonly string[] {
  return (sparse<StorageClass>(object).allowedTopologies ?? []).flatMap(({ matchLabelExpressions = [] }, i) =>
    matchLabelExpressions.flatMap(({ key = "" }, j) => {
      const why = renamedText(key);
      return why === undefined ? [] : [`allowedTopologies[${i}].matchLabelExpressions[${j}].key: ${why}`];
    }),
  );
}

export function capacityWarnings(object: JsonObject): readonly string[] {
  const { matchExpressions = [], matchLabels = {} } = sparse<CSIStorageCapacity>(object).nodeTopology ?? {};
  const warnings = renamedKeys("nodeTopology.matchExpressions", matchExpressions);
  for (const key of Object.keys(matchLabels)) {
    const why = renamedText(key);
    if (why !== undefined) warnings.push(`nodeTopology.matchLabels.${key}: ${why}`);
  }
  return warnings;
}

/** Tokens that are passed in volume attributes may end up in a driver's log. */
export function driverWarnings(object: JsonObject, old?: JsonObject): readonly string[] {
  const { tokenRequests = [], serviceAccountTokenInSecrets: inSecrets } = sparse<CSIDriver>(object).spec ?? {};
  if (tokenRequests.length === 0 || inSecrets !== undefined) return [];
  if (semanticEqual(objectAt(old ?? {}, "spec")?.["tokenRequests"], objectAt(object, "spec")?.["tokenRequests"]))
    return [];
  const instead = "if supported by this CSI driver, set to true to prevent possible logging of tokens";
  return [`spec.serviceAccountTokenInSecrets is unset; ${instead} in volume attributes`];
}

function annotatedClass(annotations: Sparse<Readonly<Record<string, string>>>): string[] {
  if (annotations[storageClassAnnotation] === undefined) return [];
  const instead = 'deprecated since v1.8; use "storageClassName" attribute instead';
  return [`metadata.annotations[${storageClassAnnotation}]: ${instead}`];
}

export function renamedKeys(path: string, expressions: readonly { readonly key?: string }[]): string[] {
  return expressions.flatMap(({ key = "" }, i) => {
    const why = renamedText(key);
    return why === undefined ? [] : [`${path}[${i}].key: ${key} is ${why}`];
  });
}

export function renamedText(key: string): string | undefined {
  const renamed = Object.hasOwn(renamedNodeLabels, key) ? renamedNodeLabels[key] : undefined;
  return renamed && `deprecated since ${renamed[1]}; use "${renamed[0]}" instead`;
}
