// The objects of node failover, which the API server lets a node use.

export const guardNamespace = "kube-system";
/** The ConfigMap that lists the running guards. */
export const rosterName = "triarch-witnesses";
/** On every pod that must not run twice: "True" once no predecessor can be writing on a node that does not respond. */
export const clearedCondition = "triarch.dev/Cleared";
/** Of the Leases that record which machine holds which pods. */
export const holderLeasePrefix = "triarch-holder-";

export function guardLeaseName(nodeName: string): string {
  return `triarch-guard-${nodeName}`;
}
