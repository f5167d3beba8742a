// The Node authorizer: a kubelet reads the objects that its pods use, and writes its own Node, Lease, pods and ResourceSlices.
// Writes that name their object in the body are checked again by the NodeRestriction admission plugin.
import { guardLeaseName, guardNamespace, rosterName } from "@triarch/apimachinery";
import { nodeRules, writeVerbs } from "./builtin-rules.ts";
import { ruleAllows, type RequestAttributes } from "./policy-rule.ts";

/** The namespace of the nodes' heartbeat Leases. */
export const nodeLeaseNamespace = "kube-node-lease";

/** Whether an object is bound to the node, or used by a pod that is. */
export type NodeGraph = (
  nodeName: string,
  object: { readonly resource: string; readonly namespace: string; readonly name: string },
) => boolean;

const read = ["get", "list", "watch"];
const update = ["update", "patch"];

/** Verbs on related objects, by `GROUP/RESOURCE/SUBRESOURCE`. */
const relatedVerbs = new Map([
  ["/secrets/", read],
  ["/configmaps/", read],
  ["/pods/", read],
  ["/persistentvolumes/", ["get"]],
  ["/persistentvolumeclaims/", ["get"]],
  ["/persistentvolumeclaims/status", ["get", ...update]],
  ["/serviceaccounts/", ["get"]],
  ["/serviceaccounts/token", ["create"]],
  ["certificates.k8s.io/podcertificaterequests/", ["get"]],
  ["resource.k8s.io/resourceclaims/", ["get"]],
  ["resource.k8s.io/resourceslices/", ["get", ...update, "delete"]],
  ["storage.k8s.io/volumeattachments/", ["get"]],
]);

/** Verbs that need the field selector `spec.nodeName=NODE`. */
const selectedVerbs = new Map([
  ["/pods/", ["list", "watch"]],
  ["certificates.k8s.io/podcertificaterequests/", ["list", "watch"]],
  ["resource.k8s.io/resourceslices/", ["list", "watch", "deletecollection"]],
]);

/** Verbs on objects named after the node. It may not delete its Node, which would let it shed its taints. */
const ownVerbs = new Map([
  ["/nodes/", ["create", ...update]],
  ["/nodes/status", update],
  ["coordination.k8s.io/leases/", ["get", ...writeVerbs]],
  ["storage.k8s.io/csinodes/", ["get", ...writeVerbs]],
]);

/** Decides a kubelet's request. Without a graph, no object is related to any node. */
export function nodeAllows(nodeName: string, attributes: RequestAttributes, graph?: NodeGraph): boolean {
  if (nodeRules.some((rule) => ruleAllows(rule, attributes))) return true;
  if (attributes.kind === "path") return false;
  const { verb, apiGroup, resource, subresource, namespace, name, selectedNodeName } = attributes;
  const target = `${apiGroup}/${resource}/${subresource}`;
  if (selectedVerbs.get(target)?.includes(verb) === true && selectedNodeName === nodeName) return true;
  if (namespace === guardNamespace && guardAllows(nodeName, { target, verb, name })) return true;
  if (relatedVerbs.get(target)?.includes(verb) === true) return name !== "" && graph?.(nodeName, attributes) === true;
  if (resource === "leases" && namespace !== nodeLeaseNamespace) return false;
  const isOwn = name === nodeName || (verb === "create" && name === "");
  return isOwn && ownVerbs.get(target)?.includes(verb) === true;
}

/** The node's guard reads the roster, and writes its own Lease. */
function guardAllows(nodeName: string, { target, verb, name }: Record<"target" | "verb" | "name", string>): boolean {
  if (target === "/configmaps/") return name === rosterName && read.includes(verb);
  if (target !== "coordination.k8s.io/leases/") return false;
  return verb === "create" ? name === "" : name === guardLeaseName(nodeName) && ["get", "update"].includes(verb);
}
