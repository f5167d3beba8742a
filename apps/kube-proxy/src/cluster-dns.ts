// Serves cluster DNS on this node. The DNS address is local on every node, so a query never leaves the pod's own node.
// A Service with that cluster IP and port 53, such as that of an installed CoreDNS, takes over through its NAT rules.
import { readFile } from "node:fs/promises";
import { networkInterfaces } from "node:os";
import { isDeepStrictEqual } from "node:util";
import { containsAddress } from "@triarch/apimachinery";
import { decodeText, systemTimers } from "@triarch/base";
import { linkWithAddress, listLinks } from "@triarch/cni";
import {
  Forwarder,
  parseNameServers,
  parseSearchDomains,
  resolveQuestion,
  SearchDomains,
  serversFor,
  startDnsServer,
  type DnsServer,
  type NameServer,
  type ResolverOptions,
  type ZoneSource,
} from "@triarch/dns";
import { namespaceIndex, objectKey } from "@triarch/client";
import type { Section } from "@triarch/iptables";
import { familyOf, hostCidr } from "@triarch/packet-rules";
import { holdAddresses } from "./addresses.ts";
import { serviceKeyOf } from "./cluster-state.ts";
import type { ProxyContext } from "./context.ts";
import { customSource, DnsConfigMap, kubeDnsSource } from "./dns-forwarding.ts";
import type { ProxyFlags } from "./flags.ts";
import { clientsChain } from "./node-rules.ts";
import { SyncLoop } from "./sync-loop.ts";

/** Used, behind a NAT rule, on a host whose own name server listens on port 53 of all addresses. */
const fallbackPort = 10053;

/** The loop starts the servers, and then follows changes of the DNS configuration. It does not need the API. */
export function clusterDnsLoop(context: ProxyContext): SyncLoop {
  const { flags, component, resources } = context;
  let upstreams: readonly NameServer[] = [];
  let searchDomains: readonly string[] = [];
  const forwarding = new DnsConfigMap(context, kubeDnsSource, () => loop.request());
  const custom = new DnsConfigMap(context, customSource, () => loop.request());
  const servers = (name: string): readonly NameServer[] => serversFor(forwarding.config, name, upstreams);
  const forwarder = new Forwarder({ servers, clock: component.clock });
  const zone: ResolverOptions = {
    domain: flags.clusterDomain,
    serverIps: flags.clusterDns,
    source: zoneSource(context),
    isLoaded: () => context.view() !== undefined,
    isClusterAddress: (ip) => [...flags.clusterCidr, ...flags.serviceCidr].some((cidr) => containsAddress(cidr, ip)),
    forward: (question, client, chosen) => forwarder.resolve(question, client, chosen),
    custom: () => custom.config?.resolve,
    rng: component.rng,
  };
  const resolver = new SearchDomains({
    resolve: (question, origin) => resolveQuestion(zone, question, 0, origin),
    domains: () => searchDomains,
    clusterDomain: flags.clusterDomain,
    clock: component.clock,
    timers: systemTimers,
  });
  const unserved = new Set(flags.clusterDns);
  const loop = new SyncLoop("cluster DNS", flags.syncPeriod, async () => {
    if (await forwarding.update()) forwarder.flush();
    await custom.update();
    await holdAddresses(
      (await missingAddresses(flags.clusterDns)).map((ip) => ({ ip, device: "lo" })),
      "forever",
    );
    for (const ip of unserved) {
      const server = await listen(ip, resolver, context);
      resources.defer(() => server.close());
      unserved.delete(ip);
      context.setSection(familyOf(ip), `dns ${ip}`, dnsRules(ip, server.port));
    }
    const resolvConf = await readResolvConf(flags);
    searchDomains = parseSearchDomains(resolvConf);
    const hostServers = upstreamServers(flags, resolvConf);
    if (!isDeepStrictEqual(hostServers, upstreams)) upstreams = hostServers;
  });
  return loop;
}

/** Node's own list costs no process, but omits the links that are down. */
async function missingAddresses(ips: readonly string[]): Promise<readonly string[]> {
  const active = Object.values(networkInterfaces()).flatMap((addresses = []) =>
    addresses.map(({ address }) => address),
  );
  if (ips.every((ip) => active.includes(ip))) return [];
  const links = await listLinks();
  return ips.filter((ip) => linkWithAddress(links, ip) === undefined);
}

async function listen(host: string, resolver: SearchDomains, { component, metrics }: ProxyContext): Promise<DnsServer> {
  const start = (port: number): Promise<DnsServer> =>
    startDnsServer({
      host,
      port,
      resolve: async (question, origin) => {
        const resolution = await resolver.resolve(question, origin);
        metrics.dnsResponses.inc({ rcode: resolution.rcode });
        return resolution;
      },
      onError: (error) => component.logger.debug({ error: String(error) }, "failed to respond to a DNS query"),
    });
  return start(53).catch((error: NodeJS.ErrnoException) =>
    error.code === "EADDRINUSE" ? start(fallbackPort) : Promise.reject(error),
  );
}

function dnsRules(ip: string, port: number): Section {
  const matches = ["udp", "tcp"].map((protocol) => `-d ${hostCidr(ip)} -p ${protocol} -m ${protocol} --dport`);
  const target = `DNAT --to-destination ${familyOf(ip) === "IPv6" ? `[${ip}]` : ip}:${port}`;
  return {
    nat: { chains: [], rules: port === 53 ? [] : matches.map((match) => `-A TRIARCH-DNS ${match} 53 -j ${target}`) },
    filter: { chains: [], rules: matches.map((match) => `-A TRIARCH-INPUT ${match} ${port} -j ${clientsChain}`) },
  };
}

/** The process shares the host's loopback interface, so the stub of systemd-resolved is a valid upstream. */
function upstreamServers({ dnsUpstream, clusterDns }: ProxyFlags, resolvConf: string): NameServer[] {
  if (dnsUpstream.length > 0) return dnsUpstream.map((host) => ({ host, port: 53 }));
  return parseNameServers(resolvConf).filter(({ host }) => !clusterDns.includes(host));
}

async function readResolvConf({ dnsUpstream, resolvConf }: ProxyFlags): Promise<string> {
  const bytes = await readFile(resolvConf).catch((error: NodeJS.ErrnoException) => {
    // An offline host may have no resolv.conf.
    const isAbsent = error.code === "ENOENT" && ["", "/etc/resolv.conf"].includes(resolvConf);
    if (isAbsent || dnsUpstream.length > 0) return new Uint8Array();
    throw new Error(`cannot read --resolv-conf: ${error.message}`);
  });
  return decodeText(bytes);
}

function zoneSource({ view, podReachability }: ProxyContext): ZoneSource {
  return {
    service: (key) => view()?.services.get(key),
    slicesOf: (key) => podReachability.usable(view()?.services.get(key), view()?.slices.byIndex("service", key) ?? []),
    hasServicesIn: (namespace) => (view()?.services.byIndex(namespaceIndex, namespace).length ?? 0) > 0,
    servicesAt: (ip) => [
      ...(view()?.services.byIndex("ip", ip).map(objectKey) ?? []),
      ...(view()?.slices.byIndex("ip", ip).map(serviceKeyOf) ?? []),
    ],
  };
}
