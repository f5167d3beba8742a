// Which node announces a load balancer address. Every node computes the same ranking by rendezvous hashing, and
// announces the address if all nodes ranked above it are down. The API servers take no part in a failover.
import { hash } from "node:crypto";
import { assignmentOf, isOnHostAddresses, isReady, type Node, type Service } from "@triarch/apimachinery";
import { objectKey } from "@triarch/client";
import { hostCidr, networkCidr } from "@triarch/packet-rules";
import { internalIps, apiServerIps, nodeIps, type ClusterView } from "./cluster-state.ts";
import { isPlainIp } from "./flags.ts";

export const excludeLabel = "node.kubernetes.io/exclude-from-external-load-balancers";
/** Nodes ranked lower do not probe. They move up when a node above them becomes NotReady. */
const candidatesMax = 3;

export interface Candidacy {
  readonly ip: string;
  /** Addresses of the nodes ranked above this one. */
  readonly superiors: readonly string[];
}

/** The addresses that this node may have to announce. Each network segment elects its own announcer. */
export function candidacies(
  view: ClusterView,
  nodeName: string,
  isNeighbour: (ip: string) => boolean,
  serverIps: readonly string[] = [],
): Candidacy[] {
  // Announcing a host's address would take all of that host's traffic.
  const hostIps = [...serverIps, ...apiServerIps(view.slices), ...view.nodes.list().flatMap(nodeIps)];
  const hosts = new Set(hostIps.map((ip) => networkCidr(hostCidr(ip))));
  const isFree = (ip: string): boolean => !hosts.has(networkCidr(hostCidr(ip)));
  const nodes = view.nodes
    .list()
    .filter((node) => node.metadata?.labels?.[excludeLabel] === undefined && internalIps(node).some(isNeighbour));
  const uses = view.services
    .byIndex("type", "LoadBalancer")
    .flatMap((service) => assignedIps(service).map((ip) => ({ ip, service })));
  return [...Map.groupBy(uses, ({ ip }) => ip)]
    .filter(([ip]) => isFree(ip))
    .flatMap(([ip, sharers]) => {
      const eligible = sharers.map(({ service }) => new Set(eligibleNodes(view, service, nodes)));
      // Of Services that share the address, a node should serve as many as possible.
      const unservedBy = (node: Node): number => eligible.filter((set) => !set.has(node)).length;
      const ranked = nodes
        .filter((node) => unservedBy(node) < sharers.length)
        .map((node) => ({
          node,
          unserved: isReady(node) ? unservedBy(node) : sharers.length,
          lot: hash("sha256", `${objectKey(node)} ${ip}`),
        }))
        .sort((left, right) => left.unserved - right.unserved || (left.lot < right.lot ? -1 : 1))
        .slice(0, candidatesMax);
      const own = ranked.findIndex(({ node }) => objectKey(node) === nodeName);
      if (own === -1) return [];
      return [{ ip, superiors: ranked.slice(0, own).flatMap(({ node }) => internalIps(node).find(isNeighbour) ?? []) }];
    });
}

/** Addresses that another implementation assigned are not ours to announce. */
function assignedIps(service: Service): string[] {
  if (assignmentOf(service) === undefined || isOnHostAddresses(service)) return [];
  return (service.status?.loadBalancer?.ingress ?? []).flatMap(({ ip }) => ip ?? []).filter(isPlainIp);
}

function eligibleNodes(view: ClusterView, service: Service, nodes: readonly Node[]): readonly Node[] {
  if (service.spec?.externalTrafficPolicy !== "Local") return nodes;
  const endpoints = view.slices.byIndex("service", objectKey(service)).flatMap((slice) => slice.endpoints ?? []);
  const serving = endpoints.filter(({ conditions }) => conditions?.ready !== false || conditions.serving === true);
  const names = new Set(serving.map(({ nodeName }) => nodeName));
  return nodes.filter((node) => names.has(objectKey(node)));
}
