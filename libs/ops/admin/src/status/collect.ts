// Collects what `triarch status` shows: processes and reports from the supervisors, members from the etcd ports, and the
// rest from the API. A part that does not respond within two seconds is left out and reported.
import {
  connectWith,
  openCluster,
  readBackupRecords,
  readingFrom,
  type ClusterConnection,
  type ClusterTarget,
} from "@triarch/cluster-api";
import { lossAllowanceMs } from "@triarch/base";
import type { BalancedKubeClient, KubeClient } from "@triarch/client";
import { connectEtcd } from "@triarch/etcd-grpc";
import {
  certificateStates,
  kubeconfigOf,
  requireDataDirectory,
  topologyOf,
  type DirectoryOf,
  type SupervisedDirectory,
  startCommands,
} from "@triarch/host-files";
import { messageOf } from "@triarch/reporting";
import type { Platform, WithPlatform } from "@triarch/platform";
import { SupervisorClient, type ProcessStatus } from "@triarch/supervisor";
import type { NamedHostStatus } from "../cluster/objects.ts";
import { readMachineReports } from "../cluster/reports.ts";
import { openReadable, type Viewer } from "../cluster/viewer.ts";
import { readApiStatus, readOwnNode, type ApiStatus } from "./api-status.ts";
import { problemLine, type StatusProblem } from "../cluster/problem.ts";
import type { MachineFacts, StatusFacts } from "./facts.ts";
import { hostsOf } from "./host-problems.ts";
import { confirmQuorum, queryMembers, responseTimeoutMs, type MemberStatus } from "./members.ts";
import { failoverWarnings } from "./failover-warnings.ts";
import { networkWarnings } from "./network-warnings.ts";
import { imageWarnings } from "./image-warnings.ts";
import { releaseWarnings } from "./served-release.ts";
import { pressureWarnings } from "./pressure-warnings.ts";
import { clusterProblems, toleratedFailures } from "./problems.ts";
import { longestDistanceMs, roundTripsOf, timingWarnings, type RoundTrip } from "./round-trips.ts";
import { runbookSections } from "./runbook.ts";
import { standbyHints } from "./standby-problems.ts";
import { keyText, scheduleReportOf, type ScheduleReport } from "../backup-state/snapshots.ts";
import { readViewerFacts } from "./viewer-facts.ts";
import { readVirtualIp, type VirtualIpStatus } from "./virtual-ip.ts";
import { volumeCoverageOf, volumeLines, type VolumeCoverage } from "./volume-coverage.ts";
import { deliveryWarnings } from "../notify/calls.ts";
import { deploymentOf } from "../deployment/deployment.ts";

/** Also the form of `-o json`, so fields are only added. */
export interface ClusterStatus extends Pick<ApiStatus, "components" | "nodes"> {
  /** Both are empty for a user who has only the API. */
  readonly clusterId: string;
  readonly runtime: string;
  /** There is one cluster and it has a leader. On an agent: its node is ready. */
  readonly available: boolean;
  /** How many more servers may fail before the quorum is lost. Null without a leader, and on an agent. */
  readonly failuresTolerated: number | null;
  readonly members: readonly MemberStatus[];
  /** Between each two members that are connected. */
  readonly roundTrips: readonly RoundTrip[];
  readonly hosts: readonly NamedHostStatus[];
  /** Absent if the cluster has none, and on an agent. */
  readonly virtualIp?: VirtualIpStatus | undefined;
  /** Of this machine. */
  readonly processes: readonly Pick<ProcessStatus, "name" | "pid" | "state" | "restarts">[];
  /** Undefined: no member responded. */
  readonly snapshots: ScheduleReport | undefined;
  /** Absent on an agent, and if the volumes or the backup policy could not be read. */
  readonly volumes?: VolumeCoverage | undefined;
  /** What is wrong, with the remedy: as lines, and in the same order with codes and sections of the manual. */
  readonly problems: readonly string[];
  readonly problemDetails: readonly (StatusProblem & { readonly runbook: string })[];
  /** What may be wrong, with the remedy. Absent if nothing is. */
  readonly warnings?: readonly string[];
  /** What was not checked, because the user may not read it or it exceeds a limit. Absent if everything was. */
  readonly unknown?: readonly string[];
}

/** A remote connection is kept this long, because each one costs a server a signature and a log line. */
const reconnectAfterMs = 60_000;

/** @returns a function that reads the current status. An agent's has only its processes and its own node, and a viewer's what RBAC allows. */
export function statusReader(target: ClusterTarget, { platform }: WithPlatform): () => Promise<ClusterStatus> {
  let remote: { readonly cluster: ClusterConnection | Viewer; readonly atMs: number } | undefined;
  return async () => {
    if (target.kubeconfig !== undefined) {
      if (remote === undefined || platform.clock.monotonicMs() - remote.atMs > reconnectAfterMs)
        remote = { cluster: await openReadable(target, { platform }), atMs: platform.clock.monotonicMs() };
      return "isViewer" in remote.cluster ? viewerStatus(remote.cluster) : statusWithReceivers(remote.cluster);
    }
    const directory = await requireDataDirectory(target.dataDir, ["local", "server", "agent"], { platform });
    return directory.kind === "agent"
      ? agentStatus(platform, directory)
      : statusWithReceivers(await openCluster(target, { platform }));
  };
}

