// Where the data of volumes is, as far as the API says: on a machine, or behind a file server that the cluster runs.
import {
  localPathNode,
  savedRecordOf,
  type PersistentVolume,
  type Pod,
  type Service,
  type Volume,
} from "@triarch/apimachinery";
import { claimKey, claimsOf, isOnMachine } from "@triarch/failover";
import { nameOf } from "@triarch/reconcile";
import { matchesNodeSelector } from "@triarch/scheduling";
import { stuck, type Fate } from "./causes.ts";
import { keyOf, namespaceOf, nodeOf, type ClusterState, type IndexedState } from "./cluster-state.ts";
import type { Loss } from "./loss.ts";
import type { Fates } from "./placement.ts";
import type { ClaimForecast } from "./report.ts";
import { backendsOf } from "./services.ts";

interface LocalClaim {
  readonly claim: ClaimForecast;
  readonly volume: string;
  readonly nodes: readonly string[];
}

interface FileServer {
  readonly address: string;
  readonly clients: readonly Pod[];
  /** The nodes that have the address. */
  readonly machines: readonly string[];
  /** The pods of the Service that has it. */
  readonly backends: readonly Pod[];
}

/** The claims that have their volume on a node. */
export function localClaims(cluster: IndexedState): readonly LocalClaim[] {
  return cluster.state.volumes.flatMap((volume) => {
    const { claimRef, capacity } = volume.spec ?? {};
    if (claimRef === undefined || volume.status?.phase !== "Bound") return [];
    const claim = { namespace: claimRef.namespace ?? "", name: claimRef.name ?? "", size: capacity?.["storage"] ?? "" };
    const nodes = holdersOf(cluster, volume);
    return nodes.length === 0
      ? []
      : { claim: { ...claim, ...savedCopyOf(cluster, volume) }, volume: nameOf(volume), nodes };
  });
}

/** The claim after the loss of these machines. The key of its copy may be lost with them. */
export function afterLossOf(
  { servers, volumeDestination }: ClusterState,
  machines: ReadonlySet<string>,
  claim: ClaimForecast,
): ClaimForecast {
  const keepsKey = volumeDestination?.opensWithoutServers === true || servers.some(({ name }) => !machines.has(name));
  const { savedCopy, ...rest } = claim;
  return savedCopy === undefined || keepsKey ? claim : { ...rest, lacksKey: true };
}

function savedCopyOf({ state }: IndexedState, volume: PersistentVolume): Pick<ClaimForecast, "savedCopy"> {
  const [record, destination] = [savedRecordOf(volume), state.volumeDestination];
  if (record === undefined || destination === undefined || localPathNode(volume) === undefined) return {};
  if (record.location !== destination.location) return {};
  return { savedCopy: { ageMs: Math.max(0, destination.nowMs - record.currentAtMs), isPoint: record.isPoint } };
}

function holdersOf(cluster: IndexedState, volume: PersistentVolume): readonly string[] {
  const { claimRef = {}, nodeAffinity } = volume.spec ?? {};
  const candidates = cluster.state.nodes.filter(
    (node) => localPathNode(volume) !== undefined || isOnMachine(volume, nameOf(node)),
  );
  if (candidates.length === 0) return serverOf(volume.spec).flatMap((address) => machinesAt(cluster, address));
  // A volume without a node affinity has its data wherever its pods run.
  if (nodeAffinity === undefined)
    return cluster.pods.filter((pod) => claimsOf(pod).includes(claimKey(claimRef))).map(nodeOf);
  return candidates
    .filter((node) =>
      matchesNodeSelector(nodeAffinity.required, { name: nameOf(node), labels: node.metadata?.labels ?? {} }),
    )
    .map(nameOf);
}

