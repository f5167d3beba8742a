// Runs a test program in a network namespace of its own, which stands for the node, and removes whatever it leaves.
// The program shares the mount namespace, because Docker must see the kubelet's mounts.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { commandPath, dockerClient, dockerVersion, ensureLocalImage, removeMountedTree } from "@triarch/machine";

export async function runSession(name: string): Promise<void> {
  if (process.getuid?.() !== 0 || !existsSync("/usr/lib/cni/bridge") || (await dockerVersion()) === undefined) {
    process.stdout.write(`TAP version 14\nok 1 - ${name} # SKIP needs root, Docker and the CNI plugins\n1..1\n`);
    return;
  }
  await ensureLocalImage(dockerClient());
  const clusterId = `kubelet-${process.pid}`;
  const folder = await mkdtemp(join(tmpdir(), "kubelet-session-"));
  const program = join(import.meta.dirname, "../sessions", `${name}.ts`);
  const child = spawn(
    "unshare",
    ["--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh", process.execPath, program],
    {
      stdio: "inherit",
      env: { TAP_TIMEOUT: "120", ...process.env, PATH: commandPath(), KUBELET_TEST_CLUSTER: clusterId, TMPDIR: folder },
    },
  );
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.on(signal, () => child.kill(signal));
  const [code] = (await once(child, "exit")) as [number | null];
  await removeContainers(clusterId);
  await removeMountedTree(folder);
  process.exitCode = code ?? 1;
}

export async function removeContainers(clusterId: string): Promise<void> {
  const docker = dockerClient();
  const left = await docker.listContainers({ all: true, filters: { label: [`triarch.dev/cluster=${clusterId}`] } });
  await Promise.allSettled(left.map(({ Id }) => docker.getContainer(Id).remove({ force: true, v: true })));
}
