// The command line of kube-proxy.
import { isIP } from "node:net";
import { InvalidArgumentError, Option, type Command } from "commander";
import { componentPorts, settingDefaults } from "@triarch/apimachinery";
import { tunnelPort, type RoutingMode } from "@triarch/cni";
import {
  addSecureMetricsFlags,
  booleanFlag,
  componentCommand,
  durationFlag,
  portFlag,
  portsFlag,
  type ComponentFlags,
} from "@triarch/client";
import { systemPlatform } from "@triarch/platform";
import { familyOf, hostCidr, networkCidr } from "@triarch/packet-rules";

export interface ProxyFlags extends ComponentFlags {
  readonly kubeconfig?: string;
  readonly nodeName: string;
  readonly nodeIp: readonly string[];
  readonly clusterCidr: readonly string[];
  readonly serviceCidr: readonly string[];
  readonly clusterDns: readonly string[];
  readonly clusterDomain: string;
  readonly resolvConf: string;
  readonly dnsUpstream: readonly string[];
  readonly nodeRoutes: boolean;
  readonly podRouting: RoutingMode;
  readonly vxlanPort: number;
  readonly wireguard: boolean;
  readonly wireguardPort: number;
  readonly wireguardDir?: string;
  readonly wireguardCertificate?: string;
  readonly site?: string;
  readonly privateAddress?: string;
  readonly directPorts?: readonly number[];
  readonly tunnelPeer: readonly string[];
  readonly serverIp: readonly string[];
  readonly virtualIp?: string;
  readonly reservedPorts: readonly number[];
  readonly nodeportAddresses?: readonly string[] | "primary";
  readonly podClientCidrs: readonly string[];
  readonly networkPolicy: boolean;
  readonly healthzPort: number;
  /** Milliseconds. */
  readonly syncPeriod: number;
  readonly stateDir?: string;
  readonly host: boolean;
  readonly cleanup: boolean;
}

/** Declares the flags of `ProxyFlags`. */
export function proxyCommand(): Command {
  const description = "Implements Services, pod routing, cluster DNS and NetworkPolicy in this network namespace";
  return addSecureMetricsFlags(
    componentCommand(
      { name: "kube-proxy", description, healthPort: componentPorts.proxyMetrics },
      { platform: systemPlatform },
    ),
    componentPorts.proxyMetrics,
  )
    .option("--kubeconfig <file>", "kubeconfig for the API servers")
    .option("--node-name <name>", "name of this node", "")
    .option("--node-ip <ips>", "addresses of this host; by default the Node's InternalIPs", ipsFlag, [])
    .option("--cluster-cidr <cidrs>", "pod range, or one per IP family", cidrsFlag, [...settingDefaults.clusterCidr])
    .option("--service-cidr <cidrs>", "Service range, or one per IP family", cidrsFlag, [])
    .option("--cluster-dns <ips>", "serve cluster DNS at these addresses", ipsFlag, [])
    .option("--cluster-domain <domain>", "DNS domain of the cluster", domainFlag, settingDefaults.clusterDomain)
    .option("--resolv-conf <file>", "file that lists the upstream name servers", "/etc/resolv.conf")
    .option("--dns-upstream <ips>", "upstream name servers, instead of those in --resolv-conf", ipsFlag, [])
    .option("--node-routes", "route to the pods of other nodes and masquerade pod egress", false)
    .addOption(
      new Option(
        "--pod-routing <mode>",
        "auto routes directly where a probe shows that it works, and uses VXLAN elsewhere",
      )
        .choices(["auto", "vxlan", "direct"])
        .default("auto"),
    )
    .option("--vxlan-port <port>", "UDP port of the tunnel; the same on every host", portFlag, tunnelPort)
    .option("--wireguard", "encrypt the traffic between hosts, in place of --pod-routing", false)
    .option("--wireguard-port <port>", "UDP port of WireGuard", portFlag, settingDefaults.wireguardPort)
    .option("--wireguard-dir <dir>", "folder of this host's WireGuard key; the supervisor publishes it from there")
    .option("--wireguard-certificate <file>", "replace the WireGuard key whenever this file changes")
    .option("--site <name>", "hosts of one site reach each other at their private addresses")
    .option("--private-address <ip>", "this host's address in its site", (ip) => ipsFlag(ip)[0])
    .option("--direct-ports <ports>", "on a server: the TCP ports that work without WireGuard", portsFlag)
    .option("--tunnel-peer <ips>", "hosts other than nodes and servers that reach pods over VXLAN", ipsFlag, [])
    .option("--server-ip <ips>", "addresses of servers, beside those that the API publishes", ipsFlag, [])
    .option(
      "--virtual-ip <ip>",
      "on a server: the API's virtual IP, if load balancers may use it",
      (ip) => ipsFlag(ip)[0],
    )
    .option("--reserved-ports <ports>", "TCP ports of the control plane, which no Service may take", portsFlag, [])
    .option(
      "--nodeport-addresses <cidrs>",
      "open node ports and hostPorts only on addresses in these ranges; primary: on the node's (default: on all)",
      (value) => (value === "primary" ? value : networksFlag(value)),
    )
    .option("--pod-client-cidrs <cidrs>", "outside networks that may reach pods, cluster IPs and DNS", networksFlag, [])
    .option("--network-policy [boolean]", "enforce NetworkPolicy", booleanFlag, true)
    .option(
      "--healthz-port <port>",
      "port of /healthz on all addresses; the same on every node",
      portFlag,
      componentPorts.proxyHealth,
    )
    .addOption(
      new Option("--sync-period <duration>", "minimum interval of checks for outside changes to rules and routes")
        .argParser(durationFlag)
        .default(10_000, "10s"),
    )
    .option("--state-dir <dir>", "cache here what DNS needs to restart while the API servers are down")
    .option("--host", "this host is not a node: provide access to pods and Services only", false)
    .option("--cleanup", "remove all rules, routes and addresses, restore sysctls, and exit", false);
}

function ipsFlag(value: string): string[] {
  const ips = value === "" ? [] : value.split(",").map((ip) => ip.trim());
  if (!ips.every(isPlainIp)) throw new InvalidArgumentError("Use IP addresses separated by commas.");
  return ips;
}

function cidrsFlag(value: string): string[] {
  const cidrs = value.split(",").flatMap((cidr) => networkCidr(cidr.trim()) ?? []);
  if (new Set(cidrs.map(familyOf)).size !== value.split(",").length) {
    throw new InvalidArgumentError("Use one CIDR per IP family, such as 10.244.0.0/16,fd00:10:244::/56.");
  }
  return cidrs;
}

/** An address stands for itself. */
function networksFlag(value: string): string[] {
  return value.split(",").map((item) => {
    const cidr = networkCidr(item.includes("/") ? item.trim() : hostCidr(item.trim()));
    if (cidr === undefined) throw new InvalidArgumentError("Use CIDRs separated by commas, such as 192.0.2.0/24.");
    return cidr;
  });
}

function domainFlag(value: string): string {
  const domain = value.toLowerCase().replace(/\.$/, "");
  if (!/^[a-z0-9-]{1,63}(\.[a-z0-9-]{1,63})*$/.test(domain))
    throw new InvalidArgumentError("Use a DNS name, such as cluster.local.");
  return domain;
}

/** An IP address without a zone, and so safe to put into a command. */
export function isPlainIp(text: string): boolean {
  return isIP(text) !== 0 && !text.includes("%");
}
