// Tests each pair of hosts: servers through their supervisors, and workers through two short-lived pods each.
import { isIP } from "node:net";
import { MemberAccess, openCluster, type ClusterConnection, type ClusterTarget } from "@triarch/cluster-api";
import { hostAddresses, type Node, type Pod } from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { advisory, callPeer, check, runProbes, type Check, type ProbesResponse } from "@triarch/host";
import { tunnelPortOf } from "@triarch/host-files";
import { memberEndpoint, typedSettings, type ServerEndpoint } from "@triarch/plans";
import { messageOf } from "@triarch/reporting";
import type { Platform, WithPlatform } from "@triarch/platform";
import {
  clockCheck,
  pairChecks,
  serverProbes,
  workerProbes,
  type ProbedCluster,
  type ProbedNode,
} from "./cluster-plan.ts";
import { checkBackups } from "./backup-checks.ts";
import { clientScript, parseReport, removePods, runPods, serverScript, type PodOptions } from "./probe-pods.ts";
import { deploymentOf } from "../deployment/deployment.ts";

export interface ClusterDiagnosisOptions extends ClusterTarget, Pick<PodOptions, "image" | "timeoutMs" | "signal"> {}

const memberListTimeoutMs = 2_000;

/** Without a quorum, only the servers are tested. */
export async function diagnoseCluster(
  options: ClusterDiagnosisOptions,
  { platform }: WithPlatform,
): Promise<readonly Check[]> {
  const cluster = await openCluster(options, { platform });
  const network = await checkNetwork(await withNewServers(cluster), options);
  const backups = deploymentOf(cluster).preparesForLoss ? await checkBackups(platform, async () => cluster) : [];
  return [...network, ...backups];
}

/** A server records a new voter some seconds after that one is ready, and this command often follows a join at once. */
async function withNewServers(cluster: ClusterConnection): Promise<ClusterConnection> {
  const recorded = deploymentOf(cluster).supervisors;
  if (recorded.length === 0) return cluster;
  // Without a quorum, or with the etcd ports closed to this machine, the recorded servers are still worth testing.
  const list = await MemberAccess.of(cluster)
    .request((client) => client.memberList(), memberListTimeoutMs)
    .catch(() => undefined);
  const added = (list?.members ?? [])
    .filter(({ name, isLearner }) => name !== "" && !isLearner && !recorded.some((server) => server.name === name))
    .map((member) => memberEndpoint(member, typedSettings(cluster.settings).port));
  return { ...cluster, servers: [...recorded, ...added] };
}

async function checkNetwork(cluster: ClusterConnection, options: ClusterDiagnosisOptions): Promise<readonly Check[]> {
  const client = await cluster.connect("triarch-doctor", 30_000);
  try {
    let nodes: readonly Node[];
    try {
      nodes = (await client.list<Node>(resourceRefs.nodes)).items;
    } catch (error) {
      const api = check("API", false, `cannot list the nodes: ${messageOf(error)}`, "see `triarch status`");
      return [api, ...(await checkServers(cluster, probedCluster(cluster, [], new Map())))];
    }
    const untested = nodes.flatMap((node) => obstacleOf(node) ?? []);
    const usable = nodes.filter((node) => obstacleOf(node) === undefined);
    if (usable.length === 0)
      return [...untested, ...(await checkServers(cluster, probedCluster(cluster, nodes, new Map())))];
    await using namespace = await temporaryNamespace(cluster.platform, client);
    const podOptions = { ...options, client, namespace: namespace.name };
    const pods = await runPods(
      cluster.platform,
      podOptions,
      "server",
      new Map(usable.map((node) => [nameOf(node), serverScript])),
    );
    const probed = probedCluster(cluster, nodes, pods);
    const notRunning = [...pods]
      .filter(([, pod]) => podIpOf(pod) === undefined)
      .map(([name, pod]) => podFailure(name, pod));
    const workers = await checkWorkers(podOptions, cluster, probed);
    const servers = await checkServers(cluster, probed);
    // A failure here must not cost the results: the pods then go with their namespace.
    await removePods(cluster.platform, podOptions).catch(() => undefined);
    return [...untested, ...notRunning, ...servers, ...workers];
  } finally {
    await client.close();
  }
}

function nameOf({ metadata }: Node): string {
  return metadata?.name ?? "";
}

function obstacleOf(node: Node): Check | undefined {
  const name = `${nameOf(node)} pods`;
  if (node.status?.conditions?.find(({ type }) => type === "Ready")?.status !== "True")
    return check(name, false, "the node is not ready", "run `triarch doctor` there");
  if (node.status.nodeInfo?.containerRuntimeVersion?.startsWith("hollow") !== true) return undefined;
  return advisory(check(name, false, "not tested, because its containers are simulated", "use a container runtime"));
}

/** Addresses come from the nodes and go into a script, so anything but a plain IP address is dropped. */
function plainIp(text = ""): string | undefined {
  return isIP(text) !== 0 && !text.includes("%") ? text : undefined;
}

