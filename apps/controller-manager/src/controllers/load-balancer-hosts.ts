// The hosts' addresses and ports, for a pool that has `nodes` or `virtual-ip`.
import {
  canonicalAddress,
  enableLbLabel,
  isBalancerNode,
  isBehindRouter,
  isReady,
  lbPoolLabel,
  portKey,
  selectsBalancerNodes,
  wantedLbPool,
  type EndpointSlice,
  type LoadBalancerPool,
  type Node,
  type Pod,
  type Service,
} from "@triarch/apimachinery";
import { namespaceIndex, objectKey, resourceRefs } from "@triarch/client";
import type { HostAddresses } from "@triarch/reconcile";
import type { ControllerContext } from "../controller.ts";

const excludeLabel = "node.kubernetes.io/exclude-from-external-load-balancers";
const serviceLabel = "kubernetes.io/service-name";
/** Further nodes serve the ports too, but are not shown in the status. */
const listedAddressesMax = 32;
const sshPort = "22/TCP";

/** @param changed gets the key of a Service whose addresses may have changed, or nothing for all */
export function hostAddressReader(
  { informers, options }: ControllerContext,
  { hasNodes, hasVirtualIp }: Omit<LoadBalancerPool, "spans">,
  changed: (key?: string) => void,
): (service: Service) => HostAddresses {
  const { virtualIp, controlPlanePorts = [], reservedNodePorts = [sshPort] } = options.network ?? {};
  const nodes = informers.get<Node>(resourceRefs.nodes);
  const slices = informers.get<EndpointSlice>(resourceRefs.endpointSlices);
  const services = informers.get<Service>(resourceRefs.services);
  const pods = informers.get<Pod>(resourceRefs.pods);
  const reservedPorts = new Map([
    ...(hasNodes ? reservedNodePorts : []).map((port) => [port, "the machines (see --reserved-node-ports)"] as const),
    ...controlPlanePorts.map((port) => [port, "the control plane"] as const),
  ]);
  const facts = (node: Node): string => {
    const { labels = {} } = node.metadata ?? {};
    return JSON.stringify([publishedIps(node), isReady(node), labels[enableLbLabel], labels[lbPoolLabel]]);
  };
  nodes.onChange((event) => {
    if (event.type !== "updated" || facts(event.object) !== facts(event.previous)) changed();
  });
  slices.onChange(({ object: { metadata } }) => {
    const key = `${metadata?.namespace}/${metadata?.labels?.[serviceLabel]}`;
    if (services.lister.get(key)?.spec?.externalTrafficPolicy === "Local") changed(key);
  });

  /** If no node can serve it, all are listed, so that the Service keeps its ports. */
  function nodeIpsOf({ metadata, spec }: Service, isSelected: (node: Node) => boolean): string[] {
    const withEndpoints = slices.lister
      .byIndex(namespaceIndex, metadata?.namespace ?? "")
      .filter((slice) => slice.metadata?.labels?.[serviceLabel] === metadata?.name)
      .flatMap((slice) => slice.endpoints ?? [])
      .flatMap(({ nodeName, conditions }) => (conditions?.ready === false ? [] : [nodeName]));
    const all = nodes.lister.list().filter((node) => isSelected(node) && publishedIps(node).length > 0);
    const serving = all.filter(
      (node) => isReady(node) && (spec?.externalTrafficPolicy !== "Local" || withEndpoints.includes(objectKey(node))),
    );
    const listed = (serving.length > 0 ? serving : all).flatMap(publishedIps).sort().slice(0, listedAddressesMax);
    const requested = all.flatMap(publishedIps).filter((ip) => ip === spec?.loadBalancerIP);
    return [...requested, ...listed];
  }

  return (service) => {
    const selectsNodes = hasNodes && selectsBalancerNodes(nodes.lister.list());
    const lbPool = wantedLbPool(service, selectsNodes);
    const isSelected = (node: Node): boolean => isBalancerNode(node, lbPool, selectsNodes);
    const sharesNode = ({ spec }: Pod): boolean => {
      const node = nodes.lister.get(spec?.nodeName ?? "");
      return node === undefined || (hasVirtualIp && lbPool === "") || isSelected(node);
    };
    return {
      virtualIp: hasVirtualIp ? virtualIp : undefined,
      nodeIps: hasNodes ? nodeIpsOf(service, isSelected) : [],
      lbPool: selectsNodes ? lbPool : undefined,
      reservedPorts,
      usedPorts: () =>
        new Map([
          ...services.lister
            .list()
            .filter((other) => other !== service)
            .flatMap(nodePortsOf),
          ...pods.lister.list().filter(sharesNode).flatMap(hostPortsOf),
        ]),
    };
  };
}

/** As in k3s: the external addresses, or else the internal ones. */
function publishedIps({ metadata, status }: Node): string[] {
  if (metadata?.labels?.[excludeLabel] !== undefined) return [];
  const ofType = (wanted: string): string[] =>
    (status?.addresses ?? [])
      .filter(({ type }) => type === wanted)
      .flatMap(({ address }) => canonicalAddress(address) ?? [])
      // No client outside the cluster can reach that address.
      .filter((address) => !isBehindRouter({ address }));
  const external = ofType("ExternalIP");
  // A node reports its own addresses, and must not crowd out the others.
  return (external.length > 0 ? external : ofType("InternalIP")).slice(0, 2);
}

function nodePortsOf(service: Service): [string, string][] {
  return (service.spec?.ports ?? []).map(({ nodePort = 0, protocol = "TCP" }) => [
    portKey({ port: nodePort, protocol }),
    `a node port of ${objectKey(service)}`,
  ]);
}

function hostPortsOf(pod: Pod): [string, string][] {
  if (pod.status?.phase === "Succeeded" || pod.status?.phase === "Failed") return [];
  return (pod.spec?.containers ?? [])
    .flatMap(({ ports = [] }) => ports)
    .map(({ hostPort = 0, protocol = "TCP" }) => [
      portKey({ port: hostPort, protocol }),
      `a hostPort of ${objectKey(pod)}`,
    ]);
}
