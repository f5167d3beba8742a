// Keeps Services off the ports that the cluster itself runs on. A Service's rules take or reject all traffic to an
// address and port, on every node, and anyone who can create a Service chooses its external IPs (CVE-2020-8554).
import { containsAddress, formatIp, parseIpRange } from "@triarch/apimachinery";
import type { Protocol, ServicePort } from "./service-ports.ts";

export interface ProtectedHosts {
  /** This host's addresses. Loopback addresses always count. */
  readonly ownIps: readonly string[];
  /** The other addresses on its interfaces, which include the load balancer addresses that it announces. */
  readonly interfaceIps: readonly string[];
  readonly serverIps: readonly string[];
  /** The addresses that nodes report, each with that node's control plane ports. */
  readonly nodes: readonly { readonly ip: string; readonly tcpPorts: readonly number[] }[];
  /** This host's control plane ports. */
  readonly tcpPorts: readonly number[];
  /** The same on every host. */
  readonly udpPorts: readonly number[];
  readonly serviceCidrs: readonly string[];
  /** The addresses on which this node serves the load balancers that use the nodes' own. */
  readonly balancerIps?: readonly string[] | undefined;
  /** The pool that this node is labelled with, and whether ServiceLB's labels are in effect. */
  readonly lbPool?: { readonly name: string | undefined; readonly selectsNodes: boolean } | undefined;
  /** Set on a server if load balancers may use it. Each server has their rules, so that it is ready to take it over. */
  readonly virtualIp?: string | undefined;
  /** The ranges of this host's addresses on which Services may open ports. Default: all. */
  readonly openCidrs?: readonly string[] | undefined;
}

/** A port without the frontends that it may not have; undefined if that includes its cluster IP. */
export interface GuardedPort {
  readonly port: ServicePort | undefined;
  /** One sentence for each frontend that the Service's owner must change. */
  readonly violations: readonly string[];
}

/** Addresses are compared in canonical form. */
export class HostGuard {
  readonly #hosts: ProtectedHosts;
  readonly #own: ReadonlySet<string>;
  readonly #interfaces: ReadonlySet<string>;
  readonly #otherServers: ReadonlySet<string>;
  readonly #portsOfNodes = new Map<string, Set<number>>();

  constructor(hosts: ProtectedHosts) {
    this.#hosts = hosts;
    this.#own = new Set(hosts.ownIps.map(canonical));
    this.#interfaces = new Set(hosts.interfaceIps.map(canonical));
    this.#otherServers = new Set(hosts.serverIps.map(canonical).filter((ip) => !this.#isOwn(ip)));
    // A node chooses what it reports, and must not be able to disable a cluster IP.
    for (const { ip, tcpPorts } of hosts.nodes.filter((node) => !this.#isServiceIp(node.ip))) {
      const ports = this.#portsOfNodes.get(canonical(ip)) ?? new Set();
      for (const port of tcpPorts) ports.add(port);
      this.#portsOfNodes.set(canonical(ip), ports);
    }
  }

  /** Whether this host uses the port on all its addresses, so that it cannot be a node port. */
  isReserved(port: number, protocol: Protocol): boolean {
    if (protocol === "SCTP") return false;
    return (protocol === "TCP" ? this.#hosts.tcpPorts : this.#hosts.udpPorts).includes(port);
  }

  guard(given: ServicePort): GuardedPort {
    const { port, protocol, clusterIp } = given;
    const violations: string[] = [];
    const allows = (frontend: string, isTaken: boolean, why = "is a control plane port of a host"): boolean => {
      if (isTaken) violations.push(`${frontend} ${why}`);
      return !isTaken;
    };
    const allowsAddress = (what: string, ip: string, isLocal: boolean): boolean => {
      const isTaken = this.#isHostPort(canonical(ip), given) || (isLocal && this.isReserved(port, protocol));
      return allows(`${what} ${ip} with port ${port}/${protocol}`, isTaken);
    };
    const allowsExternal = (what: string, ip: string, isLocal: boolean): boolean =>
      allows(`${what} ${ip}`, this.#isServiceIp(ip), "is in the range of cluster IPs") &&
      allowsAddress(what, ip, isLocal) &&
      allows(`${what} ${ip}`, this.#isClosed(canonical(ip), isLocal), "is outside its host's nodeport-addresses") &&
      // Only a server knows its own store ports, so its address is left to its own rules.
      !this.#otherServers.has(canonical(ip));
    const nodePort = (number: number, of: Protocol): number =>
      number !== 0 && allows(`node port ${number}/${of}`, this.isReserved(number, of)) ? number : 0;
    const isOnInterface = (ip: string): boolean => this.#interfaces.has(canonical(ip));
    const allowsBalancer = (ip: string): boolean =>
      ip === this.#hosts.virtualIp
        ? allowsAddress("load balancer IP", ip, true)
        : allowsExternal("load balancer IP", ip, this.#hosts.balancerIps?.includes(ip) === true);

    const keepsClusterIp =
      allows(`cluster IP ${clusterIp}`, this.#otherServers.has(canonical(clusterIp)), "is a server's address") &&
      allowsAddress("cluster IP", clusterIp, isOnInterface(clusterIp));
    const guarded = {
      ...given,
      externalIps: given.externalIps.filter((ip) => allowsExternal("external IP", ip, isOnInterface(ip))),
      loadBalancerIps: given.loadBalancerIps.filter(allowsBalancer),
      nodePort: nodePort(given.nodePort, protocol),
      healthCheckNodePort: nodePort(given.healthCheckNodePort, "TCP"),
    };
    return { port: keepsClusterIp ? guarded : undefined, violations };
  }

  #isHostPort(ip: string, { port, protocol }: ServicePort): boolean {
    if (this.#isOwn(ip) && this.isReserved(port, protocol)) return true;
    const tcpPorts = this.#portsOfNodes.get(ip);
    if (tcpPorts === undefined) return false;
    return protocol === "TCP" ? tcpPorts.has(port) : this.isReserved(port, protocol);
  }

  #isClosed(ip: string, isLocal: boolean): boolean {
    return (isLocal || this.#isOwn(ip)) && this.#hosts.openCidrs?.some((cidr) => containsAddress(cidr, ip)) === false;
  }

  #isOwn(ip: string): boolean {
    return this.#own.has(ip) || ip.startsWith("127.") || ip === "::1";
  }

  #isServiceIp(ip: string): boolean {
    return this.#hosts.serviceCidrs.some((cidr) => containsAddress(cidr, ip));
  }
}

function canonical(ip: string): string {
  const range = parseIpRange(ip);
  return range === undefined ? ip : formatIp(range.family, range.first);
}
