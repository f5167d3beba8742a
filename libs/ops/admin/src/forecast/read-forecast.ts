// Copies from a cluster what a forecast needs. It writes nothing.
import { hasStatus, ifExists, type ClusterConnection, type ClusterObject } from "@triarch/cluster-api";
import {
  guardNamespace,
  rosterName,
  savedRecordOf,
  type ConfigMap,
  type DeviceTaintRule,
  type Job,
  type Lease,
  type Pod,
  type ReplicaSet,
  type ReplicationController,
  type RoleBinding,
  type StatefulSet,
  type ValidatingWebhookConfiguration,
} from "@triarch/apimachinery";
import { cipherOf } from "@triarch/backups";
import { resourceRefs, type KubeClient, type KubeObject, type ListOptions, type ResourceRef } from "@triarch/client";
import { guardLabel, guardRecordOf, rosterOf } from "@triarch/failover";
import { configMapsOf, forecast, summaryLine, type ClusterState, type Forecast, type Owner } from "@triarch/forecast";
import { nodeFailoverMs } from "@triarch/host-files";
import { settingList, type Settings } from "@triarch/plans";
import { messageOf, OperationError } from "@triarch/reporting";
import { allOf } from "../cluster/all-of.ts";
import { readClusterObject, readHosts } from "../cluster/objects.ts";
import { readerRole, type Viewer } from "../cluster/viewer.ts";
import { deploymentOf } from "../deployment/deployment.ts";
import { readBackupState } from "../snapshots/schedule.ts";
import { queryMembers } from "../status/members.ts";
import { probeMembers } from "../status/viewer-facts.ts";
import { longestDistanceMs } from "../status/round-trips.ts";
import { isAnyReachable, serverStates } from "./server-states.ts";

const userAgent = "triarch-forecast";
const pageSize = 500;
/** `status` must stay quick, whatever tenants create. */
const summary = { podsMax: 500, timeoutMs: 3_000 };
/** The controller manager's default. `timing: fast` only shortens it. */
const nodeMonitorGraceMs = 40_000;
/** The rest is not searched. */
const configMaps = { countMax: 1_000, lengthMax: 32_000 };
const unknownToViewers = [
  "the servers' distance and their own flags, which can lengthen a bound",
  "whether the backups' key is kept elsewhere, which is not assumed",
];
const running = { fieldSelector: "status.phase!=Succeeded,status.phase!=Failed" };
const admissionGroup = "admissionregistration.k8s.io";
const webhookKinds = ["MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"];
const rbacGroup = "rbac.authorization.k8s.io";
const capacitiesRef = {
  ...resourceRefs.csiNodes,
  resource: "csistoragecapacities",
  kind: "CSIStorageCapacity",
  namespaced: true,
};

type List = <T extends KubeObject>(ref: ResourceRef, options?: ListOptions) => Promise<T[]>;
type DeviceState = NonNullable<ClusterState["devices"]>;
type PlainList =
  | "nodes"
  | "namespaces"
  | "services"
  | "budgets"
  | "quotas"
  | "claims"
  | "volumes"
  | "storageClasses"
  | "csiNodes"
  | "csiDrivers"
  | "capacities";

/** @throws OperationError if the namespace does not exist, or the user may not read all that decides an outcome */
export async function readForecast(
  cluster: ClusterConnection | Viewer,
  { namespace, signal }: { readonly namespace?: string | undefined; readonly signal: AbortSignal },
): Promise<Forecast> {
  const client = await cluster.connect(userAgent);
  const state = await readState(cluster, client, signal)
    .catch(explainForbidden)
    .finally(() => client.close());
  if (namespace !== undefined && !state.namespaces.some(({ metadata }) => metadata?.name === namespace))
    throw new OperationError("notFound", `there is no namespace ${namespace}`, {
      remedy: "see `kubectl get namespaces`",
    });
  return { ...forecast(state, { namespace }), ...("isViewer" in cluster && { unknown: unknownToViewers }) };
}

/** A forecast from a part of the objects would be wrong, and not just incomplete. */
function explainForbidden(cause: unknown): never {
  if (!hasStatus(cause, 403)) throw cause;
  throw new OperationError("rejected", `the forecast is unknown: ${messageOf(cause)}`, {
    remedy: `an administrator can bind you to the ClusterRole ${readerRole}; see docs/guides/credentials.md#let-a-person-read-the-status`,
    cause,
  });
}

