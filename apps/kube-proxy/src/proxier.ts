// The iptables rules of one IP family. Only Services that changed are planned, and only chains that changed are written.
import { hash } from "node:crypto";
import type { Service } from "@triarch/apimachinery";
import type { BalancedKubeClient } from "@triarch/client/internal";
import type { Component } from "@triarch/component/internal";
import { objectKey } from "@triarch/informer/internal";
import { RuleSet, type Fallback, type IpFamily, type Section, type TableText } from "@triarch/iptables";
import {
  familyOf,
  HostGuard,
  planBaseRules,
  planServiceRules,
  serviceReference,
  type ProtectedHosts,
  type RulesConfig,
  type RulesPlan,
  type UdpFrontend,
} from "@triarch/service-rules";
import { ApiFailover, type MasterAddress } from "./api-failover.ts";
import {
  apiPorts,
  apiService,
  internalIps,
  isPort,
  nodeProblems,
  onNodeChange,
  podCidrsOf,
  serviceKeyOf,
  type ClusterInformers,
} from "./cluster-state.ts";
import { clearStaleFlows, forgetConnections } from "./conntrack.ts";
import { isPlainIp, type ProxyFlags } from "./flags.ts";
import type { ProxyMetrics } from "./metrics.ts";
import { allJumps, nodeRules } from "./node-rules.ts";
import type { PodReachability } from "./pod-paths/pod-reachability.ts";
import { tunnelSources } from "./pod-routing.ts";
import { markerChain, type Ownership } from "./ownership.ts";
import type { ProblemReporter } from "./problem-reporter.ts";
import { ProgrammingLatency } from "./programming-latency.ts";
import { metricsPorts, protectedHostsReader } from "./protected-hosts.ts";
import type { Reachability } from "./reachability/reachability.ts";
import { SyncLoop } from "./sync-loop.ts";
import { planSysctls, writeSysctls, type Sysctls } from "./sysctls.ts";
import { resetTcp } from "./tcp-reset.ts";

/** With more Services, per-endpoint rules are written without comments, which makes them faster to load. */
const commentedServicesMax = 500;
/** The authenticated ports of a server's controller manager and scheduler. */
const serverMetricsPorts = [10_257, 10_259];

export interface ProxierOptions {
  readonly family: IpFamily;
  readonly flags: ProxyFlags;
  readonly client: Pick<BalancedKubeClient, "masters" | "onMasterEvent">;
  readonly informers: ClusterInformers;
  readonly ownership: Ownership;
  readonly component: Component;
  readonly metrics: ProxyMetrics;
  readonly problems: ProblemReporter;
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
  readonly #apiFailover: ApiFailover;
  readonly #changed = new Set<string>();
  /** By Service: its current frontends, and the former ones whose flows have not been cleared yet. */
  readonly #udpFrontends = new Map<string, readonly UdpFrontend[]>();
  readonly #formerFrontends = new Map<string, readonly UdpFrontend[]>();
  readonly #readHosts: () => ProtectedHosts;
  /** Undefined after a change of a node. */
  #guard: HostGuard | undefined;
  #hosts: ProtectedHosts | undefined;
  #tunnelSources: readonly string[] = [];
  #configKey = "";
  #sysctls: Sysctls | undefined;
  #hasWrittenSysctls = false;
  #nextSync: PromiseWithResolvers<void> | undefined;

