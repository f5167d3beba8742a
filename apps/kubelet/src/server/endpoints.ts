// The kubelet's two listeners: its API on the node's address, and health and metrics on loopback.
import { delegatedAuth } from "@triarch/auth";
import { utf8Text } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { HealthSlis, startHealthServer, type Registry } from "@triarch/telemetry";
import type { VolumeCopies } from "../copies/volume-copies.ts";
import type { KubeletOptions } from "../kubelet-options.ts";
import type { NodeAgent } from "../node/node-agent.ts";
import type { KubeletMetrics } from "../metrics/kubelet-metrics.ts";
import type { PodManager } from "../pods/pod-manager.ts";
import { CadvisorCollector } from "../resources/cadvisor-collector.ts";
import type { Sample } from "../resources/usage-monitor.ts";
import type { MemoryDetails } from "../resources/usage-reports.ts";
import type { PathRunner } from "../volumes/isolation/isolated-files.ts";
import { startKubeletServer } from "./kubelet-server.ts";
import { registerNodeGauges } from "./node-gauges.ts";

/** /readyz fails if the API has accepted no node status for this long. */
const heartbeatOldMs = 40_000;
const reviewTimeoutMs = 10_000;

export interface EndpointParts {
  readonly manager: PodManager;
  readonly agent: NodeAgent;
  readonly isSynced: () => boolean;
  readonly usage: () => Sample | undefined;
  readonly metrics: KubeletMetrics;
  readonly isolatedFiles: PathRunner;
  readonly copies: Pick<VolumeCopies, "serve"> | undefined;
}

/** Both listeners close when `resources` is disposed. */
export async function serveEndpoints(
  platform: Platform,
  options: KubeletOptions & { readonly registry: Registry },
  { manager, agent, isSynced, usage, metrics, isolatedFiles, copies }: EndpointParts,
  resources: AsyncDisposableStack,
): Promise<void> {
  const { client, clock, registry, runtime } = options;
  registerNodeGauges(platform, registry, options, manager);
  const hasHeartbeat = (): boolean => clock.monotonicMs() - (agent.lastHeartbeatMs ?? -Infinity) < heartbeatOldMs;
  const slis = new HealthSlis({
    readyz: [
      { name: "informer-sync", check: () => (isSynced() ? undefined : "informers are not synced") },
      { name: "pod-cidr", check: () => (agent.podCidr === undefined ? "the node has no podCIDR yet" : undefined) },
      { name: "heartbeat", check: () => (hasHeartbeat() ? undefined : "no recent node status") },
    ],
  });
  const readyz = slis.checks("readyz");
  const health = await startHealthServer(
    { host: "127.0.0.1", port: options.healthPort, registry, readyz },
    { platform },
  );
  resources.defer(() => health.close());
  const post = async (path: string, body: object): Promise<unknown> => {
    const response = await client.raw({ method: "POST", path, body, signal: platform.timers.timeout(reviewTimeoutMs) });
    if (response.statusCode >= 300) throw new Error(`POST ${path}: HTTP ${response.statusCode}`);
    return JSON.parse(utf8Text(response.body));
  };
  const auth = delegatedAuth({ clock, post });
  const cadvisor = new CadvisorCollector(platform, {
    runtime,
    pods: () => [...manager.pods(), ...manager.pods("terminating")],
    clock,
  });
  const metricsPages = new Map<string, () => string | Promise<string>>([
    ["/metrics/cadvisor", () => cadvisor.text()],
    ["/metrics/probes", () => metrics.probesText()],
    ["/metrics/slis", () => slis.text()],
  ]);
  // The summary is still served while the runtime is down.
  const memoryDetails = (): Promise<MemoryDetails> => cadvisor.memoryDetails().catch(() => new Map());
  const parts = { host: options.nodeIp, auth, pods: manager, usage, metricsPages, memoryDetails, isolatedFiles };
  const server = await startKubeletServer(platform, { ...options, ...options.tls, ...parts, copies });
  resources.defer(() => server.close());
}