/** One line for `status`. @returns undefined if no pod runs */
export async function readForecastSummary(cluster: ClusterConnection): Promise<string | undefined> {
  const signal = cluster.platform.timers.timeout(summary.timeoutMs);
  const client = await cluster.connect(userAgent, summary.timeoutMs);
  try {
    const { items } = await client.list(resourceRefs.pods, {
      ...running,
      metadataOnly: true,
      limit: summary.podsMax + 1,
      signal,
    });
    if (items.length === 0) return undefined;
    if (items.length > summary.podsMax) return `not made for more than ${summary.podsMax} pods`;
    return summaryLine(forecast(await readState(cluster, client, signal)));
  } catch (error) {
    return signal.aborted ? `not made within ${summary.timeoutMs / 1_000} s` : `not made: ${messageOf(error)}`;
  } finally {
    await client.close();
  }
}

async function readState(
  cluster: ClusterConnection | Viewer,
  client: KubeClient,
  signal: AbortSignal,
): Promise<ClusterState> {
  const list: List = (ref, options = {}) => listAll(client, ref, { ...options, signal });
  // At a distance, reads that followed each other would take seconds.
  const { clusterObject, members, failover, workloads, owners, bindings, configurations, devices, plain } = await allOf(
    {
      clusterObject: readClusterObject(client),
      members: "isViewer" in cluster ? probeServers(cluster, client) : readServers(cluster, client),
      failover: readFailover(list),
      workloads: list<Pod>(resourceRefs.pods, running).then(async (pods) => ({
        pods,
        configTexts: await readConfigTexts(client, pods, signal),
      })),
      owners: Promise.all([
        list<ReplicaSet>(resourceRefs.replicaSets),
        list<StatefulSet>(resourceRefs.statefulSets),
        list<Job>(resourceRefs.jobs),
        list<ReplicationController>(resourceRefs.replicationControllers).then((items) => items.map(withLabelSelector)),
      ]),
      bindings: Promise.all(
        ["RoleBinding", "ClusterRoleBinding"].map((kind) => list<RoleBinding>(refOf(rbacGroup, kind))),
      ),
      configurations: Promise.all(
        webhookKinds.map((kind) => list<ValidatingWebhookConfiguration>(refOf(admissionGroup, kind))),
      ),
      devices: allOf<DeviceState>({
        slices: list(resourceRefs.resourceSlices),
        classes: list(resourceRefs.deviceClasses),
        // Servers of an earlier release do not serve them.
        taintRules: ifExists(list<DeviceTaintRule>(resourceRefs.deviceTaintRules)).then((rules) => rules ?? []),
        claims: list(resourceRefs.resourceClaims),
        templates: list(resourceRefs.resourceClaimTemplates),
      }),
      plain: allOf<Pick<ClusterState, PlainList>>({
        nodes: list(resourceRefs.nodes),
        namespaces: list(resourceRefs.namespaces),
        services: list(resourceRefs.services),
        budgets: list(resourceRefs.podDisruptionBudgets),
        quotas: list(resourceRefs.resourceQuotas),
        claims: list(resourceRefs.persistentVolumeClaims),
        volumes: list(resourceRefs.persistentVolumes),
        storageClasses: list(resourceRefs.storageClasses),
        csiNodes: list(resourceRefs.csiNodes),
        csiDrivers: list(resourceRefs.csiDrivers),
        capacities: list(capacitiesRef),
      }),
    },
  );
  const ownSettings = "isViewer" in cluster ? {} : cluster.settings;
  const settings = clusterObject?.status?.rollout?.settled ?? ownSettings;
  const hasCopies = plain.volumes.some((volume) => savedRecordOf(volume) !== undefined);
  const { isEtcdClosed, ...servers } = members;
  return {
    volumeDestination: hasCopies ? await readVolumeDestination(cluster, clusterObject, isEtcdClosed) : undefined,
    nowMs: cluster.platform.clock.nowMs(),
    ...servers,
    ...failover,
    ...workloads,
    ...plain,
    nodeFailoverMs: nodeFailoverMs(settings),
    nodeMonitorGraceMs,
    opaqueSetting: opaqueSettingOf({ ...ownSettings, ...settings }),
    owners: owners.flat(),
    devices,
    boundAccounts: bindings.flat().flatMap(boundAccountsOf),
    webhooks: configurations.flat().flatMap(({ webhooks = [] }) => webhooks),
  };
}

