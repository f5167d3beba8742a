// Builds what the workers of all pods share, and the agent that reports the Node.
import { join, resolve } from "node:path";
import {
  defaultEvictionThresholds,
  localPath,
  managedAttachAnnotation,
  type Node,
  type PersistentVolume,
  type Service,
  volumeFolder,
} from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import { createEventRecorder, type Informer, resourceRefs, type SharedInformer } from "@triarch/client";
import { AddressReservations, HostPortFile } from "@triarch/cni";
import { holderAnnotation } from "@triarch/failover";
import { PodCgroups } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import { PodAdmission } from "./admission/pod-admission.ts";
import { apiConfigSource } from "./containers/config-source.ts";
import { ClaimManager } from "./devices/claims/claim-manager.ts";
import type { DeviceManager } from "./devices/device-manager.ts";
import { ImageAccess } from "./images/image-access.ts";
import { NodeImages } from "./images/node-images.ts";
import { CredentialProvider } from "./images/providers/credential-provider.ts";
import { PulledImages } from "./images/pulled-images.ts";
import type { KubeletOptions } from "./kubelet-options.ts";
import type { KubeletMetrics } from "./metrics/kubelet-metrics.ts";
import { DiskWatch } from "./model/disk-watch.ts";
import { PodPauses } from "./model/pod-pauses.ts";
import { SyncHealth } from "./model/sync-health.ts";
import { NodeAgent } from "./node/node-agent.ts";
import { machineFacts, type MachineFacts, type NodeStatusInput } from "./node/node-status.ts";
import { RuntimeHandlers } from "./node/runtime-handlers.ts";
import type { PodContext } from "./pods/pod-context.ts";
import { removeFenceFiles } from "./pods/fence-files.ts";
import { orderShutdown } from "./pods/fence-shutdown.ts";
import { HolderKey } from "./pods/holder-key.ts";
import { HostPortPublisher } from "./pods/host-port-publisher.ts";
import { PodAddresses } from "./pods/pod-addresses.ts";
import { PodFence } from "./pods/pod-fence.ts";
import { PodHolder } from "./pods/pod-holder.ts";
import type { StatusReporter } from "./pods/status-reporter.ts";
import { parseThresholds, reservedBy, type Threshold } from "./resources/eviction-plan.ts";
import { hugePagePools } from "./resources/huge-page-pools.ts";
import { reserveProcessIds } from "./resources/process-ids.ts";
import { cniStateDir } from "./runtime-choice.ts";
import type { DriverRegistryOptions, PluginEndpoint } from "./volumes/csi/driver-registry.ts";
import { hollowVolumes } from "./volumes/hollow-volumes.ts";
import type { PathRunner } from "./volumes/isolation/isolated-files.ts";
import { LocalVolumes } from "./volumes/local-volumes.ts";
import { NodeDirectories } from "./volumes/node-directories.ts";
import { ObjectWatches } from "./volumes/object-watches.ts";
import { pluginRootOf } from "./volumes/plugin-directory.ts";
import { VolumeManager } from "./volumes/volume-manager.ts";
import type { VolumeRoots } from "./volumes/volume-roots.ts";

