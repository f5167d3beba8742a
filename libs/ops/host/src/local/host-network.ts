// The machine's side of a cluster with containers: one bridge that is every node's uplink, one network namespace per
// worker with its own routes and iptables, and the servers' addresses on the bridge. Plans are lists of commands, so that
// they can be read and tested; all names carry the cluster id.
import { advertisedApiPort, namespaceName, networks, type ClusterSpec, type AgentSpec } from "@triarch/host-files";
import { typedSettings } from "@triarch/plans";
import { tryCommand, networkReader, runCommand } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import { formerForwardRule } from "../migrations/local-network.ts";
import { trustInFirewalld } from "./host-firewall.ts";

export type Command = readonly [file: string, ...args: string[]];

const ipForward = "/proc/sys/net/ipv4/ip_forward";
/** The bridge's alias if forwarding was off before. Like the setting, it lasts until the host restarts. */
const enabledForwarding = "triarch enabled ip_forward";

export function bridgeName(clusterId: string): string {
  return `tri${clusterId}`;
}

/** An interface's name has at most 15 characters, so a pool's worker is named by the end of its address. */
function uplinkName(clusterId: string, { name, pool, ip }: AgentSpec): string {
  return `tri${clusterId}${pool === undefined ? name : `p${ip.split(".").at(-1)}`}`;
}

function hostRules(spec: ClusterSpec): readonly (readonly string[])[] {
  const bridge = bridgeName(spec.clusterId);
  const comment = ["-m", "comment", "--comment", `triarch ${spec.clusterId}`];
  const nodes = `${networks.nodePrefix}.0/24`;
  const tunnelPort = String(typedSettings(spec.settings ?? {}).vxlanPort);
  // Docker sets the policy of FORWARD to DROP, and bridged frames pass it too.
  return [
    ["FORWARD", "-i", bridge, ...comment, "-j", "ACCEPT"],
    ["FORWARD", "-o", bridge, "-m", "conntrack", "--ctstate", "RELATED,ESTABLISHED,DNAT", ...comment, "-j", "ACCEPT"],
    // For a firewall such as ufw. Pods have their worker's address here, so only the cluster's own ports are opened.
    ["INPUT", "-i", bridge, "-d", nodes, "-p", "tcp", "--dport", String(advertisedApiPort), ...comment, "-j", "ACCEPT"],
    ["INPUT", "-i", bridge, "-d", nodes, "-p", "udp", "--dport", tunnelPort, ...comment, "-j", "ACCEPT"],
    // Workers masquerade their pods' egress to their own addresses, which are private to this host too.
    [
      "POSTROUTING",
      "-t",
      "nat",
      "-s",
      nodes,
      "!",
      "-o",
      bridge,
      "-m",
      "addrtype",
      "!",
      "--src-type",
      "LOCAL",
      ...comment,
      "-j",
      "MASQUERADE",
    ],
  ];
}

/** Commands that create the network. */
export function setUpPlan(spec: ClusterSpec): readonly Command[] {
  const bridge = bridgeName(spec.clusterId);
  const addresses = [`${networks.nodePrefix}.1`, ...spec.masters.map((server) => server.advertiseIp ?? "")];
  return [
    ["ip", "link", "add", bridge, "type", "bridge"],
    ...addresses.filter((ip) => ip !== "").map((ip): Command => ["ip", "addr", "add", `${ip}/24`, "dev", bridge]),
    ["ip", "link", "set", bridge, "up"],
    ...hostRules(spec).map((rule): Command => ["iptables", "-w", "-I", ...rule]),
    ...spec.workers.flatMap((worker) => workerPlan(spec, worker)),
  ];
}

