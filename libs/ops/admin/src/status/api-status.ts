// The part of the status that needs a quorum: Lease holders, nodes, and the Cluster and Host objects.
import {
  guardLeaseName,
  hostAddresses,
  imageProblemsAnnotation,
  lacksOnlyNetwork,
  type Lease,
  type Node,
  type Secret,
} from "@triarch/apimachinery";
import { parseUntrustedJson } from "@triarch/base";
import { resourceRefs, type KubeClient } from "@triarch/client";
import type { BackupStatus } from "@triarch/cluster-api";
import {
  failoverCondition,
  guardRecordOf,
  isDeclaredOff,
  isFailoverBlocked,
  type GuardRecord,
} from "@triarch/failover";
import { lifecycleProgress, type LifecycleProgress, type RolloutStatus, type RotationProgress } from "@triarch/plans";
import type { Platform } from "@triarch/platform";
import { readClusterObject, readHosts, type NamedHostStatus } from "../cluster/objects.ts";
import { droppedRotation } from "../cluster/rotation-turn.ts";
import type { StatusProblem } from "../cluster/problem.ts";
import { allOf } from "../cluster/all-of.ts";
import { readApplicationProblems } from "./application-problems.ts";
import { holdersOf, type Holder } from "./awaited-machines.ts";
import { readServedRelease, type ServedReleaseReport } from "./served-release.ts";
import { fillingClaimsOf } from "./filling-claims.ts";
import { readKeptMachines } from "./kept-machines.ts";
import { PartialReads } from "./partial-reads.ts";
import type { ClaimListing } from "./volume-coverage.ts";
import { readVolumes } from "./volume-problems.ts";

/** A join requires the clocks to agree this well. */
const clockSkewMaxMs = 60_000;
/** A node is not trusted to bound them. */
const imageProblemsMax = { lines: 5, length: 5_004 };

export interface NodeStatus {
  readonly name: string;
  readonly ready: boolean;
  /** The message of its Ready condition, if it lacks only a pod network. */
  readonly networkProblem?: string;
  /** The conditions, such as DiskPressure, that are true. Absent if none is. */
  readonly pressures?: readonly string[];
  /** While it has DiskPressure: the claims that fill its disk, each with its size. Absent if none does. */
  readonly fillingClaims?: readonly string[];
  /** What its kubelet cannot import or pull, with remedies. Absent if there is nothing. */
  readonly imageProblems?: readonly string[];
  readonly internalIp: string;
  readonly podCidr: string;
  readonly runtime: string;
  /** Last renewal of the node's lease; empty: none. */
  readonly renewedAt: string;
  /** While its machine is lost: the stage of the failover, and what waits for it. */
  readonly failover?: { readonly stage: string; readonly message: string; readonly isBlocked: boolean };
  /** With node failover: why its pods could not be fenced if it were lost now. */
  readonly unfenceable?: string;
  /** It has the out-of-service taint. */
  readonly isOutOfService?: true;
}

export interface ApiStatus {
  readonly components: readonly { readonly name: string; readonly holder: string; readonly renewedAt: string }[];
  readonly nodes: readonly NodeStatus[];
  /** Of the guards that run. */
  readonly guards?: readonly GuardRecord[];
  /** Absent on an agent. */
  readonly holders?: readonly Holder[];
  readonly agents: readonly NamedHostStatus[];
  /** The members, as the leader has last recorded them. Absent on an agent, and if the Hosts may not be read. */
  readonly servers?: readonly NamedHostStatus[] | undefined;
  readonly backup?: BackupStatus | undefined;
  /** Both are absent on an agent. */
  readonly standbys?: readonly NamedHostStatus[];
  readonly lifecycle?: LifecycleProgress;
  readonly rollout: RolloutStatus | undefined;
  readonly droppedRotation?: RotationProgress | undefined;
  /** What each server with a manifests directory cannot apply. Absent on an agent. */
  readonly manifests?: readonly { readonly server: string; readonly problems: readonly string[] }[];
  /** Absent on an agent. */
  readonly volumeProblems?: readonly StatusProblem[];
  /** Absent on an agent, and if the volumes cannot be read. */
  readonly claimListing?: ClaimListing | undefined;
  readonly release?: ServedReleaseReport | undefined;
  /** Of add-ons, workloads and the certificates of Ingresses. Absent on an agent. */
  readonly applicationProblems?: readonly StatusProblem[];
  /** Of the parts that could not be read. */
  readonly failures?: readonly StatusProblem[];
  /** What the user may not read, and what exceeds a limit. */
  readonly unknown?: readonly string[];
}

