// Networks of this machine that lie in the cluster's ranges: a VPN, a LAN, or what an earlier cluster has left.
import { containsAddress } from "@triarch/apimachinery";
import { routeProtocol } from "@triarch/cni";
import type { HostOutline } from "@triarch/host-files";
import { clusterNetworks, typedSettings } from "@triarch/plans";
import { NetworkReader } from "@triarch/machine";
import { advisory, check, type Check } from "../check.ts";
import type { RunProgram } from "./firewall-checks.ts";
import { podBridge } from "../../network/pod-bridge.ts";
import { checkPolicyRoutes, isInMainTable } from "./policy-routes.ts";

const clusterDevice = /^(cni\d|flannel|cali|tunl|vxlan\.calico|cilium_|kube-|weave)/;

/**
 * @param isNew the host has never run, so not even the pods' bridge is its own
 * @returns only findings
 */
export async function checkForeignRoutes(
  { address, settings }: HostOutline,
  { isNew, run }: { readonly isNew: boolean; readonly run: RunProgram },
): Promise<readonly Check[]> {
  const hasProvider = typedSettings(settings).kubeletArg.some((arg) => arg.includes("cni-conf-dir="));
  if (hasProvider || typedSettings(settings).podRouting === "none") return [];
  const reader = new NetworkReader(run);
  const listings = (["IPv4", "IPv6"] as const).map((family) => reader.routes(family, "table", "all").catch(() => []));
  const routes = (await Promise.all(listings)).flat();
  const byDevice = new Map<string, Check>();
  // In one table, an overlap cuts off either the pods or the other network, whichever route wins.
  for (const { dst, dev, protocol } of routes.filter(isInMainTable)) {
    if (dev === undefined || protocol === String(routeProtocol)) continue;
    const flag = clusterNetworks(settings).find(({ cidrs }) => isInside(dst, cidrs))?.name;
    // The bridge plugin rejects a bridge with any other address.
    const isForeign = dev === podBridge ? isNew && !dst.startsWith("fe80:") : flag !== undefined;
    if (isForeign) byDevice.set(dev, advisory(clusterDevice.test(dev) ? leftOver(dev, dst) : overlap(dev, dst, flag)));
  }
  const ranges = clusterNetworks(settings).flatMap(({ name, cidrs }) =>
    cidrs.map((cidr) => ({ cidr, flag: name, routes: routes.filter(({ dst }) => isInside(dst, [cidr])) })),
  );
  const diverted = await Promise.all(ranges.map((range) => checkPolicyRoutes(reader, range, address)));
  return [...byDevice.values(), ...diverted.flat()];
}

/** A wider route, such as the default one, yields to the cluster's in the same table. */
function isInside(destination: string, ranges: readonly string[]): boolean {
  const [address = "", length = "128"] = destination.split("/");
  return ranges.some((range) => containsAddress(range, address) && Number(length) >= Number(range.split("/")[1]));
}

function leftOver(device: string, destination: string): Check {
  const problem = `another cluster's interface ${device} has a route to ${destination}, which can leave pods without a network`;
  return check(
    `interface ${device}`,
    false,
    problem,
    `uninstall that cluster, and run \`ip link delete ${device}\` or reboot`,
  );
}

function overlap(device: string, destination: string, flag = "cluster-cidr"): Check {
  const problem = `this machine reaches ${destination} through ${device}, and that is inside --${flag}`;
  return check(
    `interface ${device}`,
    false,
    problem,
    `remove that route, or create the cluster with another --${flag}`,
  );
}