/** The CSI drivers of these pods' claims, where only the driver knows which machines hold the data. */
export function opaqueDrivers(cluster: IndexedState, pods: readonly Pod[]): readonly string[] {
  const drivers = pods.flatMap((pod) =>
    volumesOf(cluster, pod)
      .filter((volume) => !isOnMachine(volume, nodeOf(pod)))
      .flatMap(({ spec }) => spec?.csi?.driver ?? []),
  );
  return [...new Set(drivers)].sort();
}

/** @returns a CSI driver that the pod needs, and that is not registered on the node. The scheduler does not check that. */
export function missingDriver(cluster: IndexedState, pod: Pod, node: string): string | undefined {
  const registered = cluster.listers.csiNode(node)?.spec.drivers ?? [];
  return sourcesOf(cluster, pod)
    .flatMap((source) => source?.csi?.driver ?? [])
    .find((driver) => !registered.some(({ name }) => name === driver));
}

export function fileServers(cluster: IndexedState): readonly FileServer[] {
  const mounts = cluster.pods.flatMap((pod) =>
    sourcesOf(cluster, pod)
      .flatMap(serverOf)
      .map((address) => ({ address, pod })),
  );
  return [...Map.groupBy(mounts, ({ address }) => address)].map(([address, own]) => ({
    address,
    clients: own.map(({ pod }) => pod),
    machines: machinesAt(cluster, address),
    backends: cluster.state.services
      .filter((service) => hasAddress(service, address))
      .flatMap((service) => backendsOf(cluster, service)),
  }));
}

/** A pod whose file server is lost hangs, wherever it runs. */
export function afterFileServers(before: Fates, loss: Loss, servers: readonly FileServer[]): Fates {
  const fates = new Map(before);
  for (const server of servers) {
    const fate = fateOfClients(server, loss, before);
    if (fate === undefined) continue;
    for (const pod of server.clients) if ((fates.get(pod)?.outcome ?? "moves") === "moves") fates.set(pod, fate);
  }
  return fates;
}

function fateOfClients({ address, machines, backends }: FileServer, loss: Loss, fates: Fates): Fate | undefined {
  if (machines.some((machine) => loss.machines.has(machine))) return stuck("waits", "fileServer", address);
  const [first] = backends;
  if (first === undefined || !backends.every((pod) => fates.has(pod))) return undefined;
  // Whether mounts survive the move of their server depends on that server.
  const mayReturn = backends.some((pod) => ["moves", "unknown"].includes(fates.get(pod)?.outcome ?? ""));
  return stuck(mayReturn ? "unknown" : "waits", "fileServer", `the pod ${keyOf(first)}`);
}

type Source = Volume | PersistentVolume["spec"];

function volumesOf({ volumeOf }: IndexedState, pod: Pod): readonly PersistentVolume[] {
  return claimsOf(pod).flatMap((claim) => volumeOf(claim) ?? []);
}

function sourcesOf(cluster: IndexedState, pod: Pod): readonly Source[] {
  return [...(pod.spec?.volumes ?? []), ...volumesOf(cluster, pod).map(({ spec }) => spec)];
}

/** The attributes are those of Kubernetes' CSI drivers for NFS and SMB. */
function serverOf(source: Source): readonly string[] {
  const { server, source: share = "" } = source?.csi?.volumeAttributes ?? {};
  const address = source?.nfs?.server ?? server ?? /^\/\/([^/]+)/.exec(share)?.[1];
  return address === undefined ? [] : [address];
}

function machinesAt({ state }: IndexedState, wanted: string): readonly string[] {
  return state.nodes.filter(({ status }) => status?.addresses?.some(({ address }) => address === wanted)).map(nameOf);
}

function hasAddress(service: Service, address: string): boolean {
  const ips = [
    ...(service.spec?.clusterIPs ?? []),
    ...(service.status?.loadBalancer?.ingress ?? []).map(({ ip }) => ip),
  ];
  return ips.includes(address) || `${address}.svc.`.startsWith(`${nameOf(service)}.${namespaceOf(service)}.svc.`);
}
