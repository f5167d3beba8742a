// Collects what `triarch status` shows: processes from the supervisor, members from the etcd ports, and Lease holders and
// nodes from the API. A part that does not respond within two seconds is reported as a problem.
import type { Lease, Node } from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { connectEtcd } from "@triarch/etcd-grpc";
import {
  certificateStates,
  connectWith,
  etcdTls,
  kubeconfigOf,
  serversOf,
  topologyOf,
  type ClusterPaths,
  type ClusterSpec,
  type HostSpec,
  type Topology,
} from "@triarch/data-dir";
import { messageOf } from "@triarch/operation";
import { SupervisorClient, type ProcessStatus } from "@triarch/supervisor";
import { memberProblems, queryMembers, responseTimeoutMs, type MemberStatus } from "./members.ts";
import type { ScheduleReport } from "./snapshots.ts";

/** A join requires the clocks to agree this well. */
const clockSkewMaxMs = 60_000;

export interface ClusterStatus {
  readonly clusterId: string;
  readonly runtime: string;
  readonly members: readonly MemberStatus[];
  readonly components: readonly { readonly name: string; readonly holder: string; readonly renewedAt: string }[];
  readonly nodes: readonly {
    readonly name: string;
    readonly ready: boolean;
    readonly internalIp: string;
    readonly podCidr: string;
    readonly runtime: string;
    /** Last renewal of the node's lease; empty: none. */
    readonly renewedAt: string;
  }[];
  readonly processes: readonly Pick<ProcessStatus, "name" | "pid" | "state" | "restarts">[];
  /** Undefined: no member responded. */
  readonly snapshots: ScheduleReport | undefined;
  /** What is wrong, with the remedy. */
  readonly problems: readonly string[];
}

/** An agent's status has only its processes and its own node. */
export async function collectStatus(spec: ClusterSpec | HostSpec, paths: ClusterPaths): Promise<ClusterStatus> {
  const problems: string[] = [];
  const topology = topologyOf({ spec, paths });
  const processes = await processStatuses(paths, "role" in spec ? spec.role : "up", problems);
  const isAgent = topology.masters.length === 0;
  const isStopped = processes.length === 0 && !("role" in spec);
  const members = isAgent ? [] : await memberStatuses(spec, paths, processes, isStopped ? [] : problems);
  const hasLeader = members.some(({ role }) => role === "leader");
  const [{ components = [], nodes = [] } = {}, snapshots] = await Promise.all([
    isAgent || hasLeader ? apiStatus(topology, problems) : undefined,
    snapshotStatus(paths, members, problems),
  ]);
  problems.push(...(await certificateProblems(topology, Date.now())));
  return {
    clusterId: spec.clusterId,
    runtime: topology.runtime,
    members,
    components,
    nodes,
    processes,
    snapshots,
    problems,
  };
}

async function processStatuses(
  paths: ClusterPaths,
  command: string,
  problems: string[],
): Promise<ClusterStatus["processes"]> {
  const supervisor = new SupervisorClient(paths);
  const supervised = await supervisor.status();
  if (supervised !== undefined) {
    for (const { name, state, lastExit, logFile } of supervised)
      if (state === "backoff") problems.push(`${name} exited (${lastExit}); see ${logFile}`);
    return supervised.map(({ name, pid, state, restarts }) => ({ name, pid, state, restarts }));
  }
  const orphans = await supervisor.liveProcesses();
  problems.push(
    orphans.length === 0
      ? `triarch is not running in ${paths.root}; start it with \`triarch ${command}\``
      : `the supervisor is gone, and ${orphans.length} processes are still running unsupervised; \`triarch ${command}\` restarts them and \`triarch down\` stops them`,
  );
  return orphans.map(({ name, pid }) => ({ name, pid, state: "running", restarts: 0 }));
}

async function certificateProblems(topology: Topology, nowMs: number): Promise<readonly string[]> {
  const graceMs = 60_000;
  const overdue = (await certificateStates(topology, nowMs)).filter(
    ({ state, renewsAtMs }) => state === "expired" || (state === "due" && nowMs > renewsAtMs + graceMs),
  );
  return overdue.length === 0
    ? []
    : [`${overdue.length} certificates are expired or overdue for renewal; see \`triarch certs check\``];
}

