/** No pod gets a node in a namespace with this label. A test copy of a cluster has it on all of them. */
export const heldNamespaceLabel = "triarch.dev/held";

export function heldNamespaceMessage(namespace: string): string {
  return `namespace ${namespace} is held; to start its pods, run \`kubectl label namespace ${namespace} ${heldNamespaceLabel}-\``;
}