async function statusWithReceivers(cluster: ClusterConnection): Promise<ClusterStatus> {
  const [status, failing] = await Promise.all([clusterStatus(cluster), deliveryWarnings(cluster)]);
  return failing.length === 0 ? status : { ...status, warnings: [...(status.warnings ?? []), ...failing] };
}

/** The status through a connection that the caller keeps. */
export async function clusterStatus(cluster: ClusterConnection): Promise<ClusterStatus> {
  const { directory } = cluster;
  const machine = directory && (await machineFacts(cluster.platform, directory));
  const servers = directory === undefined ? [] : topologyOf(directory).servers;
  const pidOf = (member: string): number | undefined => {
    const server = servers.find(({ name }) => name === member);
    return machine?.processes.find(({ name }) => name === server?.process)?.pid;
  };
  const query = (timeoutMs: number) =>
    queryMembers(cluster.platform, cluster.servers, cluster.etcdTls, { pidOf, timeoutMs });
  const reporting = deploymentOf(cluster).readReports();
  const isReported = async (): Promise<boolean> =>
    machine === undefined && (await reporting).some((report) => report.hasQuorum);
  const [members, reports, virtualIp] = await Promise.all([
    query(responseTimeoutMs).then(async (found) => {
      const isEtcdClosed = found.every(({ role }) => role === "unreachable") && (await isReported());
      return isEtcdClosed ? found : confirmQuorum(found, query);
    }),
    reporting,
    readVirtualIp(cluster),
  ]);
  const leader = members.find(({ role }) => role === "leader");
  const hasQuorum = leader !== undefined || (await isReported());
  const failedReads: string[] = [];
  // A read needs a new connection and a quorum, and a packet may be lost on the way to each.
  const timeoutMs = responseTimeoutMs + 2 * lossAllowanceMs(longestDistanceMs(members));
  const [api, schedules] = await Promise.all([
    hasQuorum
      ? fromApi(
          readingFrom(cluster, leader?.apiUrl).connect("triarch-status", timeoutMs),
          (client) => readApiStatus(cluster.platform, client),
          failedReads,
        )
      : undefined,
    leader && readSchedules(cluster, { url: leader.etcdUrl, timeoutMs }, failedReads),
  ]);
  const facts = {
    reports,
    nowMs: cluster.platform.clock.nowMs(),
    machine,
    members,
    api,
    backups: schedules,
    virtualIp,
    failedReads,
  };
  return summarize(cluster, facts, {
    isServing: leader !== undefined || api !== undefined,
    snapshots: schedules,
  });
}

/** What the text of `status` says about the claims' files. */
export function describeVolumes(
  { volumes, snapshots }: Pick<ClusterStatus, "volumes" | "snapshots">,
  nowMs: number,
): readonly string[] {
  const key = snapshots?.schedule === undefined ? "" : keyText(snapshots.schedule, snapshots.leader);
  return volumes === undefined ? [] : volumeLines(volumes, key, nowMs);
}

export async function viewerStatus(viewer: Viewer): Promise<ClusterStatus> {
  const { api, members, ...found } = await readViewerFacts(viewer);
  const volumes = api?.backup?.volumes;
  const facts = {
    reports: [],
    nowMs: viewer.platform.clock.nowMs(),
    machine: undefined,
    members,
    api,
    backups: api?.backup && { schedule: undefined, last: undefined, ...(volumes && { volumes }) },
    viewer: found,
    failedReads: [],
  };
  return summarize({ clusterId: "", runtime: "" }, facts, { isServing: api !== undefined, snapshots: undefined });
}

async function agentStatus(platform: Platform, directory: DirectoryOf<"agent">): Promise<ClusterStatus> {
  const { spec, paths } = directory;
  const failedReads: string[] = [];
  const client = connectWith(kubeconfigOf(paths, `${spec.name}-kubelet`), "triarch-status", {
    requestTimeoutMs: responseTimeoutMs,
    platform,
  });
  const [api, machine, reports] = await Promise.all([
    fromApi(client, (connected) => readOwnNode(platform, connected, spec.name), failedReads),
    machineFacts(platform, directory),
    readMachineReports(platform, paths),
  ]);
  const facts = {
    reports,
    nowMs: platform.clock.nowMs(),
    machine,
    members: [],
    api,
    backups: undefined,
    failedReads,
  };
  const isServing = machine.processes.length > 0 && api?.nodes[0]?.ready === true;
  return summarize(topologyOf(directory), facts, { isServing, snapshots: undefined });
}

