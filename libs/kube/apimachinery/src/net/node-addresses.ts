// A Node's addresses, which a cloud controller manager may own.
import type { Node } from "../generated/types.generated.ts";

/** Keeps pods off a Node until the cloud controller manager has set its addresses, labels and provider id. */
export const cloudTaintKey = "node.cloudprovider.kubernetes.io/uninitialized";
/** The kubelet's --node-ip. The cloud controller manager keeps it among the Node's addresses. */
export const providedIpAnnotation = "alpha.kubernetes.io/provided-node-ip";

/**
 * The addresses at which other hosts reach a node; its components listen on the first. That is an InternalIP, unless a
 * cloud lists the kubelet's address under another type, as it does a public one. The API does not validate them.
 */
export function hostAddresses(node: Node | undefined): string[] {
  const addresses = node?.status?.addresses ?? [];
  const provided = node?.metadata?.annotations?.[providedIpAnnotation];
  const own = addresses.filter(({ address }) => address === provided);
  const internal = addresses.filter(({ type }) => type === "InternalIP");
  return [...new Set([...own, ...internal].map(({ address }) => address))];
}
