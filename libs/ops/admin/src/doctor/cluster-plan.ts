// What each host tests in `triarch doctor --cluster`, and what the results mean. Pure.
import { componentPorts } from "@triarch/apimachinery";
import { check, type Check, type Probe } from "@triarch/host";
import { addressOf, type ServerEndpoint } from "@triarch/plans";

export interface ProbedNode {
  readonly name: string;
  readonly address: string;
  readonly kubeletPort: number;
  /** Of the pod that serves there; undefined if there is none. */
  readonly podIp: string | undefined;
}

export interface ProbedCluster {
  readonly servers: readonly ServerEndpoint[];
  readonly nodes: readonly ProbedNode[];
  readonly vxlanPort: number;
}

export interface PlannedProbe extends Probe {
  /** The name of the host that it goes to. */
  readonly target: string;
  readonly subject: "port" | "pod";
}

export const podPort = 8080;
/** In a larger cluster each host tests the nodes that follow it by name, so that every node is still tested. */
export const nodesPerHostMax = 32;

export function serverProbes(name: string, cluster: ProbedCluster): readonly PlannedProbe[] {
  const others = cluster.servers.filter((server) => server.name !== name);
  return [
    ...others.flatMap((server) => serverPorts(server, [server.etcdUrl, server.peerUrl])),
    ...followingNodes(name, cluster).flatMap((node) => [...nodeProbes(node), nodePort(node, node.kubeletPort)]),
    ...ownPodProbes(name, cluster),
  ];
}

/** They run in a pod, whose traffic to other hosts has its node's address. */
export function workerProbes(name: string, cluster: ProbedCluster): readonly PlannedProbe[] {
  const others = cluster.servers.filter((server) => server.name !== name);
  return [
    ...others.flatMap((server) => serverPorts(server, [])),
    ...followingNodes(name, cluster).flatMap(nodeProbes),
    ...ownPodProbes(name, cluster),
  ];
}

function serverPorts({ name, apiUrl }: ServerEndpoint, storeUrls: readonly string[]): PlannedProbe[] {
  const [apiPort = 0, ...storePorts] = [apiUrl, ...storeUrls].map((url) => Number(new URL(url).port || 443));
  const common = { kind: "connect", subject: "port", target: name, host: addressOf(apiUrl) } as const;
  return [apiPort, apiPort + 1, ...storePorts].map((port) => ({ ...common, port }));
}

function nodePort({ name, address }: ProbedNode, port: number): PlannedProbe {
  return { kind: "connect", subject: "port", target: name, host: address, port };
}

function nodeProbes(node: ProbedNode): PlannedProbe[] {
  return node.podIp === undefined ? [] : [nodePort(node, componentPorts.proxyHealth), ...podProbes(node)];
}

function ownPodProbes(name: string, { nodes }: ProbedCluster): PlannedProbe[] {
  return nodes.filter((node) => node.name === name).flatMap(podProbes);
}

function podProbes(node: ProbedNode): PlannedProbe[] {
  if (node.podIp === undefined) return [];
  const pod = { subject: "pod", target: node.name, host: node.podIp, port: podPort } as const;
  return [
    { ...pod, kind: "connect" },
    { ...pod, kind: "download" },
  ];
}

function followingNodes(name: string, { nodes }: ProbedCluster): readonly ProbedNode[] {
  const sorted = nodes.toSorted((left, right) => (left.name < right.name ? -1 : 1));
  const ring = [...sorted.filter((node) => node.name > name), ...sorted.filter((node) => node.name < name)];
  return ring.slice(0, nodesPerHostMax);
}

/** One check per target. @param passed in the order of `probes` */
export function pairChecks(
  source: string,
  probes: readonly PlannedProbe[],
  passed: readonly boolean[],
  { vxlanPort }: Pick<ProbedCluster, "vxlanPort">,
): Check[] {
  return [...new Set(probes.map(({ target }) => target))].map((target) => {
    const name = `${source} to ${target}`;
    const own = probes.filter((probe) => probe.target === target);
    const isOwnNode = own.every(({ subject }) => subject === "pod");
    const failed = probes.filter((probe, i) => probe.target === target && passed[i] !== true);
    const problems: (readonly [problem: string, remedy: string])[] = [];
    const ports = failed.filter(({ subject }) => subject === "port").map(({ port }) => `${port}/tcp`);
    if (ports.length > 0)
      problems.push([
        `cannot connect to ${ports.join(", ")}`,
        `check that ${target} runs, and its firewall; \`triarch doctor\` there detects NAT`,
      ]);
    if (failed.some(({ subject, kind }) => subject === "pod" && kind === "connect")) {
      const remedy = isOwnNode
        ? "its own firewall drops the packets; run `triarch doctor` there"
        : `allow ${vxlanPort}/udp between the hosts, and do not use --pod-routing direct in a cloud`;
      problems.push(["pods are unreachable", remedy]);
    } else if (failed.some(({ kind }) => kind === "download")) {
      problems.push([
        "large packets from pods are lost",
        "set the MTU of the hosts' interfaces to that of the network",
      ]);
    }
    const detail = own.some(({ subject }) => subject === "pod") ? "ports, pod traffic, MTU" : "ports";
    if (problems.length === 0) return { name, result: "ok", detail: isOwnNode ? "pod traffic" : detail };
    const joined = (i: 0 | 1): string => problems.map((pair) => pair[i]).join("; ");
    return check(name, false, joined(0), joined(1));
  });
}

/** @param observed the host read its clock at some time between these two readings of the local one */
export function clockCheck(
  host: string,
  hostMs: number,
  observed: { readonly fromMs: number; readonly toMs: number },
): Check {
  const toleranceMs = 2_000;
  const skewMs = hostMs - Math.min(Math.max(hostMs, observed.fromMs), observed.toMs);
  const name = `${host} clock`;
  if (Math.abs(skewMs) <= toleranceMs) return { name, result: "ok", detail: "" };
  return {
    name,
    result: Math.abs(skewMs) > 60_000 ? "failed" : "warning",
    detail: `at least ${Math.floor(Math.abs(skewMs) / 1000)} s ${skewMs > 0 ? "ahead of" : "behind"} this machine`,
    remedy: "synchronize the clocks, for example with `timedatectl set-ntp true`",
  };
}
