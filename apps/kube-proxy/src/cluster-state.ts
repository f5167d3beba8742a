// The Services, their ranges, EndpointSlices and Nodes that every part of kube-proxy reads.
import {
  hostAddresses,
  isPort,
  isReady,
  type EndpointSlice,
  type Node,
  type Service,
  type ServiceCIDR,
} from "@triarch/apimachinery";
import {
  type Component,
  createInformer,
  type Informer,
  type KubeClient,
  type Lister,
  resourceRefs,
} from "@triarch/client";
import { systemPlatform } from "@triarch/platform";
import { containsAddress, networkCidr } from "@triarch/packet-rules";
import { isPlainIp } from "./flags.ts";
import type { Problem } from "./problem-reporter.ts";

export interface ClusterInformers {
  readonly services: Informer<Service>;
  readonly slices: Informer<EndpointSlice>;
  readonly nodes: Informer<Node>;
  readonly ranges: Informer<ServiceCIDR>;
}

export interface ClusterView {
  readonly services: Lister<Service>;
  readonly slices: Lister<EndpointSlice>;
  readonly nodes: Lister<Node>;
}

/** Its endpoints are the servers. */
export const apiService = "default/kubernetes";

export const serviceIndexes = {
  ip: (service: Service) => service.spec?.clusterIPs ?? [],
  type: (service: Service) => [service.spec?.type ?? "ClusterIP"],
};

export const sliceIndexes = {
  service: (slice: EndpointSlice) => [serviceKeyOf(slice)],
  ip: (slice: EndpointSlice) => (slice.endpoints ?? []).flatMap((endpoint) => endpoint.addresses ?? []),
  node: (slice: EndpointSlice) => [...new Set((slice.endpoints ?? []).flatMap(({ nodeName }) => nodeName ?? []))],
};

/** The informers, not yet started. */
export function clusterInformers(client: KubeClient, { clock, rng, logger }: Component): ClusterInformers {
  const common = { client, clock, rng, logger };
  return {
    services: createInformer<Service>(
      { ...common, ref: resourceRefs.services, indexers: serviceIndexes },
      { platform: systemPlatform },
    ),
    slices: createInformer<EndpointSlice>(
      { ...common, ref: resourceRefs.endpointSlices, indexers: sliceIndexes },
      { platform: systemPlatform },
    ),
    nodes: createInformer<Node>({ ...common, ref: resourceRefs.nodes }, { platform: systemPlatform }),
    ranges: createInformer<ServiceCIDR>({ ...common, ref: resourceRefs.serviceCidrs }, { platform: systemPlatform }),
  };
}

/** `namespace/name` of the Service that a slice belongs to. */
export function serviceKeyOf({ metadata }: EndpointSlice): string {
  return `${metadata?.namespace ?? ""}/${metadata?.labels?.["kubernetes.io/service-name"] ?? ""}`;
}

/** The API does not validate node addresses, so anything that is not an IP address is skipped. */
export function internalIps(node: Node | undefined): string[] {
  return hostAddresses(node).filter(isPlainIp);
}

/** Internal and external addresses. */
export function nodeIps(node: Node | undefined): string[] {
  return (node?.status?.addresses ?? []).map(({ address }) => address).filter(isPlainIp);
}

export function apiServerIps(slices: Lister<EndpointSlice>): string[] {
  return slices.byIndex("service", apiService).flatMap(sliceIndexes.ip).filter(isPlainIp);
}

export function apiPorts(slices: Lister<EndpointSlice>): number[] {
  const ports = slices.byIndex("service", apiService).flatMap((slice) => slice.ports ?? []);
  return ports.flatMap(({ port }) => port ?? []).filter(isPort);
}

/** In canonical form, without malformed ones. */
export function podCidrsOf(node: Node | undefined): readonly string[] {
  return declaredPodCidrs(node).flatMap((cidr) => networkCidr(cidr) ?? []);
}

/** Only those within the cluster's: a Node must not be able to attract the host's traffic to anything but pods. */
export function podRangesOf(node: Node | undefined, clusterCidrs: readonly string[]): readonly string[] {
  return podCidrsOf(node).filter((cidr) => clusterCidrs.some((range) => isSubnet(cidr, range)));
}

function isSubnet(cidr: string, range: string): boolean {
  const [address = "", length] = cidr.split("/");
  return containsAddress(range, address) && Number(length) >= Number(range.split("/")[1]);
}

/** What `internalIps` and `podRangesOf` leave out. */
export function nodeProblems(node: Node | undefined, clusterCidrs: readonly string[]): Problem[] {
  const { name = "", uid = "" } = node?.metadata ?? {};
  const invalid = [
    ...hostAddresses(node).filter((ip) => !isPlainIp(ip)),
    ...declaredPodCidrs(node).filter((cidr) => networkCidr(cidr) === undefined),
  ];
  const outside = podCidrsOf(node).filter((cidr) => !podRangesOf(node, clusterCidrs).includes(cidr));
  const messages = [
    ...invalid.map(
      (text) => `Rules and routes ignore the node's invalid address ${JSON.stringify(text.slice(0, 100))}`,
    ),
    ...outside.map(
      (cidr) =>
        `No host routes to the node's pod range ${cidr}, which is outside cluster-cidr; delete the Node, and join it again`,
    ),
  ];
  return messages.map((message) => ({
    object: { apiVersion: "v1", kind: "Node", name, uid },
    reason: "InvalidObject",
    message,
  }));
}

function declaredPodCidrs(node: Node | undefined): readonly string[] {
  return node?.spec?.podCIDRs ?? (node?.spec?.podCIDR === undefined ? [] : [node.spec.podCIDR]);
}

/** Calls the handler for changes of nodes other than heartbeats. */
export function onNodeChange(nodes: Informer<Node>, handler: (node: Node) => void): void {
  const facts = (node: Node): string =>
    JSON.stringify([
      node.metadata?.labels,
      declaredPodCidrs(node),
      node.status?.addresses,
      hostAddresses(node),
      node.status?.daemonEndpoints,
      isReady(node),
    ]);
  nodes.onChange((event) => {
    if (event.type !== "updated" || facts(event.object) !== facts(event.previous)) handler(event.object);
  });
}
