// Collects the chains and rules of Service ports, one port at a time.
import { containsAddress } from "@triarch/apimachinery";
import type { ChainNames } from "./chain-names.ts";
import type { CategorizedEndpoints, Endpoint } from "./endpoints.ts";
import { healthCheckRules } from "./health-check-rules.ts";
import type { LocalDetector, RulesConfig, RulesPlan } from "./plan-rules.ts";
import { hostCidr, randomMatch, rule, type RuleParts } from "./rule.ts";
import { isExternallyAccessible, type ServicePort } from "./service-ports.ts";

export class PortRules {
  readonly #config: RulesConfig;
  readonly #commented: boolean;
  readonly #natChains = new Set<string>();
  readonly #nat: string[] = [];
  readonly #filter: string[] = [];
  readonly #healthChecks = new Map<number, { service: string; localEndpoints: number }>();

  constructor(config: RulesConfig, commented: boolean) {
    this.#config = config;
    this.#commented = commented;
  }

  addPort(port: ServicePort, all: readonly Endpoint[], found: CategorizedEndpoints, names: ChainNames): void {
    const hasInternal = port.internalPolicyLocal ? found.any && found.local.length > 0 : found.any;
    const hasExternal = port.externalPolicyLocal ? found.any && found.local.length > 0 : found.any;
    const usesExternal = found.any && isExternallyAccessible(port);
    const usesFirewall = usesExternal && port.loadBalancerIps.length > 0 && port.sourceRanges.length > 0;
    this.#captureAddresses(port, found, names, { hasInternal, hasExternal, usesFirewall });
    if (port.healthCheckNodePort !== 0) {
      this.#healthChecks.set(port.healthCheckNodePort, {
        service: port.namespacedName,
        localEndpoints: all.filter((endpoint) => endpoint.isLocal && endpoint.ready).length,
      });
    }
    if (hasInternal) this.#masqueradeClusterIp(port, port.internalPolicyLocal ? names.local : names.service);
    if (usesExternal) this.#externalChain(port, names, hasExternal);
    if (usesFirewall) this.#firewallChain(port, names);
    if (found.cluster.length > 0) this.#toEndpoints(port, names.service, found.cluster, names);
    if (found.local.length > 0) this.#toEndpoints(port, names.local, found.local, names);
    for (const endpoint of found.reachable) this.#endpointChain(port, endpoint, names);
  }

  /** Captures traffic to the port's addresses, with jumps in the nat table and rejects in the filter table. */
  #captureAddresses(
    port: ServicePort,
    found: CategorizedEndpoints,
    names: ChainNames,
    has: { readonly hasInternal: boolean; readonly hasExternal: boolean; readonly usesFirewall: boolean },
  ): void {
    const at = { protocol: port.protocol.toLowerCase(), destinationPort: port.port };
    const reject = `REJECT --reject-with ${this.#config.family === "IPv4" ? "icmp-port-unreachable" : "icmp6-port-unreachable"}`;
    const rejection = found.any
      ? { comment: `${port.name} has no local endpoints`, target: "DROP" }
      : { comment: `${port.name} has no endpoints`, target: reject };

    const clusterIp = hostCidr(port.clusterIp);
    if (has.hasInternal) {
      const target = port.internalPolicyLocal ? names.local : names.service;
      this.#addNat({
        chain: "KUBE-SERVICES",
        destination: clusterIp,
        ...at,
        comment: `${port.name} cluster IP`,
        target,
      });
    } else {
      this.#addFilter({ chain: "KUBE-SERVICES", destination: clusterIp, ...at, ...rejection });
    }
    const external = (ip: string, what: string, target: string): void => {
      const destination = hostCidr(ip);
      if (found.any)
        this.#addNat({ chain: "KUBE-SERVICES", destination, ...at, comment: `${port.name} ${what}`, target });
      if (!has.hasExternal) this.#addFilter({ chain: "KUBE-EXTERNAL-SERVICES", destination, ...at, ...rejection });
    };
    for (const ip of port.externalIps) external(ip, "external IP", names.external);
    for (const ip of port.loadBalancerIps) {
      external(ip, "loadbalancer IP", has.usesFirewall ? names.firewall : names.external);
      if (has.usesFirewall) {
        const comment = `${port.name} traffic not accepted by ${names.firewall}`;
        this.#addFilter({ chain: "KUBE-PROXY-FIREWALL", destination: hostCidr(ip), ...at, comment, target: "DROP" });
      }
    }
    if (port.nodePort !== 0) {
      const nodePort = { protocol: at.protocol, destinationPort: port.nodePort };
      if (found.any) this.#captureNodePort(port, nodePort, names.external);
      if (!has.hasExternal) {
        const matches = ["-m addrtype --dst-type LOCAL"];
        for (const destination of this.#config.nodePortCidrs ?? [undefined])
          this.#addFilter({ chain: "KUBE-EXTERNAL-SERVICES", destination, ...nodePort, ...rejection, matches });
      }
    }
    this.#filter.push(...healthCheckRules(port, this.#config.nodePortCidrs));
  }

  #captureNodePort(port: ServicePort, at: { protocol: string; destinationPort: number }, target: string): void {
    const { accounting, family, localhostNodePorts } = this.#config;
    if (accounting && localhostNodePorts && family === "IPv4") {
      const matchesAfterPort = ["-m nfacct --nfacct-name  localhost_nps_accepted_pkts"];
      this.#addNat({
        chain: "KUBE-NODEPORTS",
        destination: "127.0.0.0/8",
        ...at,
        comment: port.name,
        matchesAfterPort,
        target,
      });
    }
    this.#addNat({ chain: "KUBE-NODEPORTS", ...at, comment: port.name, target });
  }

  #masqueradeClusterIp(port: ServicePort, chain: string): void {
    const detected = this.#notLocal();
    if (detected === undefined && !this.#config.masqueradeAll) return;
    this.#addNat({
      chain,
      ...(this.#config.masqueradeAll ? {} : detected),
      destination: hostCidr(port.clusterIp),
      protocol: port.protocol.toLowerCase(),
      destinationPort: port.port,
      comment: `${port.name} cluster IP`,
      target: "KUBE-MARK-MASQ",
    });
  }

  /** External traffic is masqueraded or kept on this node. Traffic that originates here may use any endpoint. */
  #externalChain(port: ServicePort, names: ChainNames, hasExternal: boolean): void {
    const chain = names.external;
    const destinations = `for ${port.name} external destinations`;
    if (!port.externalPolicyLocal) {
      this.#addNat({ chain, comment: `masquerade traffic ${destinations}`, target: "KUBE-MARK-MASQ" });
    } else {
      const local = this.#isLocal();
      if (local !== undefined)
        this.#addNat({ chain, ...local, comment: `pod traffic ${destinations}`, target: names.service });
      const matches = ["-m addrtype --src-type LOCAL"];
      this.#addNat({ chain, comment: `masquerade LOCAL traffic ${destinations}`, matches, target: "KUBE-MARK-MASQ" });
      this.#addNat({ chain, comment: `route LOCAL traffic ${destinations}`, matches, target: names.service });
    }
    if (hasExternal) this.#addNat({ chain, target: port.externalPolicyLocal ? names.local : names.service });
  }

  #firewallChain(port: ServicePort, names: ChainNames): void {
    const allow = (source: string): void => {
      this.#addNat({ chain: names.firewall, source, comment: `${port.name} loadbalancer IP`, target: names.external });
    };
    for (const range of port.sourceRanges) allow(range);
    // A load balancer's address may be an address of this node; then it is the source of the node's own traffic to it.
    if (port.sourceRanges.some((range) => this.#config.nodeIps.some((ip) => containsAddress(range, ip)))) {
      for (const ip of port.loadBalancerIps) allow(hostCidr(ip));
    }
    this.#addNat({
      chain: names.firewall,
      comment: `other traffic to ${port.name} will be dropped by KUBE-PROXY-FIREWALL`,
    });
  }

  #toEndpoints(port: ServicePort, chain: string, endpoints: readonly Endpoint[], names: ChainNames): void {
    const comment = (endpoint: Endpoint): string | undefined =>
      this.#commented ? `${port.name} -> ${endpoint.text}` : undefined;
    if (port.affinitySeconds > 0) {
      for (const endpoint of endpoints) {
        const target = names.endpoint(endpoint.text);
        const matches = [
          `-m recent --rcheck --seconds ${port.affinitySeconds} --reap --name ${target} ${this.#affinityMask()}`,
        ];
        this.#addNat({ chain, comment: comment(endpoint), matches, target });
      }
    }
    endpoints.forEach((endpoint, i) => {
      const left = endpoints.length - i;
      const matches = left > 1 ? [randomMatch(left)] : [];
      this.#addNat({ chain, comment: comment(endpoint), matches, target: names.endpoint(endpoint.text) });
    });
  }

  #endpointChain(port: ServicePort, endpoint: Endpoint, names: ChainNames): void {
    const chain = names.endpoint(endpoint.text);
    const comment = this.#commented ? port.name : undefined;
    // Without masquerading, a pod that reaches itself through the Service would reply directly and bypass NAT.
    this.#addNat({ chain, source: hostCidr(endpoint.ip), comment, target: "KUBE-MARK-MASQ" });
    const matches = port.affinitySeconds > 0 ? [`-m recent --set --name ${chain} ${this.#affinityMask()}`] : [];
    this.#addNat({
      chain,
      protocol: port.protocol.toLowerCase(),
      comment,
      matches,
      protocolMatch: true,
      target: `DNAT --to-destination ${endpoint.text}`,
    });
  }

  finish(): RulesPlan {
    return {
      nat: { chains: [...this.#natChains].sort(), rules: this.#nat },
      filter: { chains: [], rules: this.#filter },
      healthChecks: this.#healthChecks,
    };
  }

  #isLocal(): Partial<RuleParts> | undefined {
    return detected(this.#config.detector, "");
  }

  #notLocal(): Partial<RuleParts> | undefined {
    return detected(this.#config.detector, "! ");
  }

  #affinityMask(): string {
    return this.#config.family === "IPv4"
      ? "--mask 255.255.255.255 --rsource"
      : "--mask ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff --rsource";
  }

  #addNat(parts: RuleParts): void {
    this.#natChains.add(parts.chain);
    this.#nat.push(rule(parts));
  }

  #addFilter(parts: RuleParts): void {
    this.#filter.push(rule(parts));
  }
}

function detected(detector: LocalDetector, not: "" | "! "): Partial<RuleParts> | undefined {
  switch (detector.kind) {
    case "cidr":
      return { source: not + detector.cidr };
    case "interfacePrefix":
      return { inInterface: `${not}${detector.prefix}+` };
    case "none":
      return undefined;
  }
}
