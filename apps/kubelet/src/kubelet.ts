// The parts of a kubelet, and the order in which they start and stop.
import { once } from "node:events";
import { deepEqual, type Node, type PersistentVolume, type Pod, type Service } from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import { createInformer, type Informer, resourceRefs } from "@triarch/client";
import { watchShutdown } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import { createRegistry } from "@triarch/telemetry";
import { assemble } from "./assemble.ts";
import { VolumeCopies } from "./copies/volume-copies.ts";
import { startHostRepairs } from "./host-repairs.ts";
import type { KubeletOptions } from "./kubelet-options.ts";
import { KubeletMetrics } from "./metrics/kubelet-metrics.ts";
import { stopPodsInOrder } from "./node/graceful-shutdown.ts";
import type { NodeAgent } from "./node/node-agent.ts";
import { isMirror, isStatic, uidOf } from "./model/pod-containers.ts";
import type { PodContext } from "./pods/pod-context.ts";
import { PodManager } from "./pods/pod-manager.ts";
import { SerialTask } from "./model/serial-task.ts";
import { StatusReporter } from "./pods/status-reporter.ts";
import { measureClaims } from "./resources/claim-usage.ts";
import { EvictionManager } from "./resources/eviction-manager.ts";
import type { Threshold } from "./resources/eviction-plan.ts";
import { UsageMonitor } from "./resources/usage-monitor.ts";
import { serveEndpoints } from "./server/endpoints.ts";
import { podResourcesHandlers } from "./server/pod-resources-api.ts";
import { PodsApi } from "./server/pods-api.ts";
import { SocketApi } from "./server/socket-api.ts";
import { departureGuard } from "./copies/standby/departures.ts";
import { mirrorOf, StaticPods } from "./static/static-pods.ts";
import { claimNamesWriter } from "./volumes/claim-names.ts";
import { fillCheckMs, reportFullVolumes } from "./volumes/full-volumes.ts";
import { IsolatedFiles } from "./volumes/isolation/isolated-files.ts";
import { runLocalPathReclaimer } from "./volumes/local-path-reclaimer.ts";
import { claimIndex } from "./volumes/volume-manager.ts";

export type { KubeletOptions } from "./kubelet-options.ts";

const defaultHousekeepingMs = 10_000;
const defaultPressureTransitionMs = 300_000;

