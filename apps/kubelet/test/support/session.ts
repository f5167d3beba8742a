// Runs a test program in a network namespace of its own, which stands for the node, and removes whatever it leaves.
// The program shares the mount namespace, because the runtime must see the kubelet's mounts.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  commandPath,
  dockerClient,
  dockerVersion,
  ensureLocalImage,
  findCniPluginDir,
  hasCommand,
  importLocalImages,
  privateEndpoint,
  removeMountedTree,
  startContainerd,
  stopContainerd,
  type PrivateContainerd,
} from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { criVersion, removeCriPods } from "@triarch/runtime-cri";
import { needsCrio, startCrio } from "./crio.ts";
import { criEndpoint } from "./test-node.ts";

type Runtime = "docker" | "cri" | "crio";

/** Why sessions on this runtime cannot run here, or false. */
async function missingFor(runtime: Runtime): Promise<string | false> {
  if (runtime === "crio") return needsCrio();
  const hasRuntime =
    runtime === "cri" ? await hasCommand("containerd", { platform }) : (await dockerVersion()) !== undefined;
  const isReady = process.getuid?.() === 0 && existsSync(join(findCniPluginDir({ platform }), "bridge")) && hasRuntime;
  return !isReady && `needs root, ${runtime === "cri" ? "containerd" : "Docker"} and the CNI plugins`;
}

/** The session's output is this process's. */
export async function runSession(name: string, runtime: Runtime = "docker"): Promise<void> {
  const missing = await missingFor(runtime);
  if (missing === false)
    process.exitCode = await runInNode(join(import.meta.dirname, "../sessions", `${name}.ts`), runtime);
  else process.stdout.write(`TAP version 14\nok 1 - ${name} # SKIP ${missing}\n1..1\n`);
}

/** @returns the program's exit code */
async function runInNode(program: string, runtime: Runtime, args: readonly string[] = []): Promise<number> {
  await using resources = new AsyncDisposableStack();
  const clusterId = `kubelet-${process.pid}`;
  const folder = await mkdtemp(join(tmpdir(), "kubelet-session-"));
  resources.defer(() => removeMountedTree(folder, { platform }));
  const enter = await newNetworkNamespace(resources);
  const start = { docker: () => undefined, cri: sessionContainerd, crio: sessionCrio }[runtime];
  const endpoint = await start({ folder, enter, clusterId }, resources);
  if (runtime === "docker") {
    await ensureLocalImage(dockerClient());
    resources.defer(() => removeContainers(clusterId));
  }
  const env = {
    PATH: commandPath({ platform }),
    KUBELET_TEST_CLUSTER: clusterId,
    KUBELET_TEST_CRI: endpoint,
    TMPDIR: folder,
  };
  const child = spawn(enter[0], [...enter.slice(1), process.execPath, program, ...args], {
    stdio: "inherit",
    env: { TAP_TIMEOUT: "120", ...process.env, ...env },
  });
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.on(signal, () => child.kill(signal));
  const [code] = (await once(child, "exit")) as [number | null];
  return code ?? 1;
}

/** The namespace lasts as long as a process that reads this one's pipe. @returns the command prefix that enters it */
export async function newNetworkNamespace(resources: AsyncDisposableStack): Promise<readonly [string, ...string[]]> {
  const script = "ip link set lo up && echo up && exec cat";
  const holder = spawn("unshare", ["--net", "sh", "-c", script], {
    env: { ...process.env, PATH: commandPath({ platform }) },
  });
  resources.defer(() => void holder.stdin.end());
  await once(holder.stdout, "data");
  return ["nsenter", `--net=/proc/${holder.pid}/ns/net`];
}

/** Starts a containerd that is stopped with `resources`, after its pods were removed. @returns its endpoint */
export async function sessionContainerd(
  { folder, enter, clusterId }: { folder: string; enter: readonly string[]; clusterId: string },
  resources: AsyncDisposableStack,
): Promise<string> {
  const [rootDir, stateDir, logFile] = [join(folder, "root"), join(folder, "run"), join(folder, "containerd.log")];
  const instance: PrivateContainerd = { rootDir, stateDir, logFile, enter };
  const endpoint = privateEndpoint(instance);
  resources.defer(() => stopContainerd(instance, { removeState: true }));
  await startContainerd(instance, criVersion);
  resources.defer(() => removeCriPods({ endpoint, clusterId, nodeName: "node-1", stateDir, logDir: folder }));
  await importLocalImages(instance);
  return endpoint;
}

/** As `sessionContainerd`. */
async function sessionCrio(
  { folder, enter, clusterId }: { folder: string; enter: readonly string[]; clusterId: string },
  resources: AsyncDisposableStack,
): Promise<string> {
  const endpoint = await startCrio(join(folder, "crio"), enter, resources);
  resources.defer(() => removeCriPods({ endpoint, clusterId, nodeName: "node-1", stateDir: folder, logDir: folder }));
  return endpoint;
}

/** Removes a cluster's containers from the session's runtime. */
export async function removeContainers(clusterId: string): Promise<void> {
  if (criEndpoint !== undefined) {
    return removeCriPods({
      endpoint: criEndpoint,
      clusterId,
      nodeName: "node-1",
      stateDir: tmpdir(),
      logDir: tmpdir(),
    });
  }
  const docker = dockerClient();
  const left = await docker.listContainers({ all: true, filters: { label: [`triarch.dev/cluster=${clusterId}`] } });
  await Promise.allSettled(left.map(({ Id }) => docker.getContainer(Id).remove({ force: true, v: true })));
}