function podIpOf(pod: Pod | undefined): string | undefined {
  return pod?.status?.phase === "Running" ? plainIp(pod.status.podIP) : undefined;
}

function probedCluster(
  cluster: ClusterConnection,
  nodes: readonly Node[],
  pods: ReadonlyMap<string, Pod>,
): ProbedCluster {
  const probed = nodes.flatMap((node): ProbedNode[] => {
    const address = plainIp(hostAddresses(node)[0]);
    const kubeletPort = node.status?.daemonEndpoints?.kubeletEndpoint?.Port ?? 0;
    if (address === undefined || kubeletPort < 1 || kubeletPort > 65_535) return [];
    return [{ name: nameOf(node), address, kubeletPort, podIp: podIpOf(pods.get(nameOf(node))) }];
  });
  return {
    servers: deploymentOf(cluster).supervisors,
    nodes: probed,
    vxlanPort: tunnelPortOf(cluster.settings),
  };
}

async function temporaryNamespace(
  platform: Platform,
  client: KubeClient,
): Promise<AsyncDisposable & { readonly name: string }> {
  const name = `triarch-doctor-${platform.random.bytes(3).toString("hex")}`;
  // The cluster may enforce a stricter level by default.
  const labels = { "pod-security.kubernetes.io/enforce": "privileged" };
  await client.create(resourceRefs.namespaces, { metadata: { name, labels } });
  const remove = async (): Promise<void> => void (await client.delete(resourceRefs.namespaces, { name }));
  try {
    // Pods need it, and its controller may be slower than this command.
    await client.patch(
      resourceRefs.serviceAccounts,
      { namespace: name, name: "default" },
      { apiVersion: "v1", kind: "ServiceAccount", metadata: { namespace: name, name: "default" } },
      { type: "apply" },
    );
  } catch (error) {
    await remove();
    throw error;
  }
  return { name, [Symbol.asyncDispose]: remove };
}

function podFailure(node: string, pod: Pod | undefined): Check {
  const { waiting, terminated } = pod?.status?.containerStatuses?.[0]?.state ?? {};
  const reason = waiting?.message ?? waiting?.reason ?? terminated?.reason ?? pod?.status?.message ?? "no status";
  const remedy = "run `triarch doctor` there; --image names another busybox, and --timeout allows more time";
  return check(`${node} pods`, false, `a test pod did not run: ${reason}`, remedy);
}

async function checkServers(cluster: ClusterConnection, probed: ProbedCluster): Promise<Check[]> {
  if (cluster.directory?.kind !== "local")
    return (await Promise.all(probed.servers.map((server) => checkServer(server, cluster, probed)))).flat();
  const probes = serverProbes("", probed);
  return pairChecks("masters", probes, (await runProbes(probes, { platform: cluster.platform })).passed, probed);
}

async function checkServer(
  { name, apiUrl }: ServerEndpoint,
  cluster: ClusterConnection,
  probed: ProbedCluster,
): Promise<Check[]> {
  const probes = serverProbes(name, probed);
  const call = async (body: object): Promise<ProbesResponse> =>
    callPeer<ProbesResponse>(apiUrl, await cluster.adminTls(), "probes", body, {
      timeoutMs: 30_000,
      platform: cluster.platform,
    });
  try {
    const fromMs = cluster.platform.clock.nowMs();
    const clock = clockCheck(name, (await call({ probes: [] })).nowMs, {
      fromMs,
      toMs: cluster.platform.clock.nowMs(),
    });
    return [clock, ...pairChecks(name, probes, (await call({ probes })).passed, probed)];
  } catch (error) {
    return [check(name, false, messageOf(error), "run `triarch doctor` there")];
  }
}

async function checkWorkers(options: PodOptions, cluster: ClusterConnection, probed: ProbedCluster): Promise<Check[]> {
  const workers = probed.nodes.filter(({ podIp }) => podIp !== undefined);
  const plans = workers.map(({ name }) => ({ name, probes: workerProbes(name, probed) }));
  const domain = typedSettings(cluster.settings).clusterDomain;
  const fromMs = cluster.platform.clock.nowMs();
  const pods = await runPods(
    cluster.platform,
    options,
    "client",
    new Map(plans.map(({ name, probes }) => [name, clientScript(probes, domain)])),
  );
  const observed = { fromMs, toMs: cluster.platform.clock.nowMs() };
  return plans.flatMap(({ name, probes }) => {
    const report = parseReport(pods.get(name), probes.length);
    if (report === undefined) return [podFailure(name, pods.get(name))];
    const remedy = "run `triarch doctor` there, and see logs/kube-proxy.log";
    const isServer = probed.servers.some((server) => server.name === name);
    return [
      ...(isServer ? [] : [clockCheck(name, report.nowMs, observed)]),
      check(`${name} DNS`, report.resolvesNames, "a pod cannot resolve the kubernetes Service", remedy),
      check(`${name} Services`, report.reachesApi, "a pod cannot reach the kubernetes Service", remedy),
      ...pairChecks(isServer ? `${name} pods` : name, probes, report.passed, probed),
    ];
  });
}
