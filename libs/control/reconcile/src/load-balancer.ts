// The addresses and ports of a LoadBalancer Service: from the ranges of the pool, or else those of the hosts.
import {
  canonicalAddress,
  enableLbLabel,
  grantedLbPool,
  grantedPorts,
  ipFamily,
  isOnHostAddresses,
  lbPoolCondition,
  lbPoolLabel,
  loadBalancerCondition,
  onHostsReason,
  portKey,
  type AddressSpan,
  type Condition,
  type Service,
  type ServiceStatus,
} from "@triarch/apimachinery";
import { heldBackRemedy, isDisplacedBy, isHeldBack, nameOf, pendingReasons } from "./address-sharing.ts";
import { stableJson } from "./objects.ts";
import { addressIn, annotatedIps, choosePoolAddresses, ingressIps, type PoolInput } from "./pool-addresses.ts";

/** The message of a True condition lists the addresses after this. */
const assignedPrefix = "assigned ";

/** A Service on the hosts' addresses has all of them, or all of its pool's, so each port there belongs to one Service. */
export interface HostAddresses {
  readonly virtualIp: string | undefined;
  /** To be shown in the status. Each node serves the ports on its own addresses, whatever that says. */
  readonly nodeIps: readonly string[];
  /** Set while ServiceLB's labels select the nodes: the Service's pool, which is empty if it has none. */
  readonly lbPool?: string | undefined;
  /** By `portKey`, what the hosts themselves use the port for. */
  readonly reservedPorts: ReadonlyMap<string, string>;
  /** The node ports and hostPorts in the same form. They keep a Service from a port, but do not take one that it has. */
  readonly usedPorts: () => ReadonlyMap<string, string>;
}

export interface LoadBalancerInput extends PoolInput {
  /** Absent if the pool has none. */
  readonly hosts?: HostAddresses | undefined;
  readonly now: string;
}

export interface LoadBalancerPlan {
  /** Undefined if the status is up to date. */
  readonly status: ServiceStatus | undefined;
  readonly ips: readonly string[];
  /** Why the Service has no address. */
  readonly problem?: string | undefined;
  /** What it has requested and does not get, although it has an address. */
  readonly warning?: string | undefined;
}

interface Placement {
  readonly ips: readonly string[];
  readonly problem?: string | undefined;
  readonly isOnHosts?: boolean;
  /** The ports that it does not get, each with its user. */
  readonly closed?: ReadonlyMap<string, string>;
}

/** Leaves alone a Service that has a `loadBalancerClass`, or whose status another implementation has filled. */
export function planLoadBalancer(service: Service, input: LoadBalancerInput): LoadBalancerPlan {
  const { conditions = [], loadBalancer = {} } = service.status ?? {};
  const previous = conditions.find(({ type }) => type === loadBalancerCondition);
  const previousPool = conditions.find(({ type }) => type === lbPoolCondition);
  const others = conditions.filter((condition) => condition !== previous && condition !== previousPool);
  const isForeign = (loadBalancer.ingress ?? []).some(({ ip = "" }) => !isOwnAddress(ip, previous, input.pool));
  const isOurs = service.spec?.type === "LoadBalancer" && service.spec.loadBalancerClass === undefined;
  if (!isOurs || isForeign || (input.pool.length === 0 && input.hosts === undefined)) {
    return { ips: [], status: previous && { conditions: others, loadBalancer: isForeign ? loadBalancer : {} } };
  }
  const placement = place(service, input);
  const { ips, isOnHosts = false, closed } = placement;
  const problem =
    placement.problem !== undefined && isHeldBack(service)
      ? `${placement.problem}. ${heldBackRemedy}`
      : placement.problem;
  const state = problem === undefined ? "True" : "False";
  const assignedReason = isOnHosts ? onHostsReason : "Assigned";
  const condition = {
    type: loadBalancerCondition,
    status: state,
    reason: problem === undefined ? assignedReason : pendingReasons[isHeldBack(service) ? "heldBack" : "unavailable"],
    message: problem ?? `${assignedPrefix}${ips.join(", ")}`,
    lastTransitionTime: previous?.status === state ? previous.lastTransitionTime : input.now,
  };
  const ports = (service.spec.ports ?? []).map(({ port, protocol = "TCP" }) => ({
    port,
    protocol,
    ...(closed?.has(portKey({ port, protocol })) === true && { error: "triarch.dev/PortInUse" }),
  }));
  const ingress = ips.map((ip, index) => ({
    ip,
    ipMode: isOnHosts && ip !== input.hosts?.virtualIp ? "Proxy" : "VIP",
    ...(index === 0 && ports.length > 0 && { ports }),
  }));
  const lbPool = isOnHosts ? (input.hosts?.lbPool ?? "") : "";
  const poolCondition = {
    type: lbPoolCondition,
    status: "True",
    reason: "Assigned",
    message: lbPool,
    lastTransitionTime: previousPool?.lastTransitionTime ?? input.now,
  };
  const unchanged =
    lbPool === grantedLbPool(service) &&
    stableJson([previous ?? null, loadBalancer.ingress ?? []]) === stableJson([condition, ingress]);
  const own = lbPool === "" ? [condition] : [condition, poolCondition];
  return {
    ips,
    problem,
    warning: problem === undefined ? warningOf(service, placement, input.hosts) : undefined,
    status: unchanged ? undefined : { conditions: [...others, ...own], loadBalancer: { ingress } },
  };
}

