// Zone-aware eviction limits. When most nodes of a zone fail together, a partition is likelier than that many crashes,
// so evictions slow down or stop.
import type { Node } from "@triarch/apimachinery";

/** kube-controller-manager's flags of the same names. Rates are nodes per second, per zone. */
export interface EvictionLimits {
  readonly nodeEvictionRate: number;
  readonly secondaryNodeEvictionRate: number;
  readonly largeClusterSizeThreshold: number;
  readonly unhealthyZoneThreshold: number;
}

/** Kubernetes' defaults. */
export const defaultEvictionLimits: EvictionLimits = {
  nodeEvictionRate: 0.1,
  secondaryNodeEvictionRate: 0.01,
  largeClusterSizeThreshold: 50,
  unhealthyZoneThreshold: 0.55,
};

/** `region/zone`. Nodes without topology labels share one zone. */
export function zoneOf(node: Node): string {
  const labels = node.metadata?.labels ?? {};
  const label = (name: string): string =>
    labels[`failure-domain.beta.kubernetes.io/${name}`] ?? labels[`topology.kubernetes.io/${name}`] ?? "";
  return `${label("region")}/${label("zone")}`;
}

/** Nodes per second that may be tainted NoExecute. A zone that is entirely down is evacuated at the normal rate. */
export function zoneEvictionRate(
  zone: { readonly ready: number; readonly notReady: number },
  limits: EvictionLimits,
): number {
  const size = zone.ready + zone.notReady;
  const partlyDisrupted = zone.ready > 0 && zone.notReady > 2 && zone.notReady / size >= limits.unhealthyZoneThreshold;
  if (!partlyDisrupted) return limits.nodeEvictionRate;
  return size > limits.largeClusterSizeThreshold ? limits.secondaryNodeEvictionRate : 0;
}

/** The beta OS and architecture labels that differ from their stable forms; undefined if none does. */
export function legacyLabels(node: Node): Readonly<Record<string, string | undefined>> | undefined {
  const labels = node.metadata?.labels ?? {};
  const outdated = ["kubernetes.io/os", "kubernetes.io/arch"].filter(
    (key) => key in labels && labels[`beta.${key}`] !== labels[key],
  );
  return outdated.length === 0 ? undefined : Object.fromEntries(outdated.map((key) => [`beta.${key}`, labels[key]]));
}
