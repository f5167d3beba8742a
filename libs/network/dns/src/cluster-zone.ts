// The records of the Kubernetes DNS specification (schema 1.1.0), computed per query from Services and EndpointSlices.
import type { SoaAnswer, SrvAnswer, StringAnswer, TxtAnswer } from "dns-packet";
import { formatIp, isIpv4, isIpv6, type EndpointSlice, type Service } from "@triarch/apimachinery";

/** Indexed lookups into the cluster's objects. Keys are `namespace/name` of a Service. */
export interface ZoneSource {
  service(key: string): Service | undefined;
  slicesOf(key: string): readonly EndpointSlice[];
  hasServicesIn(namespace: string): boolean;
  /** Keys of the Services that have this cluster IP or endpoint address. */
  servicesAt(ip: string): readonly string[];
}

export interface Zone {
  readonly domain: string;
  /** The server's own addresses, published as `kube-dns.kube-system` unless such a Service exists. */
  readonly serverIps: readonly string[];
  readonly source: ZoneSource;
}

export type ZoneRecord = StringAnswer | SrvAnswer | TxtAnswer | SoaAnswer;

/** One address of a Service: a cluster IP or a ready endpoint. */
interface Host {
  readonly name: string;
  readonly ip: string;
  readonly ports: readonly { readonly name?: string; readonly protocol?: string; readonly port?: number }[];
}

const ttl = 5;

/** Whether a lower-case name is in the domain. */
export function isInDomain(name: string, domain: string): boolean {
  return name === domain || name.endsWith(`.${domain}`);
}

/** The zone's SOA record, which also sets how long negative responses are cached. */
export function soaRecord(domain: string): SoaAnswer {
  const timers = { serial: 1, refresh: 7200, retry: 1800, expire: 86_400, minimum: ttl };
  return {
    type: "SOA",
    name: domain,
    ttl,
    data: { mname: `ns.dns.${domain}`, rname: `hostmaster.${domain}`, ...timers },
  };
}

/**
 * The records at a lower-case name in the domain; undefined if the name does not exist.
 * @param srvMax bounds the SRV records, of which a Service has one for each endpoint and port
 */
export function recordsAt(zone: Zone, name: string, srvMax: number): readonly ZoneRecord[] | undefined {
  if (name === zone.domain) return [soaRecord(name), { type: "NS", name, ttl, data: `ns.dns.${name}` }];
  const relative = name.slice(0, -zone.domain.length - 1);
  if (relative === "dns-version") return [{ type: "TXT", name, ttl, data: "1.1.0" }];
  const [kind, namespace, label, ...prefix] = relative.split(".").reverse();
  const service = kind === "svc" && label !== undefined ? zone.source.service(`${namespace}/${label}`) : undefined;
  if (service !== undefined) return serviceRecords(zone, service, name, prefix, srvMax);
  if (["ns.dns", "kube-dns.kube-system.svc"].includes(relative)) return zone.serverIps.map((ip) => address(name, ip));
  if (kind === "pod" && prefix.length === 0) return label === undefined ? [] : podRecords(name, label);
  if (kind !== "svc" || label !== undefined) return undefined;
  return namespace === undefined || zone.source.hasServicesIn(namespace) ? [] : undefined;
}

/** `10-244-0-5.NAMESPACE.pod` resolves to the address in its label. */
function podRecords(name: string, label: string): readonly ZoneRecord[] | undefined {
  const [ipv4, ipv6] = [label.replaceAll("-", "."), label.replaceAll("-", ":")];
  if (isIpv4(ipv4)) return [address(name, ipv4)];
  return isIpv6(ipv6) ? [address(name, ipv6)] : undefined;
}

/** `prefix` holds the labels in front of the Service's name, from right to left. */
function serviceRecords(
  zone: Zone,
  service: Service,
  name: string,
  prefix: string[],
  srvMax: number,
): ZoneRecord[] | undefined {
  if (service.spec?.type === "ExternalName") {
    const data = (service.spec.externalName ?? "").replace(/\.$/, "");
    return prefix.length === 0 ? [{ type: "CNAME", name, ttl, data }] : undefined;
  }
  if (prefix.length > 2) return undefined;
  const virtual = clusterIpHosts(zone, service);
  let hosts = virtual.length > 0 ? virtual : undefined;
  if (prefix.length === 1) hosts = endpointHosts(zone, service, prefix[0]);
  hosts ??= endpointHosts(zone, service);
  const records =
    prefix.length === 2
      ? srvRecords(name, hosts, Math.max(1, srvMax), prefix.join("."))
      : [
          ...[...new Set(hosts.map((host) => host.ip))].map((ip) => address(name, ip)),
          ...srvRecords(name, hosts, srvMax),
        ];
  return records.length > 0 ? records : undefined;
}

