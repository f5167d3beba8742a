// A network namespace lets a file with fixed ports, addresses or iptables rules run beside others.
import { spawnSync } from "node:child_process";

/** From the ranges for documentation. Programs detect the machine's address by its default route, which leads nowhere. */
const setUp = [
  "ip link set lo up",
  "ip link add eth0 type veth peer name eth0-peer",
  "ip address add 192.0.2.2/24 dev eth0",
  "ip link set eth0-peer up",
  "ip link set eth0 up",
  "ip route add default via 192.0.2.1",
];

/** The command keeps its process id. */
export function inOwnNetwork(command: readonly string[]): string[] {
  return ["unshare", "--net", "sh", "-ec", [...setUp, 'exec "$@"'].join("; "), "-", ...command];
}

/** False without Linux, root or iproute2. */
export function canMakeNetworks(): boolean {
  const [file = "", ...args] = inOwnNetwork(["true"]);
  return spawnSync(file, args).status === 0;
}
