// The state of the cluster for a user who is no administrator: what `triarch status` shows to that user, which probes each
// server, and the objects that the hosts view needs.
import {
  readClusterObject,
  readHosts,
  viewerOf,
  viewerStatus,
  type NamedHostStatus,
  type Viewer,
} from "@triarch/admin";
import { ApiError, loadKubeconfig, resourceRefs } from "@triarch/client";
import { systemPlatform as platform } from "@triarch/platform";
import { identityOf, type ClusterFacts, type ServerFacts } from "./facts.ts";
import { problemOf } from "./problem.ts";

const requestTimeoutMs = 5_000;

export async function readApiFacts(kubeconfig: string): Promise<ClusterFacts> {
  const viewer = await viewerOf(kubeconfig, { platform });
  const [status, { hosts, object, mayListNodes }] = await Promise.all([viewerStatus(viewer), readObjects(viewer)]);
  const members = status.members.map(({ name, role, apiUrl }) => ({ name, address: hostOf(apiUrl), role, apiUrl }));
  const endpoints = members.length > 0 ? [] : await probeEndpoints(viewer, kubeconfig);
  const stored = status.hosts.filter(({ role, standby }) => role === "server" && standby !== true).map(storedServer);
  const probed = [...members, ...endpoints];
  const isRejected = endpoints.some(({ statusCode }) => statusCode === 401);
  const isSilent = (host: NamedHostStatus): boolean =>
    members.some(({ name, role }) => name === host.name && role === "unreachable");
  const servers = members.length === 0 && stored.length > 0 ? stored : probed;
  return {
    access: "api",
    // Rejected credentials say nothing against the servers.
    isAvailable: status.available || isRejected,
    failuresTolerated: status.failuresTolerated ?? undefined,
    servers: servers.map(({ name, address, role }) => ({ name, address, role })),
    hosts: hosts?.map((host) => (isSilent(host) ? { ...host, state: "Unreachable" } : host)),
    nodes: status.available && mayListNodes ? status.nodes : undefined,
    object,
    components: status.components.map(({ name, holder }) => ({ name, server: identityOf(holder) })),
    virtualIpHolders: [],
    problems: isRejected ? [problemOf(new ApiError(401, { message: "Unauthorized" }))] : status.problemDetails,
    unknown: status.unknown,
    backups: undefined,
    volumeLocation: object?.status?.backup?.volumes?.location,
    apiUrls: probed.filter(({ role }) => role !== "unreachable").map(({ apiUrl }) => apiUrl),
  };
}

/** The status reports a read that is forbidden or fails, so here it only leaves a gap. */
async function readObjects(viewer: Viewer) {
  const client = await viewer.connect("triarch-console", requestTimeoutMs);
  const [hosts, object, nodes] = await Promise.all([
    readHosts(client).catch(() => undefined),
    readClusterObject(client).catch(() => undefined),
    client.list(resourceRefs.nodes, { limit: 1, metadataOnly: true }).catch(() => undefined),
  ]);
  await client.close();
  return { hosts, object, mayListNodes: nodes !== undefined };
}

/** `/readyz` is open to every user and needs no quorum. */
async function probeEndpoints(viewer: Viewer, kubeconfig: string) {
  const { servers } = await loadKubeconfig(kubeconfig, { platform });
  return Promise.all(
    servers.map(async (apiUrl) => {
      const statusCode = await viewer.statusCodeOf("/readyz", apiUrl);
      const responding = statusCode !== undefined && statusCode < 500 ? "serving" : "not ready";
      const role: ServerFacts["role"] = statusCode === undefined ? "unreachable" : responding;
      return { name: hostOf(apiUrl), address: "", role, apiUrl, statusCode };
    }),
  );
}

/** A stored role outlasts a server that has frozen, so it is not shown. */
function storedServer({ name, address, state }: NamedHostStatus): ServerFacts {
  return { name, address, role: state === "Unreachable" ? "unreachable" : "not checked" };
}

function hostOf(apiUrl: string): string {
  return URL.parse(apiUrl)?.host ?? "";
}
