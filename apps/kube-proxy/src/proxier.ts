// The iptables rules of one IP family. Only Services that changed are planned, and only chains that changed are written.
import { hash } from "node:crypto";
import { type BalancedKubeClient, type Component, objectKey } from "@triarch/client";
import type { Fallback, IpFamily, RuleSet, Section, TableName } from "@triarch/iptables";
import {
  familyOf,
  HostGuard,
  planBaseRules,
  NamespaceShares,
  planServiceRules,
  type ServiceState,
  serviceReference,
  type ProtectedHosts,
  type RulesConfig,
} from "@triarch/packet-rules";
import { ApiFailover, type ServerAddress } from "./api-failover.ts";
import {
  apiService,
  internalIps,
  nodeProblems,
  onNodeChange,
  serviceKeyOf,
  type ClusterInformers,
} from "./cluster-state.ts";
import { clearStaleFlows } from "./conntrack.ts";
import type { ProxyFlags } from "./flags.ts";
import { hostPortFrontends, serviceFrontends, type Frontend } from "./frontends.ts";
import { hostPortRuleSet, type HostPortRuleSet } from "./host-ports/host-port-rule-set.ts";
import { hostPortJumps, isHostPortChain } from "./host-ports/host-port-rules.ts";
import { udpFrontendsOf, type HostPortSections } from "./host-ports/host-port-sections.ts";
import type { HostPortSource } from "./host-ports/host-port-source.ts";
import { asServedHere } from "./local-services.ts";
import { disconnectServers } from "./lost-servers.ts";
import type { ProxyMetrics } from "./metrics.ts";
import { readNodeFacts } from "./node-facts.ts";
import { allJumps, nodeRules, ownsForwarding, ownSourceRules, publishedRules } from "./node-rules.ts";
import { openCidrsOf } from "./open-addresses.ts";
import { markerChain, withPrefix, type Ownership } from "./ownership.ts";
import type { PodReachability } from "./pod-paths/pod-reachability.ts";
import type { ProblemReporter } from "./problem-reporter.ts";
import { ProgrammingLatency } from "./programming-latency.ts";
import { protectedHostsReader } from "./protected-hosts.ts";
import type { Reachability } from "./reachability/reachability.ts";
import { SyncLoop } from "./sync-loop.ts";
import { planSysctls, writeSysctls, type Sysctls } from "./sysctls.ts";
import { UdpFrontends } from "./udp-frontends.ts";
import { setTunnelRules } from "./wireguard/rule-sections.ts";
import { sealJumps } from "./wireguard/seal-rules.ts";
import type { Tunnel } from "./wireguard/tunnel.ts";

/** With more Services, per-endpoint rules are written without comments, which makes them faster to load. */
const commentedServicesMax = 500;

export interface ProxierOptions {
  readonly family: IpFamily;
  readonly flags: ProxyFlags;
  readonly client: Pick<BalancedKubeClient, "servers" | "onServerEvent">;
  readonly informers: ClusterInformers;
  readonly ownership: Ownership;
  readonly component: Component;
  readonly metrics: ProxyMetrics;
  readonly problems: ProblemReporter;
  readonly hostPorts: HostPortSource;
  readonly tunnel?: Tunnel | undefined;
  readonly reachability: Pick<Reachability, "onChange">;
  readonly podReachability: Pick<PodReachability, "usable" | "onChange">;
}

export class Proxier {
  readonly family: IpFamily;
  readonly loop: SyncLoop;
  /** Whether the kernel has working rules: those of an earlier process, or of a successful last sync. */
  isHealthy: boolean;
  /** 0 before the first successful sync. */
  lastSyncMs = 0;
  readonly #latency: ProgrammingLatency;
  readonly #options: ProxierOptions;
  readonly #rules: RuleSet;
  readonly #hostPorts: HostPortSections;
  /** Serves only hostPorts, and leaves all other chains as they are. Undefined once the informers have synced. */
  #early: HostPortRuleSet | undefined;
  readonly #isOfFamily = (address: string): boolean => familyOf(address) === this.family;
  readonly #apiFailover: ApiFailover;
  readonly #shares = new NamespaceShares();
  readonly #changed = new Set<string>();
  readonly #udpFrontends = new UdpFrontends();
  readonly #readHosts: () => ProtectedHosts;
  /** Undefined after a change of a node. */
  #guard: HostGuard | undefined;
  #hosts: ProtectedHosts | undefined;
  #configKey = "";
  #sysctls: Sysctls | undefined;
  #hasWrittenSysctls = false;
  #nextSync: PromiseWithResolvers<void> | undefined;