  constructor(options: ProxierOptions) {
    const { family, flags, informers, ownership } = (this.#options = options);
    this.family = family;
    this.#latency = new ProgrammingLatency(options.component.clock.nowMs());
    this.isHealthy = ownership.filterChains.has("TRIARCH-INPUT");
    this.#rules = new RuleSet({ family, jumps: allJumps(ownership.prefix), owns: ownership.owns });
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
    this.#apiFailover = new ApiFailover(options.client);
    options.client.onMasterEvent((event) => {
      this.#apiFailover.observe(event);
      changed(apiService);
    });
    const hostsChanged = (): void => {
      this.#guard = undefined;
      this.loop.request();
    };
    onNodeChange(informers.nodes, hostsChanged);
    informers.ranges.onChange(hostsChanged);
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
    const waiting = this.#nextSync;
    this.#nextSync = undefined;
    const synced = this.#sync(periodic);
    waiting?.resolve(synced);
    await synced;
  }

  async #sync(periodic: boolean): Promise<void> {
    const { family, flags, ownership, metrics, component } = this.#options;
    const observe = metrics.syncDuration.startTimer();
    // Taken before the rules are planned, so that those no longer lead to these masters.
    const lostMasters = this.#apiFailover.takeLost();
    try {
      if (this.#sysctls === undefined) {
        const { wanted, record } = await planSysctls(family, ownership, flags, component.logger);
        this.#rules.set("sysctls", record);
        this.#sysctls = wanted;
      }
      const config = this.#planNode();
      const guard = this.#currentGuard(periodic);
      for (const key of this.#changed) this.#planService(key, config, guard);
      this.#changed.clear();
      const latencies = this.#latency.planned();
      const commands = await (periodic ? this.#rules.repair() : this.#rules.commit());
      // A network manager or `sysctl --system` may reset them. On another host they are only restored, once.
      if (!this.#hasWrittenSysctls || (periodic && !flags.host)) {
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
    await this.#forgetConnections(lostMasters);
    await this.#clearFlows();
  }

  /** Plans the rules that depend on this node, and marks every Service if their inputs have changed. */
  #planNode(): RulesConfig {
    const { family, flags, informers, ownership } = this.#options;
    const node = informers.nodes.lister.get(flags.nodeName);
    this.#options.problems.report("node", nodeProblems(node));
    const config: RulesConfig = {
      family,
      nodeName: flags.nodeName,
      zone: node?.metadata?.labels?.["topology.kubernetes.io/zone"],
      nodeIps: internalIps(node),
      detector: { kind: "cidr", cidr: flags.clusterCidr.find((cidr) => familyOf(cidr) === family) ?? "" },
      masqueradeAll: false,
      masqueradeBit: 14,
      localhostNodePorts: !flags.host,
      nodePortAddresses: [],
      accounting: false,
    };
    const services = informers.services.lister.list();
    if (JSON.stringify(config) !== this.#configKey)
      for (const service of services) this.#changed.add(objectKey(service));
    this.#configKey = JSON.stringify(config);
    const { nat, filter } = planBaseRules(config);
    // "~" sorts after every Service. A host that is not a node keeps its own forwarding policy.
    this.#rules.set("~base", this.#renamed({ nat, filter: flags.host ? { ...filter, rules: [] } : filter }));
    const kubeletPort = node?.status?.daemonEndpoints?.kubeletEndpoint?.Port ?? 0;
    const ownApiPorts = apiPorts(informers.slices.lister).filter((port) => flags.reservedPorts.includes(port));
    const ownMetricsPorts = [
      ...metricsPorts(flags),
      ...serverMetricsPorts.filter((port) => flags.reservedPorts.includes(port)),
    ];
    const podFacingPorts = [...new Set([kubeletPort, ...ownApiPorts, ...ownMetricsPorts])].filter(isPort);
    // Most syncs are for Services, and need not visit every node.
    if (this.#guard === undefined || this.#changed.has(apiService))
      this.#tunnelSources = tunnelSources(flags, informers);
    this.#rules.set("~node", nodeRules(flags, family, podCidrsOf(node), podFacingPorts, this.#tunnelSources));
    const marker = { chains: ownership.prefix === "KUBE-" ? [markerChain] : [], rules: [] };
    this.#rules.set("marker", { nat: marker, filter: marker });
    return { ...config, endpointComments: services.length <= commentedServicesMax };
  }

  /** Marks the Services whose rules can depend on a change of the hosts. */
  #currentGuard(periodic: boolean): HostGuard {
    if (this.#guard !== undefined && !periodic && !this.#changed.has(apiService)) return this.#guard;
    const [before, hosts] = [this.#hosts, this.#readHosts()];
    if (JSON.stringify(hosts) !== JSON.stringify(before)) {
      const addresses = new Set([hosts, before ?? hosts].flatMap(addressesOf));
      for (const service of this.#options.informers.services.lister.list()) {
        const { type = "ClusterIP", externalIPs = [], clusterIPs = [] } = service.spec ?? {};
        const isExposed = type !== "ClusterIP" || externalIPs.length > 0 || clusterIPs.some((ip) => addresses.has(ip));
        if (isExposed) this.#changed.add(objectKey(service));
      }
    }
    this.#hosts = hosts;
    this.#guard = new HostGuard(hosts);
    return this.#guard;
  }

  #planService(key: string, config: RulesConfig, guard: HostGuard): void {
    const { informers, flags, problems, family, podReachability } = this.#options;
    const service = informers.services.lister.get(key);
    const slices = informers.slices.lister.byIndex("service", key);
    const state = {
      services: service === undefined ? [] : [flags.host ? asSeenFromHost(service) : service],
      endpointSlices: key === apiService ? this.#apiFailover.usable(slices) : podReachability.usable(service, slices),
    };
    const plan = planServiceRules(state, config, (bytes) => hash("sha256", bytes, "buffer"), guard);
    problems.report(`${family} ${key}`, plan.problems);
    const onRejected = (cause: string): void => {
      const message = `The Service has no rules, because iptables rejected them: ${cause}`;
      problems.report(`${family} ${key}`, [
        { object: serviceReference(service ?? {}), reason: "RulesRejected", message },
      ]);
    };
    this.#rules.set(key, this.#renamed(plan), { section: {}, onRejected });
    const former = this.#udpFrontends.get(key) ?? [];
    if (former.length + plan.udpFrontends.length > 0 && !this.#formerFrontends.has(key))
      this.#formerFrontends.set(key, former);
    if (plan.udpFrontends.length === 0) this.#udpFrontends.delete(key);
    else this.#udpFrontends.set(key, plan.udpFrontends);
  }

  async #forgetConnections(masters: readonly MasterAddress[]): Promise<void> {
    const { informers, component } = this.#options;
    const serviceIps = informers.services.lister.get(apiService)?.spec?.clusterIPs ?? [];
    for (const master of masters.filter(({ ip }) => isPlainIp(ip) && familyOf(ip) === this.family)) {
      for (const serviceIp of serviceIps.filter((ip) => familyOf(ip) === this.family)) {
        try {
          const connections = await forgetConnections(this.family, serviceIp, master);
          // It needs the next sync, so this one must not wait for it.
          resetTcp(component.platform, connections, (rules) =>
            this.applySection(`resets ${master.ip} ${master.port}`, rules),
          ).catch((error: unknown) =>
            component.logger.warn({ master: master.ip, error }, "failed to reset the connections to a lost master"),
          );
          component.logger.info({ master: master.ip }, "deleted the connections to a lost master");
        } catch (error) {
          component.logger.warn({ master: master.ip, error }, "failed to delete the connections to a lost master");
        }
      }
    }
  }

  async #clearFlows(): Promise<void> {
    const former = [...this.#formerFrontends.values()].flat().map((frontend) => ({ ...frontend, endpoints: [] }));
    const current = [...this.#formerFrontends.keys()].flatMap((key) => this.#udpFrontends.get(key) ?? []);
    this.#formerFrontends.clear();
    await clearStaleFlows(this.family, [...former, ...current]).catch((error: unknown) => {
      this.#options.component.logger.error(
        { error: String(error) },
        "failed to clear stale UDP flows: is conntrack installed?",
      );
    });
  }

  #renamed(plan: Pick<RulesPlan, "nat" | "filter">): Section {
    const { prefix } = this.#options.ownership;
    if (prefix === "KUBE-") return plan;
    const rename = (text: string): string => text.replaceAll("KUBE-", prefix);
    const table = ({ chains, rules }: TableText): TableText => ({
      chains: chains.map(rename),
      rules: rules.map(rename),
    });
    return { nat: table(plan.nat), filter: table(plan.filter) };
  }
}

function addressesOf({ ownIps, interfaceIps, serverIps, nodes }: ProtectedHosts): string[] {
  return [...ownIps, ...interfaceIps, ...serverIps, ...nodes.map(({ ip }) => ip)];
}

/** A host that is not a node opens no node ports, has no local endpoints, and is an outside client of load balancers. */
function asSeenFromHost(service: Service): Service {
  const ports = (service.spec?.ports ?? []).map((port) => ({ ...port, nodePort: 0 }));
  return {
    ...service,
    spec: { ...service.spec, ports, externalTrafficPolicy: "Cluster", internalTrafficPolicy: "Cluster" },
    status: {},
  };
}
