// Applies a routing plan with `ip` and `bridge`, changing only what differs from the kernel's state.
import { hostNames, networkReader, tryCommand } from "@triarch/machine";
import type { IpFamily } from "@triarch/apimachinery";
import { systemPlatform } from "@triarch/platform";
import { listLinks, type Link } from "./links.ts";
import {
  planRouting,
  tunnelName,
  tunnelPort,
  type Route,
  type RoutingInput,
  type RoutingPlan,
} from "./routing-plan.ts";

/** Marks our routes in the kernel's table, so that only they are ever removed. */
export const routeProtocol = hostNames.routeProtocol;

type Tunnel = NonNullable<RoutingPlan["tunnel"]>;

const tunnelId = 98;
const kernel = networkReader(systemPlatform);

/**
 * @param listed the links, if the caller has just read them
 * @returns what could not be done; everything else is applied
 */
export async function syncRouting(input: RoutingInput, listed?: readonly Link[]): Promise<string[]> {
  const links = listed ?? (await listLinks());
  const { tunnel, routes, problems } = planRouting(input, links);
  const device = links.find((link) => link.name === tunnelName);
  const settings = device && (await kernel.linkDetails(tunnelName))?.linkinfo?.info_data;
  const failures = await batch("ip", deviceCommands(tunnel, device && { ...settings, ...device }, input));
  if (tunnel !== undefined && failures.length === 0) failures.push(...(await syncTunnelPeers(tunnel, input.families)));
  // WireGuard has IPv4 routes in every cluster, and IPv6 routes between hosts with IPv6 addresses.
  const families = new Set<IpFamily>(input.families);
  for (const { dst } of routes) families.add(dst.includes(":") ? "IPv6" : "IPv4");
  const present = await Promise.all([...families].map(ownRoutes));
  failures.push(...(await batch("ip", difference("route", present.flat().map(routeText), routes.map(routeText)))));
  return [...problems, ...failures];
}

/** The routes that carry our protocol number. */
export function ownRoutes(family: IpFamily): Promise<readonly Route[]> {
  return kernel.ip<Route>(
    family === "IPv4" ? "-4" : "-6",
    "route",
    "show",
    "table",
    "all",
    "proto",
    `${routeProtocol}`,
  );
}

function routeText({ dst, gateway, dev, metric = 0, type, table, prefsrc, metrics }: Route): string {
  // The kernel reports IPv6's default metric of 1024 even if none was set.
  const priority = metric === 1024 ? 0 : metric;
  const target = type === "unreachable" ? `${type} ${dst}` : dst;
  const device = type === "unreachable" ? undefined : dev;
  // Kernels before 5.14 apply only a locked MTU to forwarded packets.
  const options = Object.entries({ via: gateway, dev: device, table, src: prefsrc, "mtu lock": metrics?.[0]?.mtu });
  const words = options.flatMap(([name, value]) => (value === undefined ? [] : [name, value]));
  return [target, ...words, "proto", routeProtocol, "metric", priority].join(" ");
}

function deviceCommands(
  tunnel: Tunnel | undefined,
  device: (Link & { readonly port?: number; readonly id?: number; readonly local?: string }) | undefined,
  { families, tunnelPort: port = tunnelPort }: RoutingInput,
): string[] {
  const remove = device === undefined ? [] : [`link del ${tunnelName}`];
  if (tunnel === undefined) return remove;
  const { own, mtu } = tunnel;
  const addresses = families.map((family) => own.addresses[family]);
  if (
    device?.mtu === mtu &&
    device.port === port &&
    device.id === tunnelId &&
    device.local === own.ip &&
    device.mac === own.mac &&
    addresses.every((ip) => device.addresses.some((address) => address.ip === ip))
  ) {
    return device.isUp === true ? [] : [`link set ${tunnelName} up`];
  }
  return [
    ...remove,
    `link add ${tunnelName} address ${own.mac} mtu ${mtu} up type vxlan id ${tunnelId} local ${own.ip} dstport ${port} nolearning`,
    ...addresses.map((ip) => `address add ${ip} dev ${tunnelName}${ip.includes(":") ? " nodad" : ""}`),
  ];
}

async function syncTunnelPeers({ peers }: Tunnel, families: readonly IpFamily[]): Promise<string[]> {
  const neighbour = (ip: string, mac: string): string => `${ip} lladdr ${mac} dev ${tunnelName} nud permanent`;
  const forwarding = (mac: string, ip: string): string => `${mac} dev ${tunnelName} dst ${ip}`;
  const neighbours = await kernel.neighbours(tunnelName, "permanent");
  const entries = await kernel.forwardingEntries(tunnelName);
  const neighbourEdits = difference(
    "neigh",
    neighbours.map(({ dst, lladdr }) => neighbour(dst, lladdr)),
    peers.flatMap(({ addresses, mac }) => families.map((family) => neighbour(addresses[family], mac))),
  );
  const forwardingEdits = difference(
    "fdb",
    entries.map(({ mac, dst }) => forwarding(mac, dst)),
    peers.map(({ mac, ip }) => forwarding(mac, ip)),
  );
  return [...(await batch("ip", neighbourEdits)), ...(await batch("bridge", forwardingEdits))];
}

/** Uses `add`, not `replace`, for routes: another program's route to the same range is reported and left in place. */
function difference(object: "route" | "neigh" | "fdb", present: string[], wanted: string[]): string[] {
  const [before, after] = [new Set(present), new Set(wanted)];
  return [
    ...[...before].filter((entry) => !after.has(entry)).map((entry) => `${object} del ${entry}`),
    ...[...after]
      .filter((entry) => !before.has(entry))
      .map((entry) => `${object} ${object === "route" ? "add" : "replace"} ${entry}`),
  ];
}

/** Runs all commands, also after one fails, and returns the errors. */
async function batch(program: "ip" | "bridge", commands: readonly string[]): Promise<string[]> {
  if (commands.length === 0) return [];
  const { exitCode, stderr } = await tryCommand(program, ["-force", "-batch", "-"], {
    input: `${commands.join("\n")}\n`,
    platform: systemPlatform,
  });
  return exitCode === 0
    ? []
    : [stderr.trim().replace(/-:(\d+)/g, (_, line) => `(${program} ${commands[Number(line) - 1]})`)];
}