/** Another implementation replaces our address and leaves our condition. One that we assigned may have left the pool. */
function isOwnAddress(ip: string, condition: Condition | undefined, pool: readonly AddressSpan[]): boolean {
  if (condition?.status !== "True") return false;
  const assigned = (condition.message ?? "").slice(assignedPrefix.length).split(", ");
  return addressIn(pool, ip) !== undefined || assigned.includes(ip);
}

/** A Service stays where it is. A new one takes the hosts' addresses only if the ranges have none for it. */
function place(service: Service, input: LoadBalancerInput): Placement {
  const { hosts, pool, others = [] } = input;
  const inRanges = (): Placement => {
    const { ips, problem } = choosePoolAddresses(service, input);
    const neighbours = others.filter((other) => ingressIps(other).some((ip) => ips.includes(ip)));
    const own = ips.some((ip) => ingressIps(service).includes(ip)) ? grantedPorts(service) : new Set<string>();
    return { ips, problem, closed: portsInUse(service, own, () => usersOf(neighbours)) };
  };
  if (hosts === undefined) return inRanges();
  const onHosts = (): Placement => placeOnHosts(service, hosts, others.filter(isOnHostAddresses));
  if (pool.length === 0) return onHosts();
  const [tryFirst, trySecond] = isOnHostAddresses(service) ? [onHosts, inRanges] : [inRanges, onHosts];
  const first = tryFirst();
  if (first.problem === undefined) return first;
  const second = trySecond();
  return second.problem === undefined ? second : { ips: [], problem: `${first.problem}; ${second.problem}` };
}

function placeOnHosts(service: Service, hosts: HostAddresses, onHosts: readonly Service[]): Placement {
  const { loadBalancerIP = "", ipFamilies = ["IPv4"] } = service.spec ?? {};
  const { lbPool = "" } = hosts;
  const neighbours = onHosts.filter((other) => lbPool === "" || ["", lbPool].includes(grantedLbPool(other)));
  // The virtual IP moves between servers, whichever pool they are in.
  const virtualIp = lbPool === "" ? hosts.virtualIp : undefined;
  const ips = [...new Set([virtualIp ?? "", ...hosts.nodeIps])].filter((ip) => ipFamilies.includes(ipFamily(ip) ?? ""));
  if (ips.length === 0 && hosts.lbPool !== undefined) {
    const labels = `${enableLbLabel}=true${lbPool === "" ? "" : ` and ${lbPoolLabel}=${lbPool}`}`;
    return { ips, problem: `no node with ${labels} has an ${ipFamilies.join(" or ")} address: label one` };
  }
  if (ips.length === 0)
    return {
      ips,
      problem: `no host has an ${ipFamilies.join(" or ")} address for load balancers: add a node, set the virtual IP, or change --load-balancer-pool`,
    };
  const keepsPool = ["", lbPool].includes(grantedLbPool(service));
  const isHere =
    isOnHostAddresses(service) && keepsPool && !neighbours.some((holder) => isDisplacedBy(service, holder));
  if (loadBalancerIP !== "" && !ips.includes(canonicalAddress(loadBalancerIP) ?? ""))
    return {
      ips: [],
      problem: "spec.loadBalancerIP is not a host's address in --load-balancer-pool: change or remove it",
    };
  const own = new Set(
    isHere
      ? grantedPorts(service)
          .values()
          .filter((port) => !hosts.reservedPorts.has(port))
      : [],
  );
  const closed = portsInUse(
    service,
    own,
    () => new Map([...hosts.usedPorts(), ...usersOf(neighbours), ...hosts.reservedPorts]),
  );
  if (isHere || closed.size === 0) return { ips, closed, isOnHosts: true };
  return {
    ips: [],
    problem: `on the hosts' addresses, ${conflictOf(closed)}: use another port, or extend --load-balancer-pool`,
  };
}

/** The users of those ports of the spec that the Service does not have yet. */
function portsInUse(
  service: Service,
  own: ReadonlySet<string>,
  readUsers: () => ReadonlyMap<string, string>,
): Map<string, string> {
  const wanted = new Set((service.spec?.ports ?? []).map(portKey).filter((port) => !own.has(port)));
  return new Map(
    wanted.size === 0
      ? []
      : readUsers()
          .entries()
          .filter(([port]) => wanted.has(port)),
  );
}

function usersOf(services: readonly Service[]): Map<string, string> {
  return new Map(services.flatMap((service) => [...grantedPorts(service)].map((port) => [port, nameOf(service)])));
}

function conflictOf([first]: ReadonlyMap<string, string>): string {
  return `port ${first?.[0]} is used by ${first?.[1]}`;
}

function warningOf(service: Service, { ips, closed }: Placement, hosts: HostAddresses | undefined): string | undefined {
  if (closed !== undefined && closed.size > 0)
    return `The Service keeps its address, but ${conflictOf(closed)}: use another port`;
  if (annotatedIps(service).some((ip) => !ips.includes(canonicalAddress(ip) ?? "")))
    return "The Service does not have the address of its annotation loadBalancerIPs: add that to --load-balancer-pool, and set spec.loadBalancerIP";
  if (service.spec?.externalTrafficPolicy === "Local" && ips.includes(hosts?.virtualIp ?? ""))
    return "With externalTrafficPolicy Local, the virtual IP works only if each server that runs pods has one of this Service";
  return undefined;
}
