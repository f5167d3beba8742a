import type { Labels } from "@triarch/apimachinery";

export const hostnameLabel = "kubernetes.io/hostname";
export const zoneLabel = "topology.kubernetes.io/zone";

/** A label's value. `constructor` is a valid label key, so inherited properties must not count. */
export function ownLabel(labels: Labels, key: string): string | undefined {
  const value = labels[key];
  return typeof value === "string" ? value : undefined;
}
