// Services and endpoints to iptables rules: what kube-proxy's iptables mode programs, chain for chain.
import { planBaseRules } from "./base-rules.ts";
import { chainNames, type Sha256Of } from "./chain-names.ts";
import type { EndpointSlice, Service } from "@triarch/apimachinery";
import { categorizeEndpoints, endpointsOf, endpointTable } from "./endpoints.ts";
import type { HostGuard } from "./host-guard.ts";
import { PortRules } from "./port-rules.ts";
import { screenObjects, serviceReference, type RuleProblem } from "./screening.ts";
import { servicePorts, type IpFamily, type ServicePort } from "./service-ports.ts";
import { udpFrontendsOf, type UdpFrontend } from "./udp-flows.ts";

/** How traffic from this node's pods is recognized. */
export type LocalDetector =
  | { readonly kind: "cidr"; readonly cidr: string }
  | { readonly kind: "interfacePrefix"; readonly prefix: string }
  | { readonly kind: "none" };

export interface RulesConfig {
  readonly family: IpFamily;
  readonly nodeName: string;
  readonly zone: string | undefined;
  /** Addresses of this node, for source ranges that hold them. */
  readonly nodeIps: readonly string[];
  readonly detector: LocalDetector;
  readonly masqueradeAll: boolean;
  /** The packet mark bit that requests masquerading; 14 by default. */
  readonly masqueradeBit: number;
  /** Whether node ports are also served on 127.0.0.1. */
  readonly localhostNodePorts: boolean;
  /** The addresses on which node ports are served. Empty means all local addresses. */
  readonly nodePortAddresses: readonly string[];
  /** Limits node ports to the local addresses in these ranges, so to none if it is empty. */
  readonly nodePortCidrs?: readonly string[] | undefined;
  /** False if the caller's own rules decide which masqueraded connections are forwarded. Default: all are. */
  readonly forwardsMasqueraded?: boolean;
  /** The kernel has the accounting match (nfnetlink_acct) that upstream counts dropped packets with. */
  readonly accounting: boolean;
  /** Whether per-endpoint rules have comments. Default: up to 1,000 endpoints. */
  readonly endpointComments?: boolean;
}

export interface TablePlan {
  /** Every chain that the plan owns, sorted. */
  readonly chains: readonly string[];
  readonly rules: readonly string[];
}

export interface RulesPlan {
  readonly nat: TablePlan;
  readonly filter: TablePlan;
  /** Local ready endpoints per `namespace/name`, by health check port. */
  readonly healthChecks: ReadonlyMap<number, { readonly service: string; readonly localEndpoints: number }>;
}

export interface ServiceRulesPlan extends RulesPlan {
  readonly udpFrontends: readonly UdpFrontend[];
  /** What was left out. */
  readonly problems: readonly RuleProblem[];
}

export interface ServiceState {
  readonly services: readonly Service[];
  readonly endpointSlices: readonly EndpointSlice[];
}

/** Past this many endpoints rules to endpoints carry no comments, to keep the tables small. */
const commentedEndpointsMax = 1_000;
const reportedViolationsMax = 5;

/** The complete rule set. The same input gives the same text. Cost: linear in ports and endpoints. */
export function planRules(state: ServiceState, config: RulesConfig, sha256: Sha256Of): RulesPlan {
  const services = planServiceRules(state, config, sha256);
  const base = planBaseRules(config);
  const merge = (table: "nat" | "filter"): TablePlan => ({
    chains: [...new Set([...services[table].chains, ...base[table].chains])].sort(),
    rules: [...services[table].rules, ...base[table].rules],
  });
  return { nat: merge("nat"), filter: merge("filter"), healthChecks: services.healthChecks };
}

/** The rules of the given Services alone, which must precede those of `planBaseRules`. */
export function planServiceRules(
  given: ServiceState,
  config: RulesConfig,
  sha256: Sha256Of,
  guard?: HostGuard,
): ServiceRulesPlan {
  const state = screenObjects(given);
  const table = endpointTable(state.endpointSlices, config.family, config.nodeName);
  const { ports, problems } = guardedPorts(state.services, config.family, guard);
  const total = ports.reduce((sum, port) => sum + endpointsOf(table, port).length, 0);
  const plan = new PortRules(config, config.endpointComments ?? total <= commentedEndpointsMax);
  const udpFrontends: UdpFrontend[] = [];
  for (const port of ports) {
    const endpoints = endpointsOf(table, port);
    const categorized = categorizeEndpoints(endpoints, port, { name: config.nodeName, zone: config.zone });
    plan.addPort(port, endpoints, categorized, chainNames(port, sha256));
    for (const frontend of udpFrontendsOf(port, endpoints)) udpFrontends.push(frontend);
  }
  return { ...plan.finish(), udpFrontends, problems: [...state.problems, ...problems] };
}

function guardedPorts(
  services: readonly Service[],
  family: IpFamily,
  guard: HostGuard | undefined,
): { readonly ports: readonly ServicePort[]; readonly problems: readonly RuleProblem[] } {
  const all = servicePorts(services, family);
  if (guard === undefined) return { ports: all, problems: [] };
  const guarded = all.map((port) => ({ service: port.namespacedName, ...guard.guard(port) }));
  const byService = Map.groupBy(guarded, ({ service }) => service);
  const problems = services.flatMap((service): RuleProblem[] => {
    const object = serviceReference(service);
    const own = byService.get(`${object.namespace}/${object.name}`) ?? [];
    const violations = [...new Set(own.flatMap((port) => port.violations))];
    const message = `Part of the Service has no rules: ${violations.slice(0, reportedViolationsMax).join("; ")}`;
    return violations.length === 0 ? [] : [{ object, reason: "ReservedAddress", message }];
  });
  return { ports: guarded.flatMap(({ port }) => port ?? []), problems };
}