/** Without the etcd ports, the Cluster object names the destination, but does not say who has its key. */
async function readVolumeDestination(
  cluster: ClusterConnection | Viewer,
  object: ClusterObject | undefined,
  isEtcdClosed: boolean,
): Promise<ClusterState["volumeDestination"]> {
  const { volumes, schedule, leader } =
    isEtcdClosed || "isViewer" in cluster
      ? { volumes: object?.status?.backup?.volumes, schedule: undefined, leader: undefined }
      : await readBackupState(cluster);
  if (volumes?.location === undefined) return undefined;
  const opensWithoutServers =
    (!("isViewer" in cluster) && !deploymentOf(cluster).preparesForLoss) ||
    leader?.recoveryKey?.isExported === true ||
    (schedule !== undefined && cipherOf(schedule) !== undefined);
  return { location: volumes.location, nowMs: cluster.platform.clock.nowMs(), opensWithoutServers };
}

/** The roster is read after the commitments, so that it has the generations which they name. */
async function readFailover(list: List): Promise<Pick<ClusterState, "guards" | "roster">> {
  const leases = await list<Lease>(resourceRefs.leases, { namespace: guardNamespace, labelSelector: guardLabel });
  const [roster] = await list<ConfigMap>(resourceRefs.configMaps, {
    namespace: guardNamespace,
    fieldSelector: `metadata.name=${rosterName}`,
  });
  return { guards: leases.flatMap((lease) => guardRecordOf(lease) ?? []), roster: rosterOf(roster) };
}

/** They may name the Services that a workload needs. */
async function readConfigTexts(
  client: KubeClient,
  pods: readonly Pod[],
  signal: AbortSignal,
): Promise<ClusterState["configTexts"]> {
  const texts = new Map<string, string>();
  for (const key of [...new Set(pods.flatMap(configMapsOf))].slice(0, configMaps.countMax)) {
    const [namespace = "", name = ""] = key.split("/");
    // A tenant may name anything, and a name that is not valid must not fail the forecast.
    if (!/^[a-z0-9][a-z0-9.-]{0,252}$/.test(name)) continue;
    const found = await ifExists(client.get<ConfigMap>(resourceRefs.configMaps, { namespace, name }, { signal }));
    texts.set(
      key,
      Object.values(found?.data ?? {})
        .join("\n")
        .slice(0, configMaps.lengthMax),
    );
  }
  return texts;
}

async function readServers(
  { platform, servers, etcdTls }: ClusterConnection,
  client: KubeClient,
): Promise<Pick<ClusterState, "servers" | "distanceMs"> & { readonly isEtcdClosed: boolean }> {
  const [members, hosts] = await Promise.all([queryMembers(platform, servers, etcdTls), readHosts(client)]);
  const names = members.map(({ name }) => name);
  return {
    servers: serverStates(names, members, hosts),
    distanceMs: longestDistanceMs(members),
    isEtcdClosed: !isAnyReachable(members),
  };
}

async function probeServers(viewer: Viewer, client: KubeClient): ReturnType<typeof readServers> {
  const hosts = (await readHosts(client)).filter(({ role, standby }) => role === "server" && standby !== true);
  const names = hosts.map(({ name }) => name);
  return { servers: serverStates(names, await probeMembers(viewer, hosts), hosts), isEtcdClosed: true };
}

function opaqueSettingOf(settings: Settings): string | undefined {
  const has = (name: "scheduler-arg" | "controller-manager-arg", flags: RegExp): string | undefined =>
    settingList(settings, name).some((flag) => flags.test(flag)) ? name : undefined;
  return (
    has("scheduler-arg", /config|leader-elect/) ??
    has("controller-manager-arg", /node-monitor|eviction|cluster-size|unhealthy-zone|leader-elect/)
  );
}

function withLabelSelector({ metadata, spec }: ReplicationController): Owner {
  return { metadata, spec: { ...spec, selector: { matchLabels: spec?.selector ?? {} } } };
}

function boundAccountsOf({ metadata, subjects = [] }: RoleBinding): readonly string[] {
  const accounts = subjects.filter(({ kind }) => kind === "ServiceAccount");
  return accounts.map(({ namespace, name }) => `${namespace ?? metadata?.namespace}/${name}`);
}

/** For a list across all namespaces. */
function refOf(group: string, kind: string): ResourceRef {
  return { group, version: "v1", kind, resource: `${kind.toLowerCase()}s`, namespaced: false };
}

async function listAll<T extends KubeObject>(client: KubeClient, ref: ResourceRef, options: ListOptions): Promise<T[]> {
  const items: T[] = [];
  let next: string | undefined;
  do {
    const page = await client.list<T>(ref, {
      ...options,
      limit: pageSize,
      ...(next !== undefined && { continue: next }),
    });
    items.push(...page.items);
    next = page.metadata.continue;
  } while (next !== undefined && next !== "");
  return items;
}
