// Host firewalls that would block the cluster. The results are warnings: rules can allow traffic in ways not read here.
import { isIPv6 } from "node:net";
import { componentPorts, containsAddress, isBehindRouter } from "@triarch/apimachinery";
import {
  hasWorker,
  managesNetwork,
  placeOf,
  tunnelPortOf,
  usesWireGuard,
  supervisorPort,
  type HostOutline,
  nodeFailoverMs,
} from "@triarch/host-files";
import { clusterNetworks, typedSettings } from "@triarch/plans";
import type { RunProgram } from "@triarch/machine";
import { advisory, check, type Check } from "../check.ts";
import type { ProbeResults } from "../probe-results.ts";

export type { RunProgram };

/** The source addresses of hosts inside the VXLAN tunnel. */
const tunnelRange = "240.0.0.0/4";

/** What other hosts connect to, as `PORT/PROTOCOL`. */
export function inboundPorts(host: HostOutline): readonly string[] {
  const { role, settings } = host;
  const { port: apiPort, etcdPort, peerPort, kubeletPort, vxlanPort, podRouting } = typedSettings(settings);
  if (usesWireGuard(settings) && managesNetwork(host)) {
    // Everything else arrives in the tunnel.
    const ports = [...(placeOf(host).directPorts ?? []).map((port) => `${port}/tcp`), `${tunnelPortOf(settings)}/udp`];
    return isBehindRouter(host) ? [] : ports;
  }
  const tcp = [
    ...(role === "server" ? [apiPort, etcdPort, peerPort] : []),
    ...[supervisorPort(host) ?? []].flat(),
    ...(hasWorker(host) ? [kubeletPort, componentPorts.proxyHealth] : []),
    ...(hasWorker(host) && nodeFailoverMs(settings) !== undefined ? [componentPorts.guard] : []),
  ];
  const hasTunnel = managesNetwork(host) && podRouting !== "direct" && podRouting !== "none";
  return [...tcp.map((port) => `${port}/tcp`), ...(hasTunnel ? [`${vxlanPort}/udp`] : [])];
}

/** Those to which no probe has connected. */
export function unprovenPorts(host: HostOutline, { inbound }: ProbeResults): readonly string[] {
  return inboundPorts(host).filter((port) => inbound?.get(port) !== true);
}

/** firewalld has its own nftables table, so it rejects packets that kube-proxy's rules have accepted. */
export async function checkFirewalld(
  host: HostOutline,
  run: RunProgram,
  probed: ProbeResults,
): Promise<readonly Check[]> {
  const firewallCmd = async (...args: string[]): Promise<string[]> =>
    (await run("firewall-cmd", args)).stdout.split(/\s+/);
  if ((await run("firewall-cmd", ["--state"])).exitCode !== 0) return [];
  const trusted = await firewallCmd("--zone=trusted", "--list-sources");
  const clusterRanges = clusterNetworks(host.settings).flatMap(({ cidrs }) => cidrs);
  const ranges = (managesNetwork(host) ? [...clusterRanges, tunnelRange] : []).filter(
    (cidr) => !trusted.includes(cidr),
  );
  const trustsHosts = trusted.some((cidr) => cidr.includes("/") && containsAddress(cidr, host.address));
  const open = await firewallCmd("--list-ports");
  const ports = trustsHosts
    ? []
    : unprovenPorts(host, probed).filter((port) => !open.some((rule) => coversPort(rule, port)));
  const sources = [...ranges, ...(ports.length > 0 ? [hostsPlaceholder(host)] : [])];
  const additions = sources.map((cidr) => `--add-source=${cidr}`).join(" ");
  const problem = `firewalld is running and does not allow ${[...ranges, ...ports].join(", ")}`;
  const remedy = `firewall-cmd --permanent --zone=trusted ${additions} && firewall-cmd --reload`;
  return [advisory(check("firewalld", sources.length === 0, problem, remedy))];
}

/** ufw uses iptables, where kube-proxy's rules come first, so only the ports between hosts need rules. */
export async function checkUfw(host: HostOutline, run: RunProgram, probed: ProbeResults): Promise<readonly Check[]> {
  const { stdout } = await run("ufw", ["status", "verbose"]);
  if (!stdout.startsWith("Status: active")) return [];
  const rules = [...stdout.matchAll(/^(\S+).*? +(?:ALLOW|LIMIT) IN /gm)].map(([, target = ""]) => target);
  const allowsAll = stdout.includes("allow (incoming)") || rules.includes("Anywhere");
  const closed = unprovenPorts(host, probed).filter(
    (port) => !allowsAll && !rules.some((rule) => coversPort(rule, port)),
  );
  const problem = `ufw is active and does not allow ${closed.join(", ")}`;
  return [advisory(check("ufw", closed.length === 0, problem, `ufw allow from ${hostsPlaceholder(host)}`))];
}

export function hostsPlaceholder({ address }: HostOutline): string {
  return isIPv6(address) ? "HOSTS_PREFIX" : "HOSTS_SUBNET";
}

/** @param rule such as `6443`, `2379-2380/tcp` or `80,6443:6444/tcp` */
export function coversPort(rule: string, wanted: string): boolean {
  const [port, protocol] = wanted.split("/");
  const [ranges = "", ruleProtocol = protocol] = rule.split("/");
  const includes = (range: string): boolean => {
    const [first = NaN, last = first] = range.split(/[-:]/).map(Number);
    return first <= Number(port) && Number(port) <= last;
  };
  return ruleProtocol === protocol && ranges.split(",").some(includes);
}