/** Runs until the signal aborts. Containers keep running, and the next kubelet of this node takes them over. */
export async function runKubelet(platform: Platform, given: KubeletOptions, signal: AbortSignal): Promise<void> {
  const registry = given.registry ?? createRegistry("kubelet");
  const metrics = new KubeletMetrics(registry, given.clock);
  const options = { ...given, registry, runtime: metrics.measureRuntime(given.runtime) };
  const { client, runtime, clock, rng, logger, nodeName } = options;
  await using resources = new AsyncDisposableStack();
  resources.defer(() => runtime.close());
  const common = { client, clock, rng, logger };
  const ownPods = { fieldSelector: `spec.nodeName=${nodeName}` };
  const ownNode = { fieldSelector: `metadata.name=${nodeName}` };
  // After a restore, pods on every node wait for this one's report.
  const onListed = (): void => context.holder.reportAgain();
  const pods = createInformer<Pod>({ ...common, ref: resourceRefs.pods, select: ownPods, onListed }, { platform });
  const nodes = createInformer<Node>({ ...common, ref: resourceRefs.nodes, select: ownNode }, { platform });
  const services = createInformer<Service>({ ...common, ref: resourceRefs.services }, { platform });
  const volumes = createInformer<PersistentVolume>(
    {
      ...common,
      ref: resourceRefs.persistentVolumes,
      indexers: { claim: claimIndex },
    },
    { platform },
  );
  let synced = false;
  const isSynced = (): boolean => synced;

  const isolatedFiles = new IsolatedFiles(platform, { clock, timers: platform.timers });
  resources.defer(() => isolatedFiles.close());
  const reporter = new StatusReporter(platform, {
    client,
    logger,
    mirrorOf: (pod) => mirrorOf(pods.lister, pod),
    mustStay: departureGuard({
      clock,
      node: () => nodes.lister.get(nodeName),
      volumeOf: (claim) => volumes.lister.byIndex("claim", claim)[0],
    }),
  });
  const { context, agent, handlers, thresholds, deletedVolumes, localVolumes } = await assemble(platform, options, {
    nodes,
    persistentVolumes: volumes,
    services,
    reporter,
    isSynced,
    metrics,
    isolatedFiles,
  });
  resources.defer(() => context.holder.close());
  resources.defer(() => context.fence?.close());
  resources.defer(() => context.fence?.stopIfShuttingDown());
  resources.defer(() => context.health.close());
  resources.defer(() => context.disks?.close());
  resources.defer(() => context.devices?.close());
  resources.defer(() => context.claims?.close());
  resources.defer(() => context.volumes?.close());
  resources.defer(() => handlers.close());
  handlers.start();
  resources.defer(() => context.nodeImages?.close());
  resources.defer(() => void context.addresses?.close());
  await context.addresses?.start();
  const manager = new PodManager(context);
  const usage = startHousekeeping(options, { context, manager, agent, thresholds, volumes }, resources);
  const { directories, volumes: podVolumes } = context;
  const pools = directories?.pools;
  const sources = { client, nodeName, nodes, persistentVolumes: volumes, localVolumes, roots: deletedVolumes };
  const copies = pools && podVolumes && new VolumeCopies({ ...context, ...sources, pools, podVolumes, pods: manager });
  resources.defer(() => pools?.close());
  resources.defer(() => copies?.close());
  await deletedVolumes.openPools();
  await serveEndpoints(
    platform,
    options,
    { manager, agent, isSynced, usage, metrics, isolatedFiles, copies },
    resources,
  );
  resources.defer(() => manager.close());
  await manager.start(signal);
  const node = (): Node | undefined => (synced ? nodes.lister.get(nodeName) : undefined);
  const directory = options.podManifestPath;
  const statics = new StaticPods(platform, {
    ...common,
    directory,
    nodeName,
    manager,
    apiPods: pods.lister,
    node,
    timers: platform.timers,
  });
  resources.defer(() => statics.close());
  await statics.start();
  followNode(nodes, { runtime, agent, statics });
  let hasDropIn = false;
  void followShutdown(
    { ...options, onDropIn: () => (hasDropIn = true) },
    { context, manager, agent, reporter },
    signal,
  );
  const nodeApis = await serveNodeApis(context, manager, resources);
  if (runtime.simulated !== true)
    resources.use(startHostRepairs({ ...options, nodeApis, hasShutdownDropIn: () => hasDropIn }, context, manager));

  const pathOf = (volume: PersistentVolume): string => localVolumes.pathOf(volume);
  const fills = new SerialTask(platform.timers, async () => {
    if (directories?.pools === undefined) return undefined;
    await reportFullVolumes({ client, node, volumes: () => volumes.lister.list(), pathOf, directories }).catch(
      (error: unknown) => logger.warn({ error: messageOf(error) }, "failed to report the full volumes; retrying"),
    );
    return fillCheckMs;
  });
  resources.defer(() => void fills.close());

  const followApi = async (): Promise<void> => {
    await Promise.all([pods, services, nodes].map((informer) => informer.start(signal)));
    synced = true;
    context.addresses?.follow(pods);
    followPods(pods, manager, statics);
    await volumes.start(signal);
    fills.request();
    // The guard waits for the pods, whose volumes are known now.
    if (context.fence !== undefined) manager.relist();
    copies?.start();
    const recordClaims = claimNamesWriter(platform, options.dataDir);
    await runLocalPathReclaimer(
      platform,
      { ...options, recordClaims, deletedVolumes, localVolumes, volumes, nodes },
      signal,
    );
  };
  context.nodeImages?.start();
  const parts = Promise.all([agent.run(signal), reporter.run(signal), followApi()]);
  // Requests in flight to an unreachable API must not delay the exit.
  await Promise.race([parts, signal.aborted || once(signal, "abort")]).catch((error: unknown) => {
    if (!signal.aborted) throw error;
  });
}

/** Pods run without them. @returns those that listen; none with the hollow runtime */
async function serveNodeApis(
  context: PodContext,
  manager: PodManager,
  resources: AsyncDisposableStack,
): Promise<readonly SocketApi[]> {
  const { platform, volumes, isSynced, logger } = context;
  if (volumes === undefined) return [];
  const { podsApiSocket, podResourcesSocket } = volumes.pluginDirectory;
  const apis = {
    "Pods API": new PodsApi(platform, podsApiSocket, manager, isSynced),
    "pod resources API": new SocketApi(platform, podResourcesSocket, podResourcesHandlers(manager, context)),
  };
  const listening: SocketApi[] = [];
  for (const [name, api] of Object.entries(apis)) {
    resources.defer(() => api.close());
    try {
      await api.listen();
      listening.push(api);
    } catch (error) {
      logger.warn({ error: messageOf(error) }, `the ${name} is not served`);
    }
  }
  return listening;
}