function summarize(
  { clusterId, runtime }: Pick<ClusterStatus, "clusterId" | "runtime">,
  facts: Omit<StatusFacts, "members" | "api"> & {
    readonly members: readonly MemberStatus[];
    readonly api: ApiStatus | undefined;
  },
  { isServing, snapshots }: { readonly isServing: boolean; readonly snapshots: ScheduleReport | undefined },
): ClusterStatus {
  const problems = clusterProblems(facts);
  const { nodes = [], guards = [] } = facts.api ?? {};
  const unknown = [...(facts.api?.unknown ?? []), ...(facts.viewer?.unknown ?? [])];
  const voters = facts.members.filter(({ role }) => role !== "learner").map(({ name }) => name);
  const criticalServers = toleratedFailures(facts) === 0 ? voters : [];
  const listing = facts.api?.claimListing;
  const volumes =
    listing &&
    facts.backups &&
    volumeCoverageOf(listing, facts.backups.volumes, { nowMs: facts.nowMs, isHollow: runtime === "hollow" });
  const warnings = [
    ...(volumes?.warnings ?? []).map(({ message, remedy }) => `${message}; ${remedy}`),
    ...standbyHints(listing, facts.api?.rollout?.settled["volume-standby"], facts.nowMs),
    ...networkWarnings(facts),
    ...timingWarnings(facts.members),
    ...releaseWarnings(facts.api?.release),
    ...pressureWarnings(nodes),
    ...imageWarnings(nodes),
    ...failoverWarnings({ nodes, guards, criticalServers }),
  ];
  return {
    clusterId,
    runtime,
    available: isServing && !problems.some(({ code }) => code === "split"),
    failuresTolerated: toleratedFailures(facts),
    members: facts.members,
    roundTrips: roundTripsOf(facts.members),
    components: facts.api?.components ?? [],
    nodes: facts.api?.nodes ?? [],
    hosts: hostsOf(facts),
    virtualIp: facts.virtualIp,
    processes: (facts.machine?.processes ?? []).map(({ name, pid, state, restarts }) => ({
      name,
      pid,
      state,
      restarts,
    })),
    snapshots,
    volumes,
    problems: problems.map(problemLine),
    problemDetails: problems.map((problem) => ({ ...problem, runbook: runbookSections[problem.code] })),
    ...(warnings.length > 0 && { warnings }),
    ...(unknown.length > 0 && { unknown }),
  };
}

async function machineFacts(platform: Platform, directory: SupervisedDirectory): Promise<MachineFacts> {
  const supervisor = new SupervisorClient(directory.paths, { platform });
  const supervised = await supervisor.status();
  const orphans = supervised === undefined ? await supervisor.liveProcesses() : [];
  const [nowMs, graceMs] = [platform.clock.nowMs(), 60_000];
  const overdue = (await certificateStates(topologyOf(directory), nowMs, { platform })).filter(
    ({ state, renewsAtMs }) => state === "expired" || (state === "due" && nowMs > renewsAtMs + graceMs),
  );
  const { servers, workers } = topologyOf(directory);
  const hosts = new Map([
    ...servers.flatMap(({ name, process, scheduler, controllerManager }) =>
      [process, scheduler.process, controllerManager.process].map((own) => [own, name] as const),
    ),
    ...workers.flatMap(({ name, kubelet, proxy }) => [kubelet, proxy].map(({ process }) => [process, name] as const)),
  ]);
  return {
    name: directory.kind === "local" ? "local" : directory.spec.name,
    root: directory.paths.root,
    command: startCommands[directory.kind],
    isSupervised: supervised !== undefined,
    processes:
      supervised?.map((process) => ({ ...process, host: hosts.get(process.name) })) ??
      orphans.map(({ name, pid }) => ({ name, pid, state: "running", restarts: 0 })),
    overdueCertificates: overdue.length,
  };
}

async function fromApi(
  connecting: Promise<BalancedKubeClient>,
  read: (client: KubeClient) => Promise<ApiStatus>,
  failedReads: string[],
): Promise<ApiStatus | undefined> {
  try {
    const client = await connecting;
    return await read(client).finally(() => client.close());
  } catch (error) {
    failedReads.push(`cannot read from the API: ${messageOf(error)}`);
    return undefined;
  }
}

async function readSchedules(
  cluster: ClusterConnection,
  leader: { readonly url: string; readonly timeoutMs: number },
  failedReads: string[],
) {
  const client = connectEtcd({ ...leader, tls: cluster.etcdTls }, { platform: cluster.platform });
  try {
    return scheduleReportOf(await readBackupRecords(client), cluster);
  } catch (error) {
    failedReads.push(`the snapshot schedule cannot be read: ${messageOf(error)}`);
    return undefined;
  } finally {
    await client.close();
  }
}
