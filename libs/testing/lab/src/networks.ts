// The networks between a lab's machines, as commands for the router and files for systemd-networkd. The router has no
// route to pods, and none out of the lab. In the first three, a machine has a private address, and a public one on eth1.
//
//   subnet        eth0 is in one subnet with the others, and has the default route
//   routed        eth0 has a /32 address and a small MTU, and reaches only the router, as in many clouds
//   vpn           vpn0 is a tunnel over the public network. It comes late in the boot, and is gone while vpn.service is stopped
//   two-subnets   eth0 is the only interface, and its address chooses one of two subnets that the router joins
import { assertDefined } from "@triarch/base";
import type { NetworkNamespace } from "./namespace.ts";

export type Network = "subnet" | "routed" | "vpn" | "two-subnets";

/** How one machine is connected. */
export interface Attachment {
  readonly address: string;
  readonly publicAddress: string;
  readonly nameServer: string;
  /** By path in the machine. */
  readonly files: Readonly<Record<string, string>>;
  /** Those of `files` that start at boot. */
  readonly units: readonly string[];
  /** Where its cables end. */
  readonly router: NetworkNamespace;
  /** That router's bridge for each interface of the machine. */
  readonly bridges: Readonly<Record<string, string>>;
  /** That router's commands after a cable has been added to a bridge. */
  readonly portScript: (cable: { readonly port: string; readonly bridge: string }) => string;
}

export interface SubnetAttachment extends Attachment {
  /** The commands that replace `files` on a machine without systemd-networkd. */
  readonly script: string;
}

/** Ranges for documentation. */
export const [privatePrefix, publicPrefix] = ["192.0.2", "203.0.113"];
export const privateRange = `${privatePrefix}.0/24`;
const gateway = `${privatePrefix}.1`;
export const publicGateway = `${publicPrefix}.1`;
const twoSubnets = [
  { bridge: "net0", prefix: privatePrefix },
  { bridge: "net1", prefix: "198.51.100" },
];
const smallMtu = 1280;
const tunnel = `mtu ${smallMtu} type vxlan id 99 dstport 4789`;
const vpnDelaySeconds = 3;

export function attachmentTo(
  router: NetworkNamespace,
  { network, address, machineNumber }: { network: Network; address: string; machineNumber: number },
): Attachment {
  if (network === "two-subnets") return subnetAttachment(router, address);
  return {
    address,
    publicAddress: publicAddressOf(address),
    nameServer: gateway,
    files: networkFiles(network, address, machineNumber),
    units: network === "vpn" ? ["vpn.service"] : [],
    router,
    bridges: network === "vpn" ? { eth1: "public" } : { eth0: "private", eth1: "public" },
    portScript: ({ port, bridge }) => portScript(network, { port, bridge, address }),
  };
}

/** To the network `two-subnets`. */
export function subnetAttachment(router: NetworkNamespace, address: string): SubnetAttachment {
  const { bridge, prefix } = assertDefined(
    twoSubnets.find((subnet) => address.startsWith(`${subnet.prefix}.`)),
    `${address} is in one of the two subnets`,
  );
  return {
    address,
    publicAddress: address,
    nameServer: `${prefix}.1`,
    files: networkdFile("eth0", `Address=${address}/24\nGateway=${prefix}.1`),
    script: `ip link set lo up
      ip address add ${address}/24 dev eth0
      ip link set eth0 up
      ip route add default via ${prefix}.1`,
    units: [],
    router,
    bridges: { eth0: bridge },
    portScript: () => "",
  };
}

function publicAddressOf(privateAddress: string): string {
  return privateAddress.replace(privatePrefix, publicPrefix);
}

/** It survives a reboot, as that of a network card does. */
export function macAddressOf(machineNumber: number, link: string): string {
  const bytes = [2, 0, 0, Number(link.at(-1)), machineNumber >> 8, machineNumber & 0xff];
  return bytes.map((byte) => byte.toString(16).padStart(2, "0")).join(":");
}

export function routerScript(network: Network): string {
  return `sysctl -qw net.ipv4.ip_forward=1 net.ipv4.conf.all.send_redirects=0 net.ipv4.conf.default.send_redirects=0
    ip link set lo up
    ${routerLinks(network).join("\n")}`;
}

function routerLinks(network: Network): string[] {
  // Without an address of its own, a bridge changes it whenever a machine comes or goes.
  const link = (name: string, number: number, prefix: string, kind = "type bridge"): string =>
    `ip link add name ${name} address 02:00:00:0${number}:00:00 ${kind}
    ip address add ${prefix}.1/24 dev ${name}
    ip link set dev ${name} up`;
  if (network === "two-subnets") return twoSubnets.map(({ bridge, prefix }, index) => link(bridge, index, prefix));
  const privateKind = {
    subnet: "type bridge",
    routed: `mtu ${smallMtu} type bridge`,
    vpn: `${tunnel} local ${publicGateway}`,
  }[network];
  return [link("public", 1, publicPrefix), link("private", 0, privatePrefix, privateKind)];
}

function portScript(
  network: Network,
  { port, bridge, address }: { port: string; bridge: string; address: string },
): string {
  if (network === "vpn") return `bridge fdb append 00:00:00:00:00:00 dev private dst ${publicAddressOf(address)}`;
  if (network === "routed" && bridge === "private")
    return `ip link set dev ${port} mtu ${smallMtu}; bridge link set dev ${port} isolated on`;
  return "";
}

function networkFiles(
  network: Exclude<Network, "two-subnets">,
  address: string,
  machineNumber: number,
): Record<string, string> {
  const publicLink = networkdFile(
    "eth1",
    `Address=${publicAddressOf(address)}/24\n[Route]\nGateway=${publicGateway}\nMetric=100`,
  );
  switch (network) {
    case "subnet":
      return { ...publicLink, ...networkdFile("eth0", `Address=${address}/24\nGateway=${gateway}`) };
    case "routed": {
      const route = `[Route]\nDestination=${privateRange}\nGateway=${gateway}\nGatewayOnLink=yes`;
      return {
        ...publicLink,
        ...networkdFile("eth0", `Address=${address}/32\n${route}\n[Link]\nMTUBytes=${smallMtu}`),
      };
    }
    case "vpn":
      return { ...publicLink, "/etc/systemd/system/vpn.service": vpnUnit(address, machineNumber) };
  }
}

export function networkdFile(link: string, settings: string): Record<string, string> {
  const content = `[Match]\nName=${link}\n[Network]\nLinkLocalAddressing=no\nIPv6AcceptRA=no\n${settings}\n`;
  return { [`/etc/systemd/network/${link}.network`]: content };
}

/** Like Tailscale's, it is no part of network-online.target. */
function vpnUnit(address: string, machineNumber: number): string {
  return `[Unit]
After=network-online.target
Wants=network-online.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=sleep ${vpnDelaySeconds}
ExecStart=ip link add vpn0 address ${macAddressOf(machineNumber, "vpn0")} ${tunnel} remote ${publicGateway}
ExecStart=ip address add ${address}/32 dev vpn0
ExecStart=ip link set vpn0 up
ExecStart=ip route add ${privateRange} via ${gateway} dev vpn0 onlink
ExecStop=ip link delete vpn0
[Install]
WantedBy=multi-user.target
`;
}