function srvRecords(name: string, hosts: readonly Host[], recordsMax: number, protocolAndPort?: string): SrvAnswer[] {
  const targets = new Map<string, { target: string; port: number }>();
  // The endpoints of a slice share its list of ports, which is filtered once.
  for (const [declared, group] of Map.groupBy(hosts, ({ ports }) => ports)) {
    if (targets.size >= recordsMax) break;
    // Peer discovery queries the SRV records of headless Services that declare no ports.
    const all: Host["ports"] = declared.length > 0 ? declared : [{}];
    const ports =
      protocolAndPort === undefined
        ? all
        : all.filter(
            ({ name: portName = "", protocol = "TCP" }) =>
              protocolAndPort.endsWith(portName) && protocolAndPort === `_${protocol.toLowerCase()}._${portName}`,
          );
    for (const target of new Set(group.map((host) => host.name))) {
      for (const { port = 0 } of ports) {
        if (targets.size >= recordsMax) break;
        targets.set(`${target}:${port}`, { target, port });
      }
    }
  }
  const weight = Math.max(1, Math.floor(100 / targets.size));
  return [...targets.values()].map((data) => ({ type: "SRV", name, ttl, data: { ...data, priority: 0, weight } }));
}

/** The PTR records of a cluster IP or endpoint address. */
export function pointerRecords(zone: Zone, name: string, ip: string): ZoneRecord[] {
  const names = zone.source
    .servicesAt(ip)
    .flatMap((key) => zone.source.service(key) ?? [])
    .flatMap((service) => [...clusterIpHosts(zone, service), ...endpointHosts(zone, service)])
    .filter((host) => host.ip === ip)
    .map((host) => host.name);
  // A pod with a hostname must resolve back to that name, not to the generated name under another Service.
  const explicit = names.filter((candidate) => !candidate.startsWith(`${dashed(ip)}.`));
  return [...new Set(explicit.length > 0 ? explicit : names)].map((data) => ({ type: "PTR", name, ttl, data }));
}

/** The canonical address that a name under in-addr.arpa or ip6.arpa stands for. */
export function reversedAddress(name: string): string | undefined {
  if (!name.endsWith(".arpa")) return undefined;
  const labels = name.split(".").slice(0, -2).reverse();
  if (/^([0-9a-f]\.){32}ip6\.arpa$/.test(name)) {
    return formatIp("IPv6", BigInt(`0x${labels.join("")}`));
  }
  const ip = labels.join(".");
  return name.endsWith(".in-addr.arpa") && isIpv4(ip) ? ip : undefined;
}

function clusterIpHosts(zone: Zone, service: Service): Host[] {
  const { clusterIP = "", clusterIPs = [clusterIP], ports = [] } = service.spec ?? {};
  return clusterIPs
    .filter((ip) => ip !== "" && ip !== "None")
    .map((ip) => ({ name: nameOf(zone, service), ip, ports }));
}

/** @param wanted the first label of their name. Default: any */
function endpointHosts(zone: Zone, service: Service, wanted?: string): Host[] {
  const hosts: Host[] = [];
  const serviceName = nameOf(zone, service);
  for (const slice of zone.source.slicesOf(`${service.metadata?.namespace}/${service.metadata?.name}`)) {
    if (slice.addressType === "FQDN") continue;
    for (const { addresses, hostname, conditions } of slice.endpoints ?? []) {
      const ip = addresses?.[0];
      if (ip === undefined || conditions?.ready === false) continue;
      const label = hostname ?? dashed(ip);
      if (wanted === undefined || label === wanted)
        hosts.push({ name: `${label}.${serviceName}`, ip, ports: slice.ports ?? [] });
    }
  }
  return hosts;
}

function nameOf(zone: Zone, { metadata }: Service): string {
  return `${metadata?.name}.${metadata?.namespace}.svc.${zone.domain}`;
}

function dashed(ip: string): string {
  return ip.replace(/[.:]/g, "-");
}

function address(name: string, ip: string): StringAnswer {
  return { type: ip.includes(":") ? "AAAA" : "A", name, ttl, data: ip };
}