export async function assemble(
  platform: Platform,
  options: KubeletOptions,
  api: {
    nodes: Informer<Node>;
    persistentVolumes: SharedInformer<PersistentVolume>;
    services: Informer<Service>;
    reporter: StatusReporter;
    isSynced: () => boolean;
    metrics: KubeletMetrics;
    isolatedFiles: PathRunner;
  },
): Promise<{
  context: PodContext;
  agent: NodeAgent;
  handlers: RuntimeHandlers;
  thresholds: readonly Threshold[];
  deletedVolumes: VolumeRoots;
  localVolumes: LocalVolumes;
}> {
  const { client, runtime, clock, rng, logger, nodeName, dataDir, allowedUnsafeSysctls = [] } = options;
  const isReal = runtime.simulated !== true;
  const folders = options.volumeSubfolder === undefined ? undefined : { subfolder: options.volumeSubfolder, logger };
  const thresholds = isReal ? (options.evictionThresholds ?? parseThresholds(defaultEvictionThresholds)) : [];
  const pools = { logger, thresholdBytesOf: (bytes: number) => reservedBy(thresholds, "nodefs.available", bytes) };
  const directories = isReal
    ? new NodeDirectories(platform, dataDir, api.isolatedFiles, folders, pools)
    : new NodeDirectories(platform, dataDir, undefined, folders);
  const localVolumes = new LocalVolumes(platform, { client, nodeName, directories, isHollow: !isReal });
  await platform.files.mkdir(dataDir, { recursive: true });
  if (isReal) await directories.create();
  const facts = {
    ...(await machineFacts(platform, dataDir)),
    ...(isReal && { hugePages: await hugePagePools(platform) }),
  };
  const store = runtime.imageStore;
  const nodeImages =
    store &&
    new NodeImages(platform, { ...options, store, architecture: facts.architecture, changed: () => agent.changed() });
  await nodeImages?.open();
  const pulledImages = new PulledImages(platform, runtime, join(dataDir, "pulled-images.json"), nodeImages);
  await pulledImages.load().catch((error: unknown) => {
    logger.warn({ error }, "pulled-images.json is damaged; the images that it lists will not be collected");
  });
  const warn = (message: string): void => logger.warn({}, message);
  const imageAccess = isReal
    ? new ImageAccess(platform, { runtime, file: join(dataDir, "image-access.json"), warn })
    : undefined;
  await imageAccess?.load(pulledImages.references());
  const allocatable = allocatableOf(facts, options, thresholds);
  const key = await HolderKey.open(platform, options);
  const annotations = {
    [holderAnnotation]: key.id,
    [localPath.rootAnnotation]: directories.localPath,
    [managedAttachAnnotation]: "true",
    ...(options.localStoragePath && { [volumeFolder.hostAnnotation]: options.localStoragePath }),
  };
  const devices = isReal ? await deviceManager(platform, options, () => agent.changed()) : undefined;
  const deviceCounts = () => devices?.counts();
  const handlers = new RuntimeHandlers({ ...options, timers: platform.timers, changed: () => agent.changed() });
  const health = new SyncHealth(platform.timers, () => agent.changed());
  const agent: NodeAgent = new NodeAgent(platform, {
    ...options,
    timers: platform.timers,
    nodes: api.nodes.lister,
    facts,
    allocatable,
    annotations,
    health,
    deviceCounts,
    listRuntimeHandlers: () => handlers.list,
    nodeImages,
    listVolumesInUse: () => volumes?.volumesInUse(),
  });
  const shared = {
    source: apiConfigSource(client, clock),
    watches: new ObjectWatches(platform, { client, clock, rng, logger }),
    node: { nodeName, hostIp: options.nodeIp, memoryBytes: facts.memoryBytes, allocatable },
    nodeObject: () => agent.view(),
    recorder: createEventRecorder({ client, component: "kubelet", host: nodeName, clock, rng }),
  };
  const pluginRegistry = await startDevices(devices, options);
  const claims = isReal ? new ClaimManager(platform, { ...options, timers: platform.timers }) : undefined;
  await claims?.start();
  const volumes: VolumeManager | undefined = isReal
    ? new VolumeManager(platform, {
        ...options,
        ...api,
        ...shared,
        ...pluginRegistry,
        ...(claims && { connectClaimDriver: (plugin: PluginEndpoint) => claims.connect(plugin) }),
        timers: platform.timers,
        directories,
        localVolumes,
        nodeReporter: agent,
      })
    : undefined;
  await volumes?.start();
  const { cgroupDriver: driver, storageDir = directories.root } = await runtime.features();
  const cgroups =
    driver === undefined ? undefined : api.metrics.measureCgroups(new PodCgroups({ driver }, { platform }));
  if (isReal) await limitAllPods(platform, cgroups, options);
  const { guardDir } = options;
  if (guardDir !== undefined && isReal && driver === undefined)
    throw new Error("node failover needs a runtime that uses cgroups; reset the setting node-failover");
  // Its files would be outdated when the setting is turned on again.
  if (guardDir === undefined) await removeFenceFiles(platform, options.dataDir);
  if (driver === "systemd" && (options.shutdownGraceMs ?? 0) > 0)
    await orderShutdown(platform, logger, guardDir !== undefined);
  const fence =
    guardDir === undefined
      ? undefined
      : new PodFence(platform, { ...options, guardDir, volumes: api.persistentVolumes });
  const freshNode = async (): Promise<Node> =>
    agent.view(await client.get<Node>(resourceRefs.nodes, { name: nodeName }));
  const context: PodContext = {
    platform: platform,
    ...api,
    ...shared,
    runtime,
    client,
    clock,
    timers: platform.timers,
    logger,
    directories: isReal ? directories : undefined,
    nodeImages,
    pulledImages: isReal ? pulledImages : undefined,
    imageAccess,
    credentialProviders: (options.credentialProviders ?? []).map(
      (config) => new CredentialProvider(platform, config, { client, clock, source: shared.source }),
    ),
    devices,
    claims,
    volumes,
    setUpHollowVolumes: isReal ? undefined : hollowVolumes(localVolumes, api.persistentVolumes),
    fence,
    holder: new PodHolder({ ...options, timers: platform.timers, key, volumes: api.persistentVolumes.lister }),
    hostPorts: isReal ? hostPortPublisher(platform, options) : undefined,
    addresses: isReal ? podAddresses(platform, options) : undefined,
    cgroups,
    podPidsMax: isReal ? options.podPidsMax : undefined,
    health,
    pauses: new PodPauses(clock),
    disks: isReal
      ? new DiskWatch(platform, { clock, timers: platform.timers, health, folders: [directories.root, storageDir] })
      : undefined,
    services: api.services.lister,
    dns: options.dns,
    vxlanPort: options.vxlanPort,
    reservedPorts: [options.port, options.healthPort, ...(options.reservedPorts ?? [])],
    admission: new PodAdmission({ node: () => agent.view(), freshNode, allowedUnsafeSysctls }),
  };
  return { context, agent, handlers, thresholds, deletedVolumes: directories.volumeRoots, localVolumes };
}