function workerPlan(spec: ClusterSpec, worker: AgentSpec): readonly Command[] {
  const namespace = namespaceName(spec.clusterId, worker.name);
  const uplink = uplinkName(spec.clusterId, worker);
  const inside = (...args: string[]): Command => ["ip", "-n", namespace, ...args];
  return [
    ["ip", "netns", "add", namespace],
    ["ip", "link", "add", uplink, "type", "veth", "peer", "name", "eth0", "netns", namespace],
    ["ip", "link", "set", uplink, "master", bridgeName(spec.clusterId), "up"],
    inside("link", "set", "lo", "up"),
    inside("addr", "add", `${worker.ip}/24`, "dev", "eth0"),
    inside("link", "set", "eth0", "up"),
    inside("route", "add", "default", "via", `${networks.nodePrefix}.1`),
    ["ip", "netns", "exec", namespace, "sh", "-c", `echo 1 > ${ipForward}`],
  ];
}

/** Commands that delete the network. Each fails if its object does not exist. */
export function tearDownPlan(spec: ClusterSpec): readonly Command[] {
  return [
    ...[...hostRules(spec), formerForwardRule(spec.clusterId, bridgeName(spec.clusterId))].map((rule): Command => [
      "iptables",
      "-w",
      "-D",
      ...rule,
    ]),
    ...spec.workers.flatMap((worker) => agentTearDownPlan(spec, worker)),
    ["ip", "link", "del", bridgeName(spec.clusterId)],
  ];
}

function agentTearDownPlan({ clusterId }: ClusterSpec, worker: AgentSpec): readonly Command[] {
  return [
    ["ip", "netns", "del", namespaceName(clusterId, worker.name)],
    ["ip", "link", "del", uplinkName(clusterId, worker)],
  ];
}

/** Connects one more worker to the bridge. The worker before it may have had its address. */
export async function setUpAgentNetwork(platform: Platform, spec: ClusterSpec, worker: AgentSpec): Promise<void> {
  for (const [file, ...args] of workerPlan(spec, worker)) await runCommand(file, args, { timeoutMs: 15_000, platform });
  await tryCommand("ip", ["neigh", "flush", "to", worker.ip, "dev", bridgeName(spec.clusterId)], { platform });
}

export async function tearDownAgentNetwork(platform: Platform, spec: ClusterSpec, worker: AgentSpec): Promise<void> {
  for (const [file, ...args] of agentTearDownPlan(spec, worker))
    await tryCommand(file, args, { timeoutMs: 15_000, platform });
}

/** @throws CommandError of the first command that failed. `tearDownNetwork` removes what was created until then */
export async function setUpNetwork(platform: Platform, spec: ClusterSpec): Promise<void> {
  for (const [file, ...args] of setUpPlan(spec)) await runCommand(file, args, { timeoutMs: 15_000, platform });
  await trustInFirewalld(platform, bridgeName(spec.clusterId), true);
  if ((await platform.files.readFile(ipForward, "utf8")).trim() !== "0") return;
  await runCommand("ip", ["link", "set", bridgeName(spec.clusterId), "alias", enabledForwarding], { platform });
  await platform.files.writeFile(ipForward, "1");
}

/** Undoes `setUpNetwork`, also a partial one. */
export async function tearDownNetwork(platform: Platform, spec: ClusterSpec): Promise<void> {
  const [bridge] = await networkReader(platform)
    .links("dev", bridgeName(spec.clusterId))
    .catch(() => []);
  if (bridge?.ifalias === enabledForwarding) await platform.files.writeFile(ipForward, "0");
  if (bridge !== undefined) await trustInFirewalld(platform, bridgeName(spec.clusterId), false);
  for (const [file, ...args] of tearDownPlan(spec)) await tryCommand(file, args, { timeoutMs: 15_000, platform });
}

/** Cluster ids of triarch bridges on this machine. */
export async function bridgesPresent(platform: Platform): Promise<readonly string[]> {
  const bridges = await networkReader(platform).links("type", "bridge");
  return bridges.flatMap(({ ifname }) => /^tri([0-9a-f]{6})$/.exec(ifname)?.[1] ?? []);
}
