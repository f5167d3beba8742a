// The endpoints behind each service port, and which of them a node sends traffic to.
import type { EndpointSlice } from "@triarch/apimachinery";
import {
  compareText,
  usesClusterEndpoints,
  usesLocalEndpoints,
  type IpFamily,
  type ServicePort,
} from "./service-ports.ts";

export interface Endpoint {
  readonly ip: string;
  readonly port: number;
  /** `ip:port`, with brackets around an IPv6 address. */
  readonly text: string;
  readonly isLocal: boolean;
  readonly ready: boolean;
  readonly serving: boolean;
  readonly terminating: boolean;
  readonly zoneHints: readonly string[];
  readonly nodeHints: readonly string[];
}

/** Endpoints by `namespace/name`, port name and protocol. */
export type EndpointTable = ReadonlyMap<string, readonly Endpoint[]>;

const serviceNameLabel = "kubernetes.io/service-name";
const foreignProxyLabel = "service.kubernetes.io/service-proxy-name";
const headlessLabel = "service.kubernetes.io/headless";

export function endpointTable(slices: readonly EndpointSlice[], family: IpFamily, nodeName: string): EndpointTable {
  const found = new Map<string, Map<string, Endpoint>>();
  for (const slice of slices) {
    const labels = slice.metadata?.labels ?? {};
    const service = labels[serviceNameLabel];
    if (service === undefined || slice.addressType !== family) continue;
    if (labels[foreignProxyLabel] !== undefined || labels[headlessLabel] !== undefined) continue;
    for (const slicePort of slice.ports ?? []) {
      if (slicePort.port === undefined) continue;
      const key = tableKey(
        `${slice.metadata?.namespace ?? ""}/${service}`,
        slicePort.name ?? "",
        slicePort.protocol ?? "TCP",
      );
      const endpoints = found.get(key) ?? new Map<string, Endpoint>();
      found.set(key, endpoints);
      for (const entry of slice.endpoints ?? []) {
        const endpoint = endpointOf(entry, slicePort.port, nodeName);
        if (endpoint === undefined) continue;
        // An endpoint can appear in two slices while it moves between them.
        if (!endpoints.has(endpoint.text) || endpoint.isLocal) endpoints.set(endpoint.text, endpoint);
      }
    }
  }
  const sorted = new Map<string, readonly Endpoint[]>();
  for (const [key, endpoints] of found) {
    sorted.set(
      key,
      [...endpoints.values()].sort((left, right) => compareText(left.text, right.text)),
    );
  }
  return sorted;
}

export function endpointsOf(table: EndpointTable, port: ServicePort): readonly Endpoint[] {
  return table.get(tableKey(port.namespacedName, port.portName, port.protocol)) ?? [];
}

export interface CategorizedEndpoints {
  /** For traffic that may go anywhere. */
  readonly cluster: readonly Endpoint[];
  /** For traffic that must stay on this node. */
  readonly local: readonly Endpoint[];
  /** The union of both: the endpoints that need a chain. */
  readonly reachable: readonly Endpoint[];
  /** Whether any endpoint exists, even one that this node may not use. */
  readonly any: boolean;
}

export function categorizeEndpoints(
  endpoints: readonly Endpoint[],
  port: ServicePort,
  node: { readonly name: string; readonly zone: string | undefined },
): CategorizedEndpoints {
  const any = endpoints.some((endpoint) => endpoint.ready || isServingTerminating(endpoint));
  let cluster: readonly Endpoint[] = [];
  if (usesClusterEndpoints(port)) {
    const fits = topologyFilter(endpoints, node);
    cluster = readyOrServing(
      endpoints.filter((endpoint) => endpoint.ready && fits(endpoint)),
      endpoints,
    );
  }
  let local: readonly Endpoint[] = [];
  if (usesLocalEndpoints(port)) {
    const here = endpoints.filter((endpoint) => endpoint.isLocal);
    local = readyOrServing(
      here.filter((endpoint) => endpoint.ready),
      here,
    );
  }
  const used = new Set([...cluster, ...local]);
  const reachable = endpoints.filter((endpoint) => used.has(endpoint));
  return { cluster, local, reachable, any };
}

/** If no endpoint is ready, terminating endpoints that are still serving get the traffic. */
function readyOrServing(ready: readonly Endpoint[], all: readonly Endpoint[]): readonly Endpoint[] {
  return ready.length > 0 ? ready : all.filter(isServingTerminating);
}

function isServingTerminating(endpoint: Endpoint): boolean {
  return endpoint.serving && endpoint.terminating;
}

/** Hints apply only if every ready endpoint has one and at least one matches this node or its zone. */
function topologyFilter(
  endpoints: readonly Endpoint[],
  node: { readonly name: string; readonly zone: string | undefined },
): (endpoint: Endpoint) => boolean {
  const ready = endpoints.filter((endpoint) => endpoint.ready);
  const forNode = (endpoint: Endpoint): boolean => endpoint.nodeHints.includes(node.name);
  if (ready.every((endpoint) => endpoint.nodeHints.length > 0) && ready.some(forNode)) return forNode;
  const { zone } = node;
  if (zone === undefined) return () => true;
  const forZone = (endpoint: Endpoint): boolean => endpoint.zoneHints.includes(zone);
  if (ready.every((endpoint) => endpoint.zoneHints.length > 0) && ready.some(forZone)) return forZone;
  return () => true;
}

function endpointOf(
  entry: NonNullable<EndpointSlice["endpoints"]>[number],
  port: number,
  nodeName: string,
): Endpoint | undefined {
  const ip = entry.addresses?.[0];
  if (ip === undefined) return undefined;
  const { ready, serving, terminating } = entry.conditions ?? {};
  return {
    ip,
    port,
    text: ip.includes(":") ? `[${ip}]:${port}` : `${ip}:${port}`,
    isLocal: nodeName !== "" && entry.nodeName === nodeName,
    ready: ready ?? true,
    serving: serving ?? true,
    terminating: terminating ?? false,
    zoneHints: (entry.hints?.forZones ?? []).map((hint) => hint.name),
    nodeHints: (entry.hints?.forNodes ?? []).map((hint) => hint.name),
  };
}

function tableKey(namespacedName: string, portName: string, protocol: string): string {
  return `${namespacedName}:${portName}/${protocol}`;
}