  constructor(options: ProxierOptions) {
    const { family, flags, informers, ownership } = (this.#options = options);
    this.family = family;
    this.#latency = new ProgrammingLatency(options.component.clock.nowMs());
    this.isHealthy = ownership.filterChains.has("TRIARCH-INPUT");
    const onDrift = (table: TableName): void => {
      if (table === "nat") this.#udpFrontends.markAll();
    };
    const ruleSet = (jumps: typeof hostPortJumps, owns: Ownership["owns"]): HostPortRuleSet =>
      hostPortRuleSet({ family, jumps, owns, onDrift }, options.hostPorts, options.problems);
    const tunnelJumps = options.tunnel === undefined ? [] : sealJumps;
    const { rules, hostPorts } = ruleSet([...tunnelJumps, ...allJumps(ownership.prefix)], ownership.owns);
    this.#rules = rules;
    this.#hostPorts = hostPorts;
    this.#early = ruleSet(hostPortJumps, isHostPortChain);
    this.#readHosts = protectedHostsReader(flags, informers);
    this.loop = new SyncLoop(`${family} rules`, flags.syncPeriod, (periodic) => this.#syncAndNotify(periodic));
    options.component.signal.addEventListener("abort", () => this.#nextSync?.resolve(), { once: true });
    const changed = (key: string): void => {
      this.#changed.add(key);
      this.loop.request();
    };
    informers.services.onChange(({ object }) => changed(objectKey(object)));
    informers.slices.onChange((event) => {
      changed(serviceKeyOf(event.object));
      if (event.type === "updated") changed(serviceKeyOf(event.previous));
      if (event.type === "deleted" || event.object.addressType !== family) return;
      this.#latency.sliceChanged(event.object, event.type === "updated" ? event.previous : undefined);
    });
    const reachabilityChanged = (node: string): void => {
      for (const slice of informers.slices.lister.byIndex("node", node)) changed(serviceKeyOf(slice));
    };
    options.reachability.onChange(reachabilityChanged);
    options.podReachability.onChange(reachabilityChanged);
    this.#apiFailover = new ApiFailover(options.client, options.tunnel?.serverAddress);
    options.tunnel?.onFacts(() => changed(apiService));
    options.client.onServerEvent((event) => {
      this.#apiFailover.observe(event);
      changed(apiService);
    });
    const hostsChanged = (): void => {
      this.#guard = undefined;
      this.loop.request();
    };
    onNodeChange(informers.nodes, hostsChanged);
    informers.ranges.onChange(hostsChanged);
    options.hostPorts.onChange(this.loop.request);
  }

  /** Call it when the informers have synced. Until then, the loop serves only hostPorts. */
  serveServices(): void {
    this.#early = undefined;
    this.loop.request();
  }

  /** What users have published on this host. */
  frontends(): Frontend[] {
    const { family, flags, informers } = this.#options;
    const hosts = this.#readHosts();
    const ips = hosts.interfaceIps.filter((ip) => this.#isOfFamily(ip) && ![...flags.clusterDns, "::1"].includes(ip));
    const scope = { family, ips, openCidrs: hosts.openCidrs };
    const services = informers.services.lister.list().map((service) => asServedHere(service, flags, hosts));
    const { ports } = this.#early?.hostPorts ?? this.#hostPorts;
    return [...serviceFrontends(services, new HostGuard(hosts), scope), ...hostPortFrontends(ports, scope)];
  }

  /** Adds or replaces rules that are not those of a Service. */
  setSection(name: string, section: Section, fallback?: Fallback): void {
    this.#rules.set(name, section, fallback);
    this.loop.request();
  }

  /** Resolves after the next sync that begins, and rejects if that fails. */
  applySection(name: string, section: Section): Promise<void> {
    this.setSection(name, section, { section: {}, onRejected: () => undefined });
    if (this.#options.component.signal.aborted) return Promise.resolve();
    this.#nextSync ??= Promise.withResolvers();
    return this.#nextSync.promise;
  }

  async #syncAndNotify(periodic: boolean): Promise<void> {
    this.#options.hostPorts.refresh();
    if (this.#early !== undefined) return this.#syncEarly(this.#early, periodic);
    const waiting = this.#nextSync;
    this.#nextSync = undefined;
    const synced = this.#sync(periodic);
    waiting?.resolve(synced);
    await synced;
  }

  async #syncEarly({ rules, hostPorts }: HostPortRuleSet, periodic: boolean): Promise<void> {
    const { pods, isAuthoritative } = this.#options.hostPorts;
    if (pods.length + hostPorts.ports.size === 0 && !isAuthoritative) return;
    if (this.#planHostPorts(hostPorts) || periodic) await rules.repair();
    await this.#clearFlows();
  }

  /** @returns whether they have changed. The tables must then be read, for the chains of portmap. */
  #planHostPorts(sections: HostPortSections): boolean {
    const { family, flags, informers, hostPorts } = this.#options;
    const clusterCidr = flags.clusterCidr.find(this.#isOfFamily) ?? "";
    const openCidrs = openCidrsOf(flags, informers.nodes.lister.get(flags.nodeName), family);
    if (!sections.plan(hostPorts.pods, { family, clusterCidr, dnsIps: flags.clusterDns, openCidrs })) return false;
    this.#udpFrontends.set("hostPorts", udpFrontendsOf(sections.allPorts));
    this.#rules.set("~published", publishedRules(sections.allPorts));
    return true;
  }

  async #sync(periodic: boolean): Promise<void> {
    const { family, flags, ownership, metrics, component } = this.#options;
    const observe = metrics.syncDuration.startTimer();
    // Taken before the rules are planned, so that those no longer lead to these servers.
    const lostServers = this.#apiFailover.takeLost();
    try {
      if (this.#sysctls === undefined) {
        const { wanted, record } = await planSysctls(family, ownership, flags, component.logger);
        this.#rules.set("sysctls", record);
        this.#sysctls = wanted;
      }
      const config = this.#planNode();
      const guard = this.#planHosts(periodic);
      for (const key of this.#shares.update(this.#changed, (changed) => this.#stored(changed))) this.#changed.add(key);
      for (const key of this.#changed) this.#planService(key, config, guard);
      this.#changed.clear();
      const latencies = this.#latency.planned();
      const needsReading = this.#planHostPorts(this.#hostPorts) || periodic;
      const commands = await (needsReading ? this.#rules.repair() : this.#rules.commit());
      // A network manager or `sysctl --system` may reset them. On another host they are only restored, once.
      if (!this.#hasWrittenSysctls || (periodic && (!flags.host || flags.virtualIp !== undefined))) {
        const written = await writeSysctls(this.#sysctls);
        if (this.#hasWrittenSysctls && written.length > 0)
          component.logger.warn({ sysctls: written }, "set kernel parameters again that another program had changed");
      }
      this.#hasWrittenSysctls = true;
      if (commands > 0) observe();
      metrics.commands.inc(commands);
      this.isHealthy = true;
      this.lastSyncMs = component.clock.nowMs();
      metrics.lastSync.set({ ip_family: family }, this.lastSyncMs / 1000);
      for (const seconds of latencies(this.lastSyncMs))
        metrics.programmingDuration.observe({ ip_family: family }, seconds);
    } catch (error) {
      metrics.failures.inc();
      this.isHealthy = false;
      throw error;
    }
    for (const table of ["nat", "filter"] as const)
      metrics.rules.set({ table, ip_family: family }, this.#rules.ruleCount(table));
    await this.#disconnect(lostServers);
    await this.#clearFlows();
  }

  /** Plans the rules that depend on this node, and marks every Service if their inputs have changed. */
  #planNode(): RulesConfig {
    const { family, flags, informers, ownership } = this.#options;
    const node = informers.nodes.lister.get(flags.nodeName);
    this.#options.problems.report("node", nodeProblems(node, flags.clusterCidr));
    const config: RulesConfig = {
      family,
      nodeName: flags.nodeName,
      zone: node?.metadata?.labels?.["topology.kubernetes.io/zone"],
      nodeIps: internalIps(node),
      detector: { kind: "cidr", cidr: flags.clusterCidr.find(this.#isOfFamily) ?? "" },
      masqueradeAll: false,
      masqueradeBit: 14,
      localhostNodePorts: !flags.host,
      nodePortAddresses: [],
      nodePortCidrs: openCidrsOf(flags, node, family),
      forwardsMasqueraded: !ownsForwarding(flags),
      accounting: false,
    };
    const services = informers.services.lister.list();
    if (JSON.stringify(config) !== this.#configKey)
      for (const service of services) this.#changed.add(objectKey(service));
    this.#configKey = JSON.stringify(config);
    const { nat, filter } = planBaseRules(config);
    // "~" sorts after every Service. A host that is not a node keeps its own forwarding policy.
    this.#rules.set("~base", withPrefix(ownership, { nat, filter: flags.host ? { ...filter, rules: [] } : filter }));
    const marker = { chains: ownership.prefix === "KUBE-" ? [markerChain] : [], rules: [] };
    this.#rules.set("marker", { nat: marker, filter: marker });
    return { ...config, endpointComments: services.length <= commentedServicesMax };
  }

  /** Plans the rules that depend on the hosts, and marks the Services whose rules can depend on a change of them. */
  #planHosts(periodic: boolean): HostGuard {
    const { family, flags, informers, ownership, tunnel } = this.#options;
    // Most syncs are for Services, and need not visit every node.
    if (this.#guard !== undefined && !periodic && !this.#changed.has(apiService)) return this.#guard;
    const [before, hosts] = [this.#hosts, this.#readHosts()];
    if (JSON.stringify(hosts) !== JSON.stringify(before)) {
      const addresses = new Set([hosts, before ?? hosts].flatMap(addressesOf));
      for (const service of informers.services.lister.list()) {
        const { type = "ClusterIP", externalIPs = [], clusterIPs = [] } = service.spec ?? {};
        const isExposed = type !== "ClusterIP" || externalIPs.length > 0 || clusterIPs.some((ip) => addresses.has(ip));
        if (isExposed) this.#changed.add(objectKey(service));
      }
    }
    const facts = readNodeFacts(flags, informers, hosts, tunnel);
    if (tunnel !== undefined) setTunnelRules(this.#rules, { ...this.#options, facts });
    this.#rules.set("~node", nodeRules(flags, family, facts));
    this.#rules.set("own source", ownSourceRules(flags, family, ownership.prefix, facts));
    this.#hosts = hosts;
    this.#guard = new HostGuard(hosts);
    return this.#guard;
  }

  #stored(key: string): ServiceState {
    const { informers, family } = this.#options;
    const service = informers.services.lister.get(key);
    const endpointSlices = informers.slices.lister
      .byIndex("service", key)
      .filter(({ addressType }) => addressType === family);
    return { services: service === undefined ? [] : [service], endpointSlices };
  }

  #planService(key: string, config: RulesConfig, guard: HostGuard): void {
    const { informers, flags, problems, family, podReachability } = this.#options;
    const excess = this.#shares.problems(key, this.#stored(key));
    const service = excess === undefined ? informers.services.lister.get(key) : undefined;
    const slices = excess === undefined ? informers.slices.lister.byIndex("service", key) : [];
    const state = {
      services: service === undefined ? [] : [asServedHere(service, flags, this.#hosts ?? this.#readHosts())],
      endpointSlices: key === apiService ? this.#apiFailover.usable(slices) : podReachability.usable(service, slices),
    };
    const plan = planServiceRules(state, config, (bytes) => hash("sha256", bytes, "buffer"), guard);
    problems.report(`${family} ${key}`, excess ?? plan.problems);
    const onRejected = (cause: string): void => {
      const message = `The Service has no rules, because iptables rejected them: ${cause}`;
      problems.report(`${family} ${key}`, [
        { object: serviceReference(service ?? {}), reason: "RulesRejected", message },
      ]);
    };
    this.#rules.set(key, withPrefix(this.#options.ownership, plan), { section: {}, onRejected });
    this.#udpFrontends.set(key, plan.udpFrontends);
  }

  async #disconnect(servers: readonly ServerAddress[]): Promise<void> {
    const { informers, component } = this.#options;
    const serviceIp = informers.services.lister.get(apiService)?.spec?.clusterIPs?.find(this.#isOfFamily);
    if (serviceIp === undefined) return;
    await disconnectServers(component, servers, serviceIp, (name, rules) => this.applySection(name, rules));
  }

  async #clearFlows(): Promise<void> {
    await clearStaleFlows(this.family, this.#udpFrontends.takeChanged()).catch((error: unknown) => {
      this.#options.component.logger.error(
        { error: String(error) },
        "failed to clear stale UDP flows: is conntrack installed?",
      );
    });
  }
}

function addressesOf({ ownIps, interfaceIps, serverIps, nodes }: ProtectedHosts): string[] {
  return [...ownIps, ...interfaceIps, ...serverIps, ...nodes.map(({ ip }) => ip)];
}
