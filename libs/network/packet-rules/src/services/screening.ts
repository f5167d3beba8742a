// Sets aside the Services and EndpointSlices whose rules iptables would reject, or that need too many. The API accepts
// some of these, and a restored store can hold any.
import {
  isIpv4,
  isIpv6,
  isPort,
  parseIpRange,
  sourceRangesOf,
  type EndpointSlice,
  type ObjectReference,
  type Service,
} from "@triarch/apimachinery";
import type { ServiceState } from "./plan-rules.ts";

/** Why an object, or a part of it, has no rules. */
export interface RuleProblem {
  readonly object: ObjectReference;
  readonly reason: "InvalidObject" | "TooManyRules" | "ReservedAddress";
  readonly message: string;
}

/** Per Service. Each count is a product, so a small object can stand for millions of rules. */
const frontendsMax = 10_000;
const endpointPortsMax = 100_000;
const affinitySecondsMax = 86_400;

export function screenObjects(state: ServiceState): ServiceState & { readonly problems: readonly RuleProblem[] } {
  const problems: RuleProblem[] = [];
  const passes = (object: ObjectReference, reason: RuleProblem["reason"], cause: string | undefined): boolean => {
    const remedy = reason === "TooManyRules" ? "split the Service" : "correct that value";
    if (cause !== undefined)
      problems.push({ object, reason, message: `The ${object.kind} has no rules: ${cause}; ${remedy}` });
    return cause === undefined;
  };
  const services = state.services.filter(
    (service) =>
      passes(serviceReference(service), "InvalidObject", serviceFault(service)) &&
      passes(serviceReference(service), "TooManyRules", excessFrontends(service)),
  );
  const endpointPorts = new Map<string, number>();
  const endpointSlices = state.endpointSlices.filter((slice) => {
    const { namespace, name = "", uid, labels } = slice.metadata ?? {};
    const object = reference({ apiVersion: "discovery.k8s.io/v1", kind: "EndpointSlice" }, namespace, name, uid);
    const key = `${namespace}/${labels?.["kubernetes.io/service-name"]}/${slice.addressType}`;
    const total = (endpointPorts.get(key) ?? 0) + (slice.ports?.length ?? 0) * (slice.endpoints?.length ?? 0);
    const excess =
      total > endpointPortsMax ? `its Service's endpoints times ports exceed ${endpointPortsMax}` : undefined;
    if (!passes(object, "InvalidObject", sliceFault(slice)) || !passes(object, "TooManyRules", excess)) return false;
    endpointPorts.set(key, total);
    return true;
  });
  return { services, endpointSlices, problems };
}

export function serviceReference({ metadata }: Service): ObjectReference {
  return reference({ apiVersion: "v1", kind: "Service" }, metadata?.namespace, metadata?.name, metadata?.uid);
}

function reference(type: ObjectReference, namespace = "", name = "", uid = ""): ObjectReference {
  return { ...type, namespace, name, uid };
}

function serviceFault(service: Service): string | undefined {
  const { metadata, spec = {}, status } = service;
  const { ports = [], clusterIP = "", clusterIPs = [clusterIP], healthCheckNodePort = 0 } = spec;
  const clusterIps = clusterIPs.filter((ip) => ip !== "" && ip !== "None");
  // Headless and ExternalName Services have no rules.
  if (clusterIps.length === 0) return undefined;
  const ingressIps = (status?.loadBalancer?.ingress ?? []).flatMap(({ ip }) => ip ?? []);
  const names = [metadata?.namespace ?? "", metadata?.name ?? "", ...ports.map(({ name = "" }) => name)];
  const nodePorts = [healthCheckNodePort, ...ports.map(({ nodePort = 0 }) => nodePort)].filter((port) => port !== 0);
  const protocols = ports.map(({ protocol = "TCP" }) => protocol);
  const timeout = spec.sessionAffinityConfig?.clientIP?.timeoutSeconds ?? 1;
  return (
    invalid("name", names, (name) => /^[\w.-]{0,63}$/.test(name)) ??
    invalid("address", [...clusterIps, ...(spec.externalIPs ?? []), ...ingressIps], (ip) => isIpv4(ip) || isIpv6(ip)) ??
    invalid("port", [...ports.map(({ port }) => port), ...nodePorts], isPort) ??
    invalid("protocol", protocols, (protocol) => ["TCP", "UDP", "SCTP"].includes(protocol)) ??
    invalid("source range", sourceRangesOf(service), (range) => parseIpRange(range) !== undefined) ??
    invalid("affinity timeout", [timeout], (seconds) => seconds >= 0 && seconds <= affinitySecondsMax)
  );
}

function frontendCount(service: Service): number {
  const { spec = {}, status } = service;
  const lists = [spec.externalIPs, status?.loadBalancer?.ingress, sourceRangesOf(service)];
  return lists.reduce((sum, list) => sum + (list?.length ?? 0), 1) * (spec.ports?.length ?? 0);
}

function excessFrontends(service: Service): string | undefined {
  if (frontendCount(service) <= frontendsMax) return undefined;
  return `its ports times its addresses and source ranges exceed ${frontendsMax}`;
}

/** For one Service, its ports times its endpoints and addresses, as far as its own limits admit them. */
export function serviceSize({ services, endpointSlices }: ServiceState): number {
  if (services.some(({ spec }) => spec?.clusterIP === "None")) return 0;
  const frontends = services.reduce((sum, service) => sum + frontendCount(service), 0);
  const endpointPorts = endpointSlices.reduce(
    (sum, { ports, endpoints }) => sum + (ports?.length ?? 0) * (endpoints?.length ?? 0),
    0,
  );
  return Math.min(frontends, frontendsMax) + Math.min(endpointPorts, endpointPortsMax);
}

function sliceFault({ addressType, ports, endpoints }: EndpointSlice): string | undefined {
  if (addressType !== "IPv4" && addressType !== "IPv6") return undefined;
  const numbers = (ports ?? []).flatMap(({ port }) => port ?? []);
  const addresses = (endpoints ?? []).flatMap((endpoint) => endpoint.addresses?.[0] ?? []);
  return invalid("port", numbers, isPort) ?? invalid("address", addresses, addressType === "IPv4" ? isIpv4 : isIpv6);
}

function invalid<T>(what: string, values: readonly T[], isValid: (value: T) => boolean): string | undefined {
  const offset = values.findIndex((value) => !isValid(value));
  return offset === -1 ? undefined : `${JSON.stringify(String(values[offset]).slice(0, 100))} is not a valid ${what}`;
}
