// Reads the state of the cluster as `triarch status` does, which needs no quorum. A user who may not do that gets what
// the API allows.
import type { ClusterConnection } from "@triarch/cluster-api";
import { clusterStatus, describeVolumes, readClusterObject, snapshotLine } from "@triarch/admin";
import { systemClock } from "@triarch/base";
import { topologyOf } from "@triarch/host-files";
import { readApiFacts } from "./api-facts.ts";
import type { Connection } from "./connection.ts";
import { identityOf, type ClusterFacts } from "./facts.ts";
import { cachedRead } from "./lifetime.ts";

/** Each read lists the nodes, so a large cluster is read less often: every 5 s with 1,000 nodes. */
const ageMsMin = 900;
const ageMsPerNode = 4;

export function factsReader(connection: Connection): () => Promise<ClusterFacts> {
  let nodeCount = 0;
  let isDenied = false;
  const read = async (): Promise<ClusterFacts> => {
    const isRemote = connection.target.kubeconfig !== undefined;
    const opening = connection.administration().then(
      (opened) => {
        isDenied = false;
        return opened;
      },
      (error: unknown) => {
        if (!isRemote) throw error;
        isDenied = true;
        return undefined;
      },
    );
    // Another attempt may wait for a frozen server, while the page still shows that server as healthy.
    const cluster = isDenied ? undefined : await opening;
    const facts =
      cluster === undefined ? await readApiFacts(connection.kubeconfig) : await administratorFacts(cluster, connection);
    nodeCount = facts.nodes?.length ?? 0;
    return facts;
  };
  return cachedRead(systemClock, () => ageMsMin + nodeCount * ageMsPerNode, read);
}

async function administratorFacts(cluster: ClusterConnection, connection: Connection): Promise<ClusterFacts> {
  const status = await clusterStatus(cluster);
  const hasApi = status.components.length > 0;
  const hasLeader = status.members.some(({ role }) => role === "leader");
  return {
    access: cluster.directory?.kind ?? "remote",
    isAvailable: status.available,
    isStopped: cluster.directory?.kind === "local" && status.processes.length === 0,
    failuresTolerated: status.failuresTolerated ?? undefined,
    servers: status.members.map(({ name, apiUrl, role, term, lag }) => ({
      name,
      address: new URL(apiUrl).host,
      role: role === "follower" && !hasLeader ? "no leader" : role,
      log: role === "unreachable" ? undefined : { term, lag },
    })),
    hosts: status.hosts,
    nodes: hasApi ? status.nodes : undefined,
    // The status has its own line about an API that fails.
    object: hasApi ? await readClusterObject(await connection.client()).catch(() => undefined) : undefined,
    components: status.components.map(({ name, holder }) => ({ name, server: serverOf(identityOf(holder), cluster) })),
    virtualIpHolders: status.virtualIp?.holders ?? [],
    problems: status.problemDetails,
    unknown: status.unknown,
    backupRisks: [...(status.snapshots?.risks ?? []), ...(status.volumes?.warnings ?? [])],
    volumes: describeVolumes(status, systemClock.nowMs()),
    volumeLocation: status.snapshots?.volumes?.location,
    backups: status.snapshots && snapshotLine(status.snapshots, systemClock.nowMs()),
    apiUrls: status.members.filter(({ role }) => role !== "unreachable").map(({ apiUrl }) => apiUrl),
  };
}

function serverOf(identity: string, { directory }: ClusterConnection): string {
  const servers = directory?.kind === "local" ? topologyOf(directory).servers : [];
  const server = servers.find(({ scheduler, controllerManager }) =>
    [scheduler.identity, controllerManager.identity].includes(identity),
  );
  return server?.name ?? identity;
}
