// Removes the containers and logs of a node whose kubelet has stopped.
import { join } from "node:path";
import { containerLogDir, criEndpointOf, type Topology, type WorkerPlan } from "@triarch/host-files";
import {
  dockerClient,
  dockerVersion,
  removeEmptyFolders,
  startContainerd,
  stopContainerd,
  systemCriEndpoint,
} from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import { LinkedLogs } from "@triarch/cri";

/** The worker's own namespace may be gone, and removing pods needs none. */
const scratchNamespace = ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"];

export function removePods(platform: Platform, topology: Topology, worker: WorkerPlan): Promise<void> {
  if (topology.runtime === "cri") return removeCriPods(platform, topology, worker);
  return removeContainers([`triarch.dev/cluster=${topology.clusterId}`, `triarch.dev/node=${worker.name}`]);
}

/** The logs of a CRI runtime go with its containers. Those of Docker are hard links, which outlive them. */
export async function removeContainerLogs(platform: Platform, worker: WorkerPlan): Promise<void> {
  const logDir = containerLogDir(worker);
  const logs = new LinkedLogs({ logDir, stateDir: join(worker.dataDir, "log-links") }, { platform });
  for (const id of await logs.recorded()) await logs.remove(id);
  await removeEmptyFolders(platform, [join(logDir, "pods"), join(logDir, "containers")]);
}

async function removeContainers(label: string[]): Promise<void> {
  const docker = dockerClient();
  if ((await dockerVersion(docker)) === undefined) return;
  const containers = await docker.listContainers({ all: true, filters: { label } });
  await Promise.allSettled(containers.map(({ Id }) => docker.getContainer(Id).remove({ force: true, v: true })));
}

async function removeCriPods(platform: Platform, topology: Topology, worker: WorkerPlan): Promise<void> {
  const cri = await import("@triarch/runtime-cri");
  const { containerd, name: nodeName, dataDir } = worker;
  if (containerd !== undefined) {
    if (!platform.files.existsSync(containerd.stateDir)) return;
    await startContainerd({ ...containerd, enter: scratchNamespace }, cri.criVersion);
  }
  const endpoint = criEndpointOf(topology, worker) ?? systemCriEndpoint();
  if ((await cri.criVersion(endpoint)) === undefined) return;
  const directories = { stateDir: join(dataDir, "cni"), logDir: containerLogDir(worker) };
  await cri.removeCriPods({ ...directories, endpoint, nodeName, clusterId: topology.clusterId });
  if (containerd !== undefined) await stopContainerd(containerd, { removeState: true });
}