async function followShutdown(
  {
    shutdownGraceMs: wantedDelayMs = 0,
    criticalShutdownGraceMs,
    clock,
    logger,
    onDropIn,
  }: KubeletOptions & { onDropIn: () => void },
  {
    context,
    manager,
    agent,
    reporter,
  }: { context: PodContext; manager: PodManager; agent: NodeAgent; reporter: StatusReporter },
  signal: AbortSignal,
): Promise<void> {
  if (wantedDelayMs === 0) return;
  const setShuttingDown = (value: boolean): void => {
    context.admission.isShuttingDown = value;
    agent.setShuttingDown(value);
  };
  const isReported = (): boolean => manager.pods().every((pod) => isStatic(pod) || reporter.hasFinalStatus(uidOf(pod)));
  const prepare = async (delayMs: number): Promise<void> => {
    logger.info({}, "the machine is shutting down; stopping pods");
    setShuttingDown(true);
    const sleep = (ms: number): Promise<void> => context.platform.timers.sleep(ms);
    const promisedSeconds = (pod: Pod): number => context.fence?.shutdownGraceSeconds(uidOf(pod)) ?? 0;
    const criticalShare = criticalShutdownGraceMs === undefined ? undefined : criticalShutdownGraceMs / wantedDelayMs;
    await stopPodsInOrder(
      { manager, isReported, clock, sleep, promisedSeconds },
      Math.min(delayMs, wantedDelayMs),
      criticalShare,
    );
  };
  const warn = (message: string): void => logger.warn({}, message);
  await watchShutdown(
    { reason: "Stopping pods", wantedDelayMs, prepare, resume: () => setShuttingDown(false), warn, onDropIn },
    signal,
    { platform: context.platform },
  );
}

/** Samples usage and evicts. @returns a reader of the latest sample */
function startHousekeeping(
  {
    nodeName,
    housekeeping,
    housekeepingMs = defaultHousekeepingMs,
    pressureTransitionMs = defaultPressureTransitionMs,
  }: KubeletOptions,
  parts: {
    context: PodContext;
    manager: PodManager;
    agent: NodeAgent;
    thresholds: readonly Threshold[];
    volumes: Informer<PersistentVolume>;
  },
  resources: AsyncDisposableStack,
): () => UsageMonitor["latest"] {
  const { runtime, directories, pulledImages: images, clock, logger } = parts.context;
  if (directories === undefined || images === undefined) return () => undefined;
  const monitor = new UsageMonitor(parts.context.platform, {
    runtime,
    directories,
    clock,
    cgroups: parts.context.cgroups,
    volumes: parts.context.volumes?.statistics,
  });
  const claims = { nodeName, directories, volumes: () => parts.volumes.lister.list() };
  const evictions = new EvictionManager({
    ...parts,
    monitor,
    images,
    housekeeping,
    deletedVolumes: directories.volumeRoots,
    measureClaims: (bytesPerInode) => measureClaims(parts.context.platform, claims, bytesPerInode),
    clock,
    logger,
    transitionPeriodMs: pressureTransitionMs,
    pressureChanged: (pressure) => parts.agent.setPressure(pressure),
    evicted: (signal) => parts.context.metrics?.evicted(signal),
  });
  const rounds = new SerialTask(parts.context.platform.timers, async () => {
    await evictions.round().catch((error: unknown) => logger.warn({ error }, "housekeeping failed"));
    return Math.min(housekeepingMs, evictions.restMs);
  });
  rounds.request();
  resources.defer(() => void rounds.close());
  return () => monitor.latest;
}

function followNode(
  nodes: Informer<Node>,
  { runtime, agent, statics }: Pick<KubeletOptions, "runtime"> & { agent: NodeAgent; statics: StaticPods },
): void {
  nodes.onChange((event) => {
    if (event.type === "deleted") return;
    const { podCIDR, podCIDRs = podCIDR === undefined ? [] : [podCIDR] } = event.object.spec ?? {};
    if (podCIDRs.length > 0) runtime.setPodCidr(podCIDRs.join(","));
    const previous = event.type === "updated" ? event.previous : undefined;
    const isSame =
      previous?.spec?.podCIDR === podCIDR && deepEqual(previous?.status?.capacity, event.object.status?.capacity);
    if (!isSame) agent.changed();
    if (previous === undefined) statics.apiChanged();
  });
}

/** The informer replays the pods that it already has. */
function followPods(pods: Informer<Pod>, manager: PodManager, statics: StaticPods): void {
  pods.onChange((event) => {
    // A pod that was deleted and created again while the watch was down arrives as an update.
    if (event.type === "updated" && uidOf(event.previous) !== uidOf(event.object)) manager.remove(event.previous);
    if (isMirror(event.object)) statics.apiChanged();
    else if (event.type === "deleted") manager.remove(event.object);
    else manager.update(event.object);
  });
  statics.apiChanged();
  manager.relist();
}