function podAddresses(platform: Platform, { runtime, logger, dataDir, checkNetwork }: KubeletOptions): PodAddresses {
  const reservations = checkNetwork === undefined ? new AddressReservations(platform, cniStateDir(dataDir)) : undefined;
  return new PodAddresses(platform, { runtime, logger, reservations });
}

function hostPortPublisher(platform: Platform, options: KubeletOptions): HostPortPublisher | undefined {
  if (options.proxyStateDir === undefined) return undefined;
  const file = new HostPortFile(platform, options.proxyStateDir);
  if (options.checkNetwork === undefined) return new HostPortPublisher(file, options.clock);
  // The node has a third-party network. A list from before that would keep its ports for ever.
  if (file.read() !== undefined) file.write({ pods: [], isComplete: false, writtenAtMs: options.clock.nowMs() });
  return undefined;
}

/** As in Kubernetes, a reservation that cannot be enforced keeps the kubelet from starting. */
async function limitAllPods(
  platform: Platform,
  cgroups: PodCgroups | undefined,
  options: KubeletOptions,
): Promise<void> {
  const reserved = reservedOf(options, "pid");
  await reserveProcessIds(platform, cgroups, reserved).catch((cause: unknown) => {
    if (reserved > 0) throw new Error(`cannot reserve process ids: ${messageOf(cause)}`, { cause });
    options.logger.warn({ error: messageOf(cause) }, "failed to lift the limit on the process ids of all pods");
  });
}

function reservedOf({ systemReserved, kubeReserved }: KubeletOptions, resource: string): number {
  return (systemReserved?.get(resource) ?? 0) + (kubeReserved?.get(resource) ?? 0);
}

async function deviceManager(
  platform: Platform,
  options: KubeletOptions,
  changed: () => void,
): Promise<DeviceManager | undefined> {
  const { devicePluginDir, dataDir, logger } = options;
  if (devicePluginDir === undefined) return undefined;
  const directory = resolve(pluginRootOf(options, dataDir), devicePluginDir);
  const { DeviceManager } = await import("./devices/device-manager.ts");
  return new DeviceManager(platform, { directory, file: join(dataDir, "devices.json"), logger, changed });
}

/** @returns what the watcher of plugins_registry/ needs, once the stored assignments of devices are loaded */
async function startDevices(
  devices: DeviceManager | undefined,
  { logger }: KubeletOptions,
): Promise<Pick<DriverRegistryOptions, "connectDevicePlugin">> {
  if (devices === undefined) return {};
  try {
    await devices.start();
    return { connectDevicePlugin: (plugin) => devices.connect(plugin) };
  } catch (error) {
    logger.warn({ error }, "device plugins cannot register");
    return {};
  }
}

function allocatableOf(
  { cpuMillis, memoryBytes, storageBytes, hugePages }: MachineFacts,
  options: KubeletOptions,
  thresholds: readonly Threshold[],
): NodeStatusInput["allocatable"] {
  const left = (amount: number, name: string): number => Math.max(0, amount - reservedOf(options, name));
  const ordinaryBytes = [...(hugePages?.values() ?? [])].reduce((rest, bytes) => rest - bytes, memoryBytes);
  return {
    cpuMillis: left(cpuMillis, "cpu"),
    memoryBytes: left(ordinaryBytes - reservedBy(thresholds, "memory.available", memoryBytes), "memory"),
    storageBytes: left(storageBytes - reservedBy(thresholds, "nodefs.available", storageBytes), "ephemeral-storage"),
  };
}