async function snapshotStatus(
  paths: ClusterPaths,
  members: readonly MemberStatus[],
  problems: string[],
): Promise<ScheduleReport | undefined> {
  const member = members.find(({ role }) => role === "leader");
  if (member === undefined) return undefined;
  const client = connectEtcd({ url: member.etcdUrl, tls: await etcdTls(paths), timeoutMs: responseTimeoutMs });
  try {
    const { readSchedule } = await import("./snapshots.ts");
    return await readSchedule(client);
  } catch (error) {
    problems.push(`the snapshot schedule cannot be read: ${messageOf(error)}`);
    return undefined;
  } finally {
    await client.close();
  }
}

/** Queries the members and appends what is wrong with them to `problems`. */
export async function memberStatuses(
  spec: ClusterSpec | HostSpec,
  paths: ClusterPaths,
  processes: ClusterStatus["processes"],
  problems: string[],
): Promise<readonly MemberStatus[]> {
  const { masters } = topologyOf({ spec, paths });
  const pidOf = (member: string): number | undefined => {
    const master = masters.find(({ name }) => name === member);
    return processes.find(({ name }) => name === master?.process)?.pid;
  };
  const members = await queryMembers(serversOf({ spec }), await etcdTls(paths), pidOf);
  problems.push(...memberProblems(members));
  return members;
}

type ApiStatus = Pick<ClusterStatus, "components" | "nodes">;

async function apiStatus({ paths, masters, workers }: Topology, problems: string[]): Promise<ApiStatus | undefined> {
  const name = masters.length === 0 ? workers[0]?.name : undefined;
  const client = await connectWith(
    kubeconfigOf(paths, name === undefined ? "admin" : `${name}-kubelet`),
    "triarch-status",
    responseTimeoutMs,
  );
  try {
    if (name === undefined) return await componentsAndNodes(client);
    const [node, lease] = await Promise.all([
      client.get<Node>(resourceRefs.nodes, { name }),
      client.get<Lease>(resourceRefs.leases, { namespace: "kube-node-lease", name }),
    ]);
    return { components: [], nodes: [nodeStatus(node, lease)] };
  } catch (error) {
    problems.push(`cannot read from the API: ${messageOf(error)}`);
    return undefined;
  } finally {
    await client.close();
  }
}

/** The holders of the components' Leases, and every node. */
export async function componentsAndNodes(client: KubeClient): Promise<ApiStatus> {
  const leasesIn = async (namespace: string) =>
    new Map(
      (await client.list<Lease>(resourceRefs.leases, { namespace })).items.map((lease) => [
        lease.metadata?.name,
        lease,
      ]),
    );
  const [leases, nodeLeases, nodes] = await Promise.all([
    leasesIn("kube-system"),
    leasesIn("kube-node-lease"),
    client.list<Node>(resourceRefs.nodes),
  ]);
  return {
    components: ["kube-scheduler", "kube-controller-manager"].map((name) => {
      const spec = leases.get(name)?.spec;
      return { name, holder: spec?.holderIdentity ?? "", renewedAt: spec?.renewTime ?? "" };
    }),
    nodes: nodes.items.map((node) => nodeStatus(node, nodeLeases.get(node.metadata?.name))),
  };
}

function nodeStatus({ metadata, spec, status }: Node, lease: Lease | undefined): ClusterStatus["nodes"][number] {
  const { renewTime = "", leaseDurationSeconds = 0 } = lease?.spec ?? {};
  // The node controller corrects the condition only after its own grace period, which begins again at each start.
  const isSilent = Date.now() - Date.parse(renewTime) > leaseDurationSeconds * 1_000 + clockSkewMaxMs;
  return {
    name: metadata?.name ?? "",
    ready: status?.conditions?.find(({ type }) => type === "Ready")?.status === "True" && !isSilent,
    internalIp: status?.addresses?.find(({ type }) => type === "InternalIP")?.address ?? "",
    podCidr: spec?.podCIDR ?? "",
    runtime: status?.nodeInfo?.containerRuntimeVersion ?? "",
    renewedAt: lease?.spec?.renewTime ?? "",
  };
}
