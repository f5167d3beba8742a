// A webhook that matches everything and whose node is lost would stop the heartbeats and elections that its own move needs.
import type { AdmissionRequest } from "../admission.ts";

const namespaces = ["kube-system", "kube-node-lease"];
const electedUsers = ["system:kube-controller-manager", "system:kube-scheduler"];

/** A node can write only its own Leases. */
export function isComponentLease({ resource, namespace, user }: AdmissionRequest): boolean {
  if (resource.group !== "coordination.k8s.io" || !namespaces.includes(namespace)) return false;
  return (
    electedUsers.includes(user.name) || (user.name.startsWith("system:node:") && user.groups.includes("system:nodes"))
  );
}
