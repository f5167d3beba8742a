// The responses of /healthz and /livez on the port that load balancers probe. Pure.
import type { Node } from "@triarch/apimachinery";

const autoscalerTaint = "ToBeDeletedByClusterAutoscaler";

export interface ProxyHealth {
  /** The kernel has working rules. */
  readonly isHealthy: boolean;
  /** When every IP family was last synced; 0 before that. */
  readonly lastSyncMs: number;
  readonly nowMs: number;
  readonly node: Node | undefined;
}

/** /healthz also fails on a node that is about to be deleted, so that load balancers drain it. /livez does not. */
export function proxyHealthReport(url: string, health: ProxyHealth): { statusCode: number; body: object } {
  const { isHealthy: healthy, node } = health;
  const body = {
    lastUpdated: new Date(health.lastSyncMs).toISOString(),
    currentTime: new Date(health.nowMs).toISOString(),
    healthy,
  };
  if (url.split("?")[0] === "/livez") return { statusCode: healthy ? 200 : 503, body };
  const isTainted = node?.spec?.taints?.some(({ key }) => key === autoscalerTaint) === true;
  const nodeEligible = !isTainted && node?.metadata?.deletionTimestamp === undefined;
  return { statusCode: healthy && nodeEligible ? 200 : 503, body: { ...body, nodeEligible } };
}
