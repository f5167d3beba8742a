// The kubelet's two listeners: its API on the node's address, and health and metrics on loopback.
import { delegatedAuth } from "@triarch/auth";
import { utf8Text } from "@triarch/base";
import { createRegistry, Gauge, startHealthServer, type Registry } from "@triarch/telemetry";
import type { KubeletOptions } from "../kubelet-options.ts";
import type { NodeAgent } from "../node/node-agent.ts";
import { allStatuses } from "../model/pod-containers.ts";
import type { PodManager } from "../pods/pod-manager.ts";
import type { Sample } from "../resources/usage-monitor.ts";
import { startKubeletServer } from "./kubelet-server.ts";

/** /readyz fails if the API has accepted no node status for this long. */
const heartbeatOldMs = 40_000;
const reviewTimeoutMs = 10_000;

export interface EndpointParts {
  readonly manager: PodManager;
  readonly agent: NodeAgent;
  readonly isSynced: () => boolean;
  readonly usage: () => Sample | undefined;
}

/** Both listeners close when `resources` is disposed. */
export async function serveEndpoints(
  options: KubeletOptions,
  { manager, agent, isSynced, usage }: EndpointParts,
  resources: AsyncDisposableStack,
): Promise<void> {
  const { client, clock, registry = createRegistry("kubelet") } = options;
  registerMetrics(registry, manager);
  const hasHeartbeat = (): boolean => clock.monotonicMs() - (agent.lastHeartbeatMs ?? -Infinity) < heartbeatOldMs;
  const health = await startHealthServer({
    host: "127.0.0.1",
    port: options.healthPort,
    registry,
    readyz: [
      { name: "informer-sync", check: () => (isSynced() ? undefined : "informers are not synced") },
      { name: "pod-cidr", check: () => (agent.podCidr === undefined ? "the node has no podCIDR yet" : undefined) },
      { name: "heartbeat", check: () => (hasHeartbeat() ? undefined : "no recent node status") },
    ],
  });
  resources.defer(() => health.close());
  const post = async (path: string, body: object): Promise<unknown> => {
    const response = await client.raw({ method: "POST", path, body, signal: AbortSignal.timeout(reviewTimeoutMs) });
    if (response.statusCode >= 300) throw new Error(`POST ${path}: HTTP ${response.statusCode}`);
    return JSON.parse(utf8Text(response.body));
  };
  const auth = delegatedAuth({ clock, post });
  const parts = { host: options.nodeIp, auth, pods: manager, usage, registry };
  const server = await startKubeletServer({ ...options, ...options.tls, ...parts });
  resources.defer(() => server.close());
}

function registerMetrics(registry: Registry, manager: PodManager): void {
  const gauge = (name: string, help: string, value: () => number): unknown =>
    new Gauge({
      name,
      help,
      registers: [registry],
      collect() {
        this.set(value());
      },
    });
  const statuses = () => manager.pods().flatMap(({ status }) => allStatuses(status));
  gauge("kubelet_pods", "pods on this node", () => manager.pods().length);
  gauge("kubelet_running_pods", "pods that are admitted and not terminating", () => manager.pods("running").length);
  gauge(
    "kubelet_running_containers",
    "running containers",
    () => statuses().filter(({ state }) => state?.running).length,
  );
}
