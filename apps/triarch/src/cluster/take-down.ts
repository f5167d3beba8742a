import { join } from "node:path";
import { dockerClient, dockerVersion, tryCommand, unmountBelow } from "@triarch/machine";
import { tearDownNetwork } from "../network/host-network.ts";
import { programCommand } from "../programs.ts";
import type { ClusterPaths, ClusterSpec } from "./cluster-spec.ts";
import { localTopology } from "./local-topology.ts";
import type { Topology } from "./topology.ts";

/** Removes what a stopped local cluster leaves on the machine: containers, iptables rules, namespaces and the bridge. */
export async function takeDown(spec: ClusterSpec, paths: ClusterPaths): Promise<void> {
  if (spec.runtime !== "docker") return;
  await cleanUpNodes(localTopology(spec, paths));
  await tearDownNetwork(spec);
}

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
