// Restores what this kubelet has written on its host, after another program has removed or changed it.
import { messageOf } from "@triarch/base";
import { enclosingService, itemsKeptBy, keepLiveRestore, restoreShutdownDelay, type KeptBy } from "@triarch/machine";
import type { KubeletOptions } from "./kubelet-options.ts";
import { SerialTask } from "./model/serial-task.ts";
import { orderShutdown } from "./pods/fence-shutdown.ts";
import { eventsOf, type PodContext } from "./pods/pod-context.ts";
import type { PodManager } from "./pods/pod-manager.ts";
import type { SocketApi } from "./server/socket-api.ts";
import { readPodMounts } from "./volumes/pod-mounts.ts";

type Item = KeptBy<"kubelet">;

interface RepairOptions extends Pick<KubeletOptions, "dataDir" | "shutdownGraceMs"> {
  readonly hasShutdownDropIn: () => boolean;
  readonly nodeApis?: readonly Pick<SocketApi, "listen">[] | undefined;
}

const periodMs = 30_000;

/** The repairs run beside each other, so one that hangs delays no other. It is skipped until it has ended. */
export function startHostRepairs(options: RepairOptions, context: PodContext, manager: PodManager): Disposable {
  const repairs = repairsOf(options, context, manager);
  const inFlight = new Set<Item>();
  const run = async (item: Item): Promise<void> => {
    inFlight.add(item);
    try {
      await repairs[item]();
    } catch (error) {
      context.logger.warn({ item, error: messageOf(error) }, "failed to repair a change to the host; retrying");
    }
    inFlight.delete(item);
  };
  const rounds = new SerialTask(context.timers, () => {
    for (const item of itemsKeptBy("kubelet")) if (!inFlight.has(item)) void run(item);
    return Promise.resolve(periodMs);
  });
  rounds.request();
  return { [Symbol.dispose]: () => void rounds.close() };
}

function repairsOf(
  { dataDir, shutdownGraceMs = 0, hasShutdownDropIn, nodeApis = [] }: RepairOptions,
  context: PodContext,
  manager: PodManager,
): Record<Item, () => Promise<unknown> | void> {
  const { platform, runtime, logger } = context;
  const ownsMachine = shutdownGraceMs > 0;
  return {
    hostPortList: () => context.hostPorts?.repair(manager.allPods(), context.isSynced()),
    liveRestore: liveRestoreRepair(context, dataDir),
    cniList: () => runtime.repairNetworkList?.(),
    containerLogs: () => runtime.repairLogs?.(),
    podCgroups: () => Promise.all(manager.runningWorkers().map((worker) => worker.repairCgroup())),
    volumeBinds: async () => {
      const mountsOf = await readPodMounts(platform);
      for (const worker of manager.runningWorkers()) worker.repairVolumes(mountsOf(worker.pod));
    },
    volumePools: () =>
      context.directories?.pools?.roots().forEach((root) => context.directories?.pools?.balanceSoon(root)),
    secretsTmpfs: () => repairSecretsTmpfs(context, manager),
    pluginFolders: () =>
      Promise.all([
        context.volumes?.pluginDirectory.repair(),
        context.devices?.repair(),
        ...nodeApis.map((api) => api.listen()),
      ]),
    shutdownDelay: async () => {
      if (hasShutdownDropIn()) await restoreShutdownDelay(platform, shutdownGraceMs);
    },
    shutdownOrder: async () => {
      if (ownsMachine && context.fence !== undefined && (await runtime.features()).cgroupDriver === "systemd")
        await orderShutdown(platform, logger, true);
    },
  };
}

/** Only on an installed host: a cluster that runs in a terminal leaves the engine of its machine alone. */
function liveRestoreRepair({ platform, runtime, logger }: PodContext, dataDir: string): () => Promise<void> {
  let reported: string | undefined;
  return async () => {
    if (runtime.scheme !== "docker" || !/^triarch-(server|agent)\./.test((await enclosingService(platform)) ?? ""))
      return;
    const reason = await keepLiveRestore(platform, dataDir);
    if (reason !== undefined && reason !== reported)
      logger.warn({ reason }, "a restart of Docker stops this node's pods, because live-restore is off");
    reported = reason;
  };
}

/** Without it, Secrets would be written to the disk. Running containers keep the old one, which cannot be mounted again. */
async function repairSecretsTmpfs(context: PodContext, manager: PodManager): Promise<void> {
  if ((await context.directories?.mountMemory()) !== true) return;
  const message =
    "Another program unmounted the node's tmpfs, so the running containers get no updates of Secrets, ConfigMaps and tokens; delete the pod";
  for (const worker of manager.runningWorkers()) {
    eventsOf(context, worker.pod)("Warning", "FailedMount", message);
    worker.repairVolumes(undefined);
  }
}
