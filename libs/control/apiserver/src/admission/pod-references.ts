// The kinds of API object that a pod's spec refers to, named as in Kubernetes' rejection of a mirror pod.
import { isObject, type JsonObject, listAt, textAt } from "@triarch/apimachinery";

const secretFields = new Set(["secret", "secretRef", "secretKeyRef", "nodePublishSecretRef", "azureFile"]);
const configMapFields = new Set(["configMap", "configMapRef", "configMapKeyRef"]);

const otherFields = new Map([
  ["clusterTrustBundle", "clustertrustbundles"],
  ["persistentVolumeClaim", "persistentvolumeclaims"],
  ["ephemeral", "persistentvolumeclaims (via ephemeral volumes)"],
  ["csi", "csidrivers (via CSI volumes)"],
  ["glusterfs", "endpoints (via glusterFS volumes)"],
  ["serviceAccountToken", "serviceaccounts (via projected volumes)"],
  ["podCertificate", "podcertificates"],
]);

/** Returns each kind once, in reporting order. Cost: O(size of the spec). */
export function referencesOf(spec: JsonObject): readonly string[] {
  const fields = new Set(fieldNames(spec));
  const has = (names: ReadonlySet<string>): boolean => [...names].some((name) => fields.has(name));
  return [
    ...(textAt(spec, "serviceAccountName") === "" ? [] : ["a service account"]),
    ...(has(secretFields) || listAt(spec, "imagePullSecrets").length > 0 ? ["secrets"] : []),
    ...(has(configMapFields) ? ["configmaps"] : []),
    ...(listAt(spec, "resourceClaims").length > 0 ? ["resourceclaims"] : []),
    ...[...otherFields].filter(([field]) => fields.has(field)).map(([, kind]) => kind),
  ];
}

/** Returns the field names within volumes and container environments, the only places that can hold a reference. */
function fieldNames(spec: JsonObject): readonly string[] {
  const containers = ["initContainers", "containers", "ephemeralContainers"].flatMap((list) => listAt(spec, list));
  const places = [
    ...listAt(spec, "volumes"),
    ...containers
      .filter(isObject)
      .flatMap((container) => [...listAt(container, "env"), ...listAt(container, "envFrom")]),
  ];
  return places.flatMap(namesWithin);
}

function namesWithin(value: JsonObject[string]): readonly string[] {
  if (Array.isArray(value)) return (value as readonly JsonObject[string][]).flatMap(namesWithin);
  if (!isObject(value)) return [];
  // Do not descend into `volumeAttributes`: its keys are user data and may have any name.
  const own = Object.keys(value).filter((key) => value[key] !== undefined && value[key] !== null);
  return [...own, ...own.filter((key) => key !== "volumeAttributes").flatMap((key) => namesWithin(value[key]))];
}
