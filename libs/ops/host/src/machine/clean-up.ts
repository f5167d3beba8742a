import { join } from "node:path";
import { dockerClient, dockerVersion, tryCommand, unmountBelow } from "@triarch/machine";
import type { Topology } from "@triarch/data-dir";
import { programCommand } from "@triarch/supervisor";

/** Removes the containers, mounts, rules and routes of this machine's stopped nodes. */
export async function cleanUpNodes({ runtime, clusterId, workers, hostProxy }: Topology): Promise<void> {
  if (runtime !== "docker") return;
  await Promise.all(
    workers.map(async ({ name, enter, dataDir }) => {
      await removeContainers([`triarch.dev/cluster=${clusterId}`, `triarch.dev/node=${name}`]);
      // Secrets go with the tmpfs. A subPath mount must go before anything deletes the directory.
      for (const part of ["pods", "memory"]) await unmountBelow(join(dataDir, part));
      if (enter.length === 0) await run([...programCommand("kube-proxy"), "--cleanup"]);
    }),
  );
  if (hostProxy !== undefined) await run([...programCommand("kube-proxy"), "--cleanup", "--host"]);
}

async function removeContainers(label: string[]): Promise<void> {
  const docker = dockerClient();
  if ((await dockerVersion(docker)) === undefined) return;
  const containers = await docker.listContainers({ all: true, filters: { label } });
  await Promise.allSettled(containers.map(({ Id }) => docker.getContainer(Id).remove({ force: true, v: true })));
}

async function run([file = "", ...args]: readonly string[]): Promise<void> {
  await tryCommand(file, args, { timeoutMs: 90_000 });
}
