// What this host's kernel shows about the pod network. It is read only after a probe has failed.
import { tunnelName } from "@triarch/cni";
import { hostNames, networkReader, readCommand } from "@triarch/machine";
import { containsAddress, familyOf, policyChain } from "@triarch/packet-rules";
import type { Platform } from "@triarch/platform";
import type { ProxyFlags } from "../flags.ts";
import { firstResponding, gatewayOf } from "./pod-knock.ts";
import { reportedPodsMax, type PodReport, type RouteKind } from "./verdict.ts";

const bridgeName = hostNames.podBridge;
const testedPodsMax = 8;
const localTimeoutMs = 250;

/** @param ips this node's endpoints in `cidr` */
export async function inspectOwnPods(
  platform: Platform,
  { healthzPort: port, networkPolicy }: Pick<ProxyFlags, "healthzPort" | "networkPolicy">,
  cidr: string,
  ips: readonly string[],
): Promise<PodReport> {
  // If another program enforces the policies, any pod may be isolated.
  const isolated = networkPolicy ? await isolatedRanges(platform, cidr) : [cidr];
  const open = ips.filter((ip) => !isolated.some((range) => containsAddress(range, ip)));
  const tested = [...new Set([...open, ...ips])].slice(0, testedPodsMax);
  const knocks = await Promise.all(tested.map((host) => firstResponding(platform, [{ host, port }], localTimeoutMs)));
  const alive = knocks.flatMap((target) => target?.host ?? []);
  if (alive.length === 0)
    return { pods: [], hasGateway: false, fault: (await isBridgeBroken(platform, cidr)) ? "bridgeDown" : undefined };
  const sysctl = familyOf(cidr) === "IPv4" ? "ipv4/ip_forward" : "ipv6/conf/all/forwarding";
  const pods = alive.filter((ip) => open.includes(ip)).slice(0, reportedPodsMax);
  const holdsGateway =
    platform.os.networkInterfaces()[bridgeName]?.some(({ address }) => address === gatewayOf(cidr)) === true;
  return {
    pods,
    // Beside pods, the gateway only tells causes apart. Without them, its silence decides.
    hasGateway: holdsGateway && (pods.length > 0 || !(await hasForeignInputChain(platform))),
    fault:
      (await platform.files.readFile(`/proc/sys/net/${sysctl}`, "utf8")).trim() === "0" ? "forwardingOff" : undefined,
  };
}

/** Our rules admit probes of the gateway, but cannot override a table of nftables other than those of iptables. */
async function hasForeignInputChain(platform: Platform): Promise<boolean> {
  const chains = await networkReader(platform)
    .nftChains()
    .catch(() => []);
  return chains.some(({ family, table, hook }) => {
    const isOfIptables = ["ip", "ip6"].includes(family) && ["filter", "nat", "mangle", "security"].includes(table);
    return hook === "input" && !isOfIptables;
  });
}

/** From the kernel, whose rules may lag behind the policies. */
async function isolatedRanges(platform: Platform, cidr: string): Promise<string[]> {
  const rules = await readCommand(
    familyOf(cidr) === "IPv4" ? "iptables" : "ip6tables",
    ["-w", "1", "-S", policyChain],
    {
      platform,
    },
  );
  return [...rules.matchAll(/(?<!!) -d (\S+)/g)].map(([, range = ""]) => range);
}

/** False without pod interfaces: after a reboot, the endpoints are merely out of date. */
async function isBridgeBroken(platform: Platform, cidr: string): Promise<boolean> {
  const kernel = networkReader(platform);
  const links = await kernel.links("type", "veth");
  // The bridge plugin's names. Those of Docker are shorter.
  const ports = links.filter(({ ifname }) => /^veth[\da-f]{8}$/.test(ifname));
  if (!ports.some(({ master }) => master === bridgeName)) return ports.some(({ master }) => master === undefined);
  const routes = await kernel.routes(familyOf(cidr), cidr);
  return !routes.some(({ dev }) => dev === bridgeName);
}

/** How the kernel routes to the pod range of the node that has these addresses. */
export async function routeKindTo(platform: Platform, cidr: string, nodeIps: readonly string[]): Promise<RouteKind> {
  const route = await networkReader(platform)
    .routeTo(gatewayOf(cidr))
    .catch(() => undefined);
  if (route?.dev === tunnelName) return "tunnel";
  if (route?.dev === hostNames.wireGuard) return "wireGuard";
  return nodeIps.includes(route?.gateway ?? "") ? "direct" : "noRoute";
}
