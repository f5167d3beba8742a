// Removes what the host inventory assigns to `triarch down`, in its order.
import { basename, join } from "node:path";
import { volumePool } from "@triarch/apimachinery";
import { guardFolder } from "@triarch/failover";
import { linkedVolumeRoots, proxyStateDir, usesWireGuard, type Topology, type WorkerPlan } from "@triarch/host-files";
import { typedSettings } from "@triarch/plans";
import {
  hostNames,
  itemsRemovedBy,
  killPodProcesses,
  mountTable,
  PodCgroups,
  removeEmptyFolders,
  removeLiveFiles,
  removeLiveRestore,
  removeScopeOrder,
  removeSelfBind,
  removeShutdownDelay,
  tryCommand,
  unmountBelow,
  type RemovedBy,
} from "@triarch/machine";
import { messageOf } from "@triarch/reporting";
import type { Platform, WithPlatform } from "@triarch/platform";
import { programCommand } from "@triarch/supervisor";
import { leaveSite } from "../network/site-rules.ts";
import { removePodBridge } from "../network/pod-bridge.ts";
import { removeContainerLogs, removePods } from "./pod-removal.ts";
import { removeLeftOverFilter } from "../network/syn-filter.ts";

type Removal = () => Promise<unknown>;

const { kubeletRoot } = hostNames;
const commandTimeoutMs = 90_000;
const killPollMs = 100;
const killPollsMax = 100;

/** Removes the containers, cgroups, mounts, files, rules, routes and bridge of this machine's stopped nodes. */
export async function cleanUpNodes(topology: Topology, { platform }: WithPlatform): Promise<void> {
  const removals = removalsOf(platform, topology);
  // A removal that serves several items runs once.
  for (const remove of new Set(itemsRemovedBy("down").map((item) => removals[item]))) await remove();
}

function removalsOf(platform: Platform, topology: Topology): Record<RemovedBy<"down">, Removal> {
  const isReal = topology.runtime !== "hollow";
  const nodes = isReal ? topology.workers : [];
  const onNodes = (remove: (node: WorkerPlan) => Promise<unknown>) => () => Promise.all(nodes.map(remove));
  /** The nodes of a local cluster have namespaces and folders of their own, which are removed whole. */
  const onMachine = (remove: (node: WorkerPlan) => Promise<unknown>) => () =>
    Promise.all(nodes.filter(ownsMachine).map(remove));
  const unmount = (...folders: string[]): Removal =>
    onNodes(async ({ dataDir }) => {
      for (const folder of folders) await unmountBelow(join(dataDir, folder), { platform });
    });
  // Only the runtime knows where its CNI configuration is, and it needs that to remove its pods.
  const podsAndCniList = onNodes(async (node) => {
    await removePods(platform, topology, node);
    // Containers outlive their runtime. The clusters on one machine may have pods with the same uid.
    if (ownsMachine(node)) await killLeftPods(platform, node);
  });
  return {
    virtualIp: async () => {
      const { virtualIp } = typedSettings(topology.settings);
      // The address itself expires within seconds.
      if (virtualIp !== undefined) await removeLeftOverFilter(platform, virtualIp);
    },
    siteAddresses: async () => {
      const address = topology.hostProxy?.ip ?? topology.workers[0]?.ip;
      if (address !== undefined && usesWireGuard(topology.settings))
        await leaveSite(platform, address).catch(warnOfRules(platform));
    },
    containers: podsAndCniList,
    liveRestore: onMachine(({ dataDir }) =>
      removeLiveRestore(platform, dataDir).catch((error: unknown) =>
        platform.console.error(`warning: Docker's live-restore may stay on: ${messageOf(error)}`),
      ),
    ),
    cniList: podsAndCniList,
    containerLogs: onMachine((node) => removeContainerLogs(platform, node)),
    podCgroups: onNodes((node) => removePodCgroups(platform, node)),
    volumeBinds: onMachine(({ dataDir }) => removePodDirectories(platform, dataDir)),
    volumeMounts: unmount("pods", "nfs", "kubelet"),
    volumePools: onNodes(({ dataDir }) => unmountPools(platform, dataDir)),
    secretsTmpfs: unmount("memory"),
    pluginFolders: onMachine(({ dataDir }) => removePluginFolders(platform, dataDir)),
    shutdownDelay: onMachine(() => removeShutdownDelay(platform)),
    shutdownOrder: onMachine(() => removeScopeOrder(platform)),
    guardFiles: async () => {
      for (const { dataDir } of topology.workers) await removeLiveFiles(platform, join(dataDir, guardFolder));
      await removeEmptyFolders(platform, [hostNames.unitScripts]);
    },
    // kube-proxy's own items come just before it in the inventory.
    podBridge: async () => {
      for (const node of nodes.filter(ownsMachine)) {
        await cleanUpProxy(platform, "--state-dir", proxyStateDir(node));
        await removePodBridge(platform);
      }
      if (isReal && topology.hostProxy !== undefined) await cleanUpProxy(platform, "--host");
    },
    hostPortList: onNodes((node) => removeLiveFiles(platform, proxyStateDir(node))),
  };
}

