// Publishes headless Services in kube-system, through which Prometheus discovers the components on every server. They
// have no selector, because those components are not pods. Every server writes the same content.
import { isIPv6 } from "node:net";
import { componentPorts, isObject, type JsonObject, listAt, textAt, timeText } from "@triarch/apimachinery";
import type { Logger } from "@triarch/telemetry";
import { putOwn, readOrUndefined, resourceOf, tryEnsure } from "../bootstrap/bootstrap.ts";
import type { Registry } from "../registry/registry.ts";

const namespace = "kube-system";
const portName = "https-metrics";
/** Without a change of the servers, a deleted or edited object is restored after this long. */
const repairPeriodMs = 60_000;
const retryMs = 10_000;

export interface ScrapeTargetOptions {
  readonly registry: Registry;
  /** The store's metrics are served on the API's port. */
  readonly apiPort: number;
  readonly memberCount: () => Promise<number>;
  readonly logger: Logger;
  /** Aborts when the server stops. */
  readonly signal: AbortSignal;
}

interface Target {
  readonly name: string;
  /** Becomes Prometheus' `job`. */
  readonly component: string;
  readonly port: number;
}

export interface ServerAddresses {
  readonly ready: readonly string[];
  readonly notReady: readonly string[];
}

/**
 * A server that stops serving stays listed, so that Prometheus reports it as down. It is dropped once the store has too
 * few members for it to be one of them.
 */
export function planAddresses(
  serving: readonly string[],
  published: readonly string[],
  memberCount: number,
): ServerAddresses {
  const missing = published.filter((address) => !serving.includes(address)).sort();
  return { ready: serving, notReady: missing.slice(0, Math.max(0, memberCount - serving.length)) };
}

/**
 * @returns a function to call periodically with the addresses of the serving servers. It writes in the background, so
 * that it cannot delay the renewal of a server's lease, and ignores calls during a write.
 */
export function scrapeTargetPublisher(options: ScrapeTargetOptions): (serving: readonly string[]) => void {
  const { registry, apiPort, logger, signal } = options;
  const targets: readonly Target[] = [
    { name: "triarch-scheduler", component: "kube-scheduler", port: componentPorts.scheduler },
    {
      name: "triarch-controller-manager",
      component: "kube-controller-manager",
      port: componentPorts.controllerManager,
    },
    { name: "triarch-store", component: "etcd", port: apiPort },
  ];
  let attempted = "";
  let dueMs = 0;
  const reconcile = async (serving: readonly string[]): Promise<void> => {
    const memberCount = await options.memberCount();
    const inputs = `${memberCount} ${serving.join(" ")}`;
    const nowMs = registry.clock.monotonicMs();
    if (inputs === attempted && nowMs < dueMs) return;
    attempted = inputs;
    dueMs = nowMs + retryMs;
    await Promise.all(targets.map((target) => publish(registry, target, serving, memberCount)));
    dueMs = nowMs + repairPeriodMs;
  };
  let running: Promise<void> | undefined;
  return (serving) => {
    running ??= reconcile(serving)
      .catch((error: unknown) => {
        if (!signal.aborted) logger.warn({ error: String(error) }, "cannot update the Services of the metrics ports");
      })
      .finally(() => (running = undefined));
  };
}

async function publish(
  registry: Registry,
  { name, component, port }: Target,
  serving: readonly string[],
  memberCount: number,
): Promise<void> {
  const { store, clock, newUid } = registry;
  const labels = { "app.kubernetes.io/name": component, "app.kubernetes.io/managed-by": "triarch" };
  const ports = [{ name: portName, protocol: "TCP", port }];
  await tryEnsure(registry, "", "v1", "services", namespace, {
    metadata: { name, labels: { ...labels } },
    spec: { clusterIP: "None", ports: [{ name: portName, protocol: "TCP", port }] },
  });
  const endpoints = resourceOf("", "v1", "endpoints");
  const published = addressesOf(await readOrUndefined(store, endpoints, namespace, name));
  const addresses = planAddresses(serving, published, memberCount);
  const metadata = (more: JsonObject): JsonObject => ({
    namespace,
    name,
    uid: newUid(),
    creationTimestamp: timeText(clock.nowMs()),
    labels: { ...labels, ...more },
  });
  await putOwn(store, endpoints, {
    kind: "Endpoints",
    apiVersion: "v1",
    metadata: metadata({ "endpointslice.kubernetes.io/skip-mirror": "true" }),
    ...subsetsOf(addresses, ports),
  });
  await putOwn(store, resourceOf("discovery.k8s.io", "v1", "endpointslices"), {
    kind: "EndpointSlice",
    apiVersion: "discovery.k8s.io/v1",
    metadata: metadata({ "kubernetes.io/service-name": name }),
    ...sliceEndpointsOf(addresses),
    ports,
  });
}

function addressesOf(endpoints: JsonObject | undefined): readonly string[] {
  return listAt(endpoints ?? {}, "subsets")
    .filter(isObject)
    .flatMap((subset) => [...listAt(subset, "addresses"), ...listAt(subset, "notReadyAddresses")])
    .filter(isObject)
    .map((address) => textAt(address, "ip"));
}

function subsetsOf({ ready, notReady }: ServerAddresses, ports: readonly JsonObject[]): JsonObject {
  if (ready.length + notReady.length === 0) return {};
  const subset = {
    ...(ready.length === 0 ? {} : { addresses: ready.map((ip) => ({ ip })) }),
    ...(notReady.length === 0 ? {} : { notReadyAddresses: notReady.map((ip) => ({ ip })) }),
    ports,
  };
  return { subsets: [subset] };
}

/** A slice has one address type. If the servers differ, IPv4 wins. */
function sliceEndpointsOf({ ready, notReady }: ServerAddresses): JsonObject {
  const all = [...ready, ...notReady];
  const isV6 = all.length > 0 && all.every((address) => isIPv6(address));
  return {
    addressType: isV6 ? "IPv6" : "IPv4",
    endpoints: all
      .filter((address) => isIPv6(address) === isV6)
      .map((address) => ({ addresses: [address], conditions: { ready: ready.includes(address) } })),
  };
}
