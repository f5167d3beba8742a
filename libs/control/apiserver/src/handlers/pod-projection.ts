// What a worker host may read of other nodes' pods. Every host holds kube-proxy's certificate, and NetworkPolicy needs
// every pod's labels and addresses, but a pod's spec, annotations and managed fields can contain credentials.
import {
  forbiddenRequest,
  isObject,
  type JsonObject,
  listAt,
  objectAt,
  StatusError,
  textAt,
} from "@triarch/apimachinery";
import { nodeNameOf } from "@triarch/auth";
import { selectedValue } from "../request/request-info.ts";
import type { ResourceCall } from "./api.ts";

const proxyUser = "system:kube-proxy";

/** @returns undefined if the caller reads whole pods */
export function podProjection({ request, info }: ResourceCall): ((pod: JsonObject) => JsonObject) | undefined {
  if (request.user.name === proxyUser) return networkIdentity;
  const nodeName = nodeNameOf(request.user);
  if (nodeName === undefined) return undefined;
  const selector = info.verb === "get" ? "" : (request.query.get("fieldSelector") ?? "");
  if (selectedValue(selector, "spec.nodeName") === nodeName) return undefined;
  // Otherwise a node is authorized by the pod's name, which another node's pod may have had before, or may get
  // during a watch.
  return (pod) => (textAt(objectAt(pod, "spec"), "nodeName") === nodeName ? pod : networkIdentity(pod));
}

/**
 * Admission rejects such a patch too, but only after it has been applied, and the errors of JSON Patch's `test` and
 * `copy` reveal the stored values.
 * @throws StatusError 403 if a node patches the status of a pod that is not bound to it
 */
export function rejectForeignPod({ request, info, resource }: ResourceCall, current: JsonObject): void {
  const nodeName = nodeNameOf(request.user);
  if (nodeName === undefined || resource.group !== "" || resource.resource !== "pods") return;
  if (textAt(objectAt(current, "spec"), "nodeName") === nodeName) return;
  const why = `node "${nodeName}" can only update pod status for pods with spec.nodeName set to itself`;
  throw new StatusError(forbiddenRequest(resource, info.name, why));
}

/** An allow list, so that a field that Kubernetes adds stays hidden. */
function networkIdentity(pod: JsonObject): JsonObject {
  const spec = objectAt(pod, "spec") ?? {};
  const initContainers = namedPorts(spec, "initContainers");
  const metadata = ["name", "namespace", "uid", "resourceVersion", "creationTimestamp", "deletionTimestamp", "labels"];
  return {
    ...pick(pod, ["kind", "apiVersion"]),
    metadata: pick(objectAt(pod, "metadata"), metadata),
    spec: {
      ...(initContainers.length === 0 ? {} : { initContainers }),
      containers: namedPorts(spec, "containers"),
      ...pick(spec, ["nodeName", "hostNetwork"]),
    },
    status: pick(objectAt(pod, "status"), ["phase", "podIP", "podIPs"]),
  };
}

function namedPorts(spec: JsonObject, field: string): JsonObject[] {
  return listAt(spec, field)
    .filter(isObject)
    .map((container) => {
      const ports = listAt(container, "ports")
        .filter(isObject)
        .filter((port) => textAt(port, "name") !== "")
        .map((port) => pick(port, ["name", "containerPort", "protocol"]));
      return { ...pick(container, ["name"]), ...(ports.length === 0 ? {} : { ports }) };
    });
}

export function pick(object: JsonObject | undefined, fields: readonly string[]): JsonObject {
  return Object.fromEntries(Object.entries(object ?? {}).filter(([field]) => fields.includes(field)));
}
