// Cluster DNS as kube-proxy composes it, without its packet rules, comparable to a CoreDNS process. One argument names the
// file of its configuration.
import { readFileSync } from "node:fs";
import type { EndpointSlice, Service } from "@triarch/apimachinery";
import { seededRng, systemClock as clock, systemTimers as timers } from "@triarch/base";
import { Forwarder, resolveQuestion, SearchDomains, startDnsServer, type ResolverOptions } from "@triarch/dns";

export interface DnsConfig {
  readonly port: number;
  readonly upstreamPort: number;
  /** Of one namespace. */
  readonly services: readonly Service[];
  readonly slices: readonly EndpointSlice[];
}

const { port, upstreamPort, services, slices } = JSON.parse(readFileSync(process.argv[2] ?? "", "utf8")) as DnsConfig;
const servicesByKey = new Map(
  services.map((service) => [`${service.metadata?.namespace}/${service.metadata?.name}`, service]),
);
const slicesByKey = Map.groupBy(
  slices,
  ({ metadata }) => `${metadata?.namespace}/${metadata?.labels?.["kubernetes.io/service-name"]}`,
);
const upstreams = [{ host: "127.0.0.1", port: upstreamPort }];
const forwarder = new Forwarder({ servers: () => upstreams, clock });
const zone: ResolverOptions = {
  domain: "cluster.local",
  serverIps: [],
  source: {
    service: (key) => servicesByKey.get(key),
    slicesOf: (key) => slicesByKey.get(key) ?? [],
    hasServicesIn: (namespace) => namespace === services[0]?.metadata?.namespace,
    servicesAt: () => [],
  },
  isLoaded: () => true,
  isClusterAddress: () => false,
  forward: (question, client) => forwarder.resolve(question, client),
  rng: seededRng(1),
};
const resolver = new SearchDomains({
  resolve: (question, origin) => resolveQuestion(zone, question, 0, origin),
  domains: () => [],
  clusterDomain: zone.domain,
  clock,
  timers,
});
await startDnsServer({
  host: "127.0.0.1",
  port,
  resolve: (question, origin) => resolver.resolve(question, origin),
  onError: console.error,
});