/** @throws if the nodes, the Hosts or the Cluster object cannot be read, unless that is forbidden */
export async function readApiStatus(platform: Platform, client: KubeClient): Promise<ApiStatus> {
  const reads = new PartialReads();
  const nodes = listNodes(client);
  const reading = allOf({
    status: reads.ifAllowed("the nodes and components", readLeasesAndNodes(platform, client, nodes)),
    hosts: reads.ifAllowed("the hosts", readHosts(client)),
    cluster: reads.ifAllowed("the settings and operations", readClusterObject(client)),
    // Secrets may be undecryptable, which must not hide the nodes.
    manifests: reads.ifPossible("the reports on manifests", readManifestReports(client)),
    volumes: reads.ifPossible("the PersistentVolumes", readVolumes(client, nodes)),
    keptMachines: reads.ifPossible("the NodePools", readKeptMachines(client)),
    release: readServedRelease(client),
  });
  const scene = reading.then(async ({ status, cluster, volumes }) => ({
    nodes: status === undefined ? [] : await nodes,
    readiness: status?.nodes,
    lifecycle: lifecycleProgress(cluster?.status?.operations),
    claims: volumes?.listing.claims,
  }));
  const [
    { status, hosts, cluster, manifests = [], volumes, keptMachines = [], release },
    { lifecycle },
    applicationProblems,
  ] = await Promise.all([reading, scene, readApplicationProblems(platform, client, { reads, scene })]);
  // The Host of a standby that does not respond no longer says that it is one.
  const standbys = (hosts ?? [])
    .filter(({ name, standby }) => standby ?? lifecycle.healing?.standbys.some((known) => known.name === name))
    .map((host) => ({ ...host, standby: true as const }));
  return {
    ...(status ?? { components: [], nodes: [] }),
    agents: (hosts ?? []).filter(({ role }) => role === "agent"),
    servers: hosts?.filter(({ name, role }) => role === "server" && !standbys.some((standby) => standby.name === name)),
    backup: cluster?.status?.backup,
    standbys,
    lifecycle,
    rollout: cluster?.status?.rollout,
    droppedRotation: droppedRotation(cluster),
    manifests,
    volumeProblems: [...(volumes?.problems ?? []), ...keptMachines],
    applicationProblems,
    claimListing: volumes?.listing,
    release,
    failures: reads.failures.toSorted((left, right) => left.message.localeCompare(right.message)),
    unknown: reads.unknown.toSorted(),
  };
}

/** The API servers write these Secrets. */
async function readManifestReports(client: KubeClient): Promise<NonNullable<ApiStatus["manifests"]>> {
  const selection = { namespace: "kube-system", labelSelector: "triarch.dev/manifests=report" };
  const { items } = await client.list<Secret>(resourceRefs.secrets, selection);
  const reports = items.map(({ data }) => {
    const record = parseUntrustedJson(Buffer.from(data?.["record"] ?? "", "base64").toString());
    const { server, problems } = record as NonNullable<ApiStatus["manifests"]>[number];
    return { server, problems };
  });
  return reports.sort((left, right) => left.server.localeCompare(right.server));
}