function ownsMachine({ enter }: WorkerPlan): boolean {
  return enter.length === 0;
}

/** The mount table says which exist, so a folder whose disk hangs is touched only if it has a pool. */
async function unmountPools(platform: Platform, dataDir: string): Promise<void> {
  await unmountBelow(join(dataDir, "local-path", volumePool.folder), { platform });
  const mounted = (await mountTable(platform)).map(({ path }) => path);
  for (const root of await linkedVolumeRoots(dataDir, { platform })) {
    if (mounted.some((path) => path.endsWith(join("/", basename(root), volumePool.folder))))
      await unmountBelow(join(root, volumePool.folder), { platform });
  }
}

async function killLeftPods(platform: Platform, { dataDir }: WorkerPlan): Promise<void> {
  const uids = await platform.files.readdir(join(dataDir, "pods")).catch(() => []);
  for (let poll = 0; poll < killPollsMax && killPodProcesses(platform, uids) > 0; poll += 1)
    await platform.timers.sleep(killPollMs);
}

/** On a host, pods have directories and mounts outside the data directory. The next kubelet makes them again. */
async function removePodDirectories(platform: Platform, dataDir: string): Promise<void> {
  const uidsIn = (folder: string) => platform.files.readdir(join(dataDir, folder)).catch(() => []);
  const withCsi = (await uidsIn("pods")).filter((uid) => platform.files.existsSync(join(dataDir, "pods", uid, "csi")));
  const uids = new Set([...withCsi, ...(await uidsIn("pod-directories"))]);
  const directories = [...uids].map((uid) => join(kubeletRoot, "pods", uid));
  for (const directory of directories) await unmountBelow(directory, { platform });
  if (withCsi.length > 0) await unmountBelow(join(kubeletRoot, "plugins/kubernetes.io/csi"), { platform });
  // Only empty directories are removed, so no file of a volume can be.
  const args = [...directories, "-xdev", "-type", "d", "-empty", "-delete"];
  if (uids.size > 0) await tryCommand("find", args, { timeoutMs: commandTimeoutMs, platform });
}

/** What a driver has put there stays. So does everything, while another kubelet of the machine has pods. */
async function removePluginFolders(platform: Platform, dataDir: string): Promise<void> {
  const { files } = platform;
  if (files.existsSync(join(dataDir, "pod-directories"))) await removeSelfBind(kubeletRoot, { platform });
  const hasRun = files.existsSync(join(dataDir, "pods"));
  if (!hasRun || (await files.readdir(join(kubeletRoot, "pods")).catch(() => [])).length > 0) return;
  for (const socket of ["device-plugins/kubelet.sock", "pods-api/pods-api.sock", "pod-resources/kubelet.sock"])
    await files.rm(join(kubeletRoot, socket), { force: true });
  const folders = ["pods", "pods-api", "pod-resources", "plugins", "plugins_registry", "device-plugins"].map((name) =>
    join(kubeletRoot, name),
  );
  await removeEmptyFolders(platform, [...folders, kubeletRoot]);
}

/** The runtime may be down, so both drivers are tried. A cgroup that still has processes stays. */
async function removePodCgroups(platform: Platform, node: WorkerPlan): Promise<void> {
  const listings = ["memory", "pods"].map((folder) =>
    platform.files.readdir(join(node.dataDir, folder)).catch(() => []),
  );
  const uids = [...new Set((await Promise.all(listings)).flat())];
  for (const driver of ["cgroupfs", "systemd"] as const) {
    const cgroups = new PodCgroups({ driver }, { platform });
    await Promise.allSettled(uids.map((uid) => cgroups.remove(uid)));
    if (ownsMachine(node)) await cgroups.removeClasses().catch(() => undefined);
  }
}

/** A failure does not end the uninstallation, because a host whose iptables never worked could then not be uninstalled. */
async function cleanUpProxy(platform: Platform, ...flags: string[]): Promise<void> {
  const [file = "", ...args] = [...programCommand("kube-proxy"), "--cleanup", ...flags];
  const { exitCode, stdout, stderr } = await tryCommand(file, args, { timeoutMs: commandTimeoutMs, platform });
  if (exitCode !== 0) warnOfRules(platform)((stderr || stdout).trim());
}

function warnOfRules(platform: Platform): (cause: unknown) => void {
  return (cause) =>
    platform.console.error(`warning: packet rules or routes may remain until a reboot: ${messageOf(cause)}`);
}