/** All that an agent's kubelet may read. */
export async function readOwnNode(platform: Platform, client: KubeClient, name: string): Promise<ApiStatus> {
  const [node, lease] = await Promise.all([
    client.get<Node>(resourceRefs.nodes, { name }),
    client.get<Lease>(resourceRefs.leases, { namespace: "kube-node-lease", name }),
  ]);
  return { components: [], nodes: [nodeStatus(platform, node, lease)], agents: [], rollout: undefined };
}

async function listNodes(client: KubeClient): Promise<readonly Node[]> {
  return (await client.list<Node>(resourceRefs.nodes)).items;
}

async function readLeasesAndNodes(
  platform: Platform,
  client: KubeClient,
  listing: Promise<readonly Node[]>,
): Promise<Pick<ApiStatus, "components" | "nodes" | "guards" | "holders">> {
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
    listing,
  ]);
  return {
    components: ["kube-scheduler", "kube-controller-manager"].map((name) => {
      const spec = leases.get(name)?.spec;
      return { name, holder: spec?.holderIdentity ?? "", renewedAt: spec?.renewTime ?? "" };
    }),
    nodes: nodes.map((node) => ({
      ...nodeStatus(platform, node, nodeLeases.get(node.metadata?.name)),
      ...failoverOf(node, leases.get(guardLeaseName(node.metadata?.name ?? ""))),
    })),
    guards: [...leases.values()]
      .flatMap((lease) => guardRecordOf(lease) ?? [])
      .filter(({ run, verdict }) => run !== undefined && verdict === undefined),
    holders: holdersOf({ leases: leases.values(), nodes, nodeLeases }, platform.clock.nowMs()),
  };
}

function failoverOf(node: Node, guardLease: Lease | undefined): Pick<NodeStatus, "failover" | "unfenceable"> {
  const { status, reason: stage = "", message = "" } = failoverCondition(node) ?? {};
  if (status === "True") return { failover: { stage, message, isBlocked: isFailoverBlocked(node) } };
  const { run, obstacle } = guardRecordOf(guardLease) ?? {};
  return run === undefined || obstacle === undefined ? {} : { unfenceable: obstacle };
}

function nodeStatus(platform: Platform, node: Node, lease: Lease | undefined): NodeStatus {
  const { metadata, spec, status } = node;
  const { renewTime = "", leaseDurationSeconds = 0 } = lease?.spec ?? {};
  // The node controller corrects the condition only after its own grace period, which begins again at each start.
  const isSilent = platform.clock.nowMs() - Date.parse(renewTime) > leaseDurationSeconds * 1_000 + clockSkewMaxMs;
  const { status: readiness, message = "" } = status?.conditions?.find(({ type }) => type === "Ready") ?? {};
  const imageProblems = metadata?.annotations?.[imageProblemsAnnotation]
    ?.slice(0, imageProblemsMax.length)
    .split("\n", imageProblemsMax.lines);
  const pressures = ["DiskPressure", "MemoryPressure", "PIDPressure"].filter((type) =>
    status?.conditions?.some((condition) => condition.type === type && condition.status === "True"),
  );
  const fillingClaims = pressures.includes("DiskPressure") ? fillingClaimsOf(node) : [];
  return {
    name: metadata?.name ?? "",
    ready: readiness === "True" && !isSilent,
    ...(!isSilent && lacksOnlyNetwork({ message }) && { networkProblem: message }),
    ...(pressures.length > 0 && { pressures }),
    ...(fillingClaims.length > 0 && { fillingClaims }),
    ...(imageProblems && { imageProblems }),
    ...(isDeclaredOff(node) && { isOutOfService: true as const }),
    internalIp: hostAddresses(node)[0] ?? "",
    podCidr: spec?.podCIDR ?? "",
    runtime: status?.nodeInfo?.containerRuntimeVersion ?? "",
    renewedAt: lease?.spec?.renewTime ?? "",
  };
}
