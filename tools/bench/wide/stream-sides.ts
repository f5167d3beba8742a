// One node on each side, with its own instance of the machine's containerd, and a pod on the node's network. It needs root.
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtemp, readdir, readFile, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { renderKubeconfig } from "@triarch/client";
import {
  importLocalImages,
  localImage,
  privateEndpoint,
  removeMountedTree,
  runCommand,
  startContainerd,
  stopContainerd,
} from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { criVersion } from "@triarch/runtime-cri";
import { freePort, waitFor } from "@triarch/test-support";
import { findKubectl } from "../../test/client-programs.ts";
import { Peer } from "../api/peer.ts";
import { freeBasePort, startServers, thisCheckout } from "../servers.ts";
import type { Scale } from "./operation.ts";
import { dataBytes, download, podName, podScript, type StreamSide } from "./stream-operations.ts";

interface Node {
  readonly name: string;
  readonly kubeconfig: string;
  readonly apiUrl: string;
  /** Of the servers, the kubelet and containerd. */
  readonly pids: readonly number[];
}

const patience = { timeoutMs: 180_000, retries: () => true };

/** The kubelet would change these for the whole machine, so it sees files that have its values. */
const kubeletSysctls = {
  "vm/overcommit_memory": 1,
  "vm/panic_on_oom": 0,
  "kernel/panic": 10,
  "kernel/panic_on_oops": 1,
  "kernel/keys/root_maxkeys": 1_000_000,
  "kernel/keys/root_maxbytes": 25_000_000,
};

export async function startStreamSides(
  resources: AsyncDisposableStack,
  scale: Scale,
): Promise<{ ours: StreamSide; peer: StreamSide }> {
  const folder = await mkdtemp(join(tmpdir(), "triarch-bench-"));
  resources.defer(() => removeMountedTree(folder, { platform }));
  await writeFile(join(folder, "data"), randomBytes(dataBytes(scale)));
  const peer = await startPod(resources, await startPeerNode(resources, folder), { folder, scale });
  const ours = await startPod(resources, await startOwnNode(resources), { folder, scale });
  return { ours, peer };
}

async function startOwnNode(resources: AsyncDisposableStack): Promise<Node> {
  const cluster = await startServers(await freeBasePort([24_100, 24_400]), ["--runtime", "cri", "--workers", "1"]);
  resources.defer(() => cluster.close());
  const processes = await cluster.processes();
  const pids = [...processes].filter(([name]) => /^m\d$|kubelet/.test(name)).map(([, pid]) => pid);
  const { kubeconfig, apiUrls, dataDir } = cluster;
  return { name: "w1", kubeconfig, apiUrl: apiUrls[0] ?? "", pids: [...pids, ...(await containerdsUnder(dataDir))] };
}

async function startPeerNode(resources: AsyncDisposableStack, folder: string): Promise<Node> {
  const peer = await Peer.start(folder, "peer");
  if (peer === undefined) throw new Error("the peers are not on the PATH; `npm run bench -- build-peers` builds them");
  resources.defer(() => peer.close());
  const file = (name: string): string => join(folder, name);
  const [apiUrl = ""] = peer.access.servers;
  const kubeconfig = file("kubeconfig");
  await writeFile(kubeconfig, renderKubeconfig({ cluster: "peer", user: "admin" }, apiUrl, peer.access));
  const containerd = { rootDir: file("root"), stateDir: file("run"), logFile: file("containerd.log"), enter: [] };
  resources.defer(() => stopContainerd(containerd, { removeState: true }));
  await startContainerd(containerd, criVersion);
  await importLocalImages(containerd);
  const configuration = {
    apiVersion: "kubelet.config.k8s.io/v1beta1",
    kind: "KubeletConfiguration",
    address: "127.0.0.1",
    port: await freePort(),
    healthzPort: 0,
    authentication: { x509: { clientCAFile: peer.files.ca } },
    containerRuntimeEndpoint: privateEndpoint(containerd),
    podLogsDir: file("logs"),
    volumePluginDir: file("plugins"),
    cgroupsPerQOS: false,
    enforceNodeAllocatable: [],
    failCgroupV1: false,
    failSwapOn: false,
    makeIPTablesUtilChains: false,
    imageGCHighThresholdPercent: 100,
    evictionHard: {},
  };
  await writeFile(file("kubelet.json"), JSON.stringify(configuration));
  const script = [
    "mount -t tmpfs none /var/lib; mount -t tmpfs none /var/log",
    ...Object.entries(kubeletSysctls).map(([name, value], index) => {
      const shown = `/var/lib/sysctl-${index}`;
      return `echo ${value} >${shown}; mount --bind ${shown} /proc/sys/${name}`;
    }),
    'exec kubelet --config=kubelet.json --kubeconfig=kubeconfig --hostname-override=localhost --root-dir="$PWD/node" 2>kubelet.log',
  ].join("\n");
  const kubelet = start(resources, "unshare", ["--mount", "--propagation", "slave", "sh", "-ec", script], folder);
  const pids = [...peer.pids, kubelet, ...(await containerdsUnder(folder))];
  return { name: "localhost", kubeconfig, apiUrl, pids };
}

async function startPod(
  resources: AsyncDisposableStack,
  node: Node,
  { folder, scale }: { readonly folder: string; readonly scale: Scale },
): Promise<StreamSide> {
  const program = (await findKubectl(thisCheckout)) ?? "kubectl";
  const flags = [
    `--kubeconfig=${node.kubeconfig}`,
    `--server=${node.apiUrl}`,
    `--cache-dir=${folder}/cache`,
    "-n=peer",
  ];
  const run = (args: readonly string[], input = ""): Promise<string> =>
    runCommand(program, [...flags, ...args], { input, timeoutMs: patience.timeoutMs, platform });
  const [port, forwardedPort] = [await freePort(), await freePort()];
  const container = { name: "main", image: localImage, command: ["sh", "-ec", podScript(scale, port)] };
  const spec = {
    nodeName: node.name,
    hostNetwork: true,
    automountServiceAccountToken: false,
    terminationGracePeriodSeconds: 1,
    containers: [container],
  };
  const items = [
    { apiVersion: "v1", kind: "Namespace", metadata: { name: "peer" } },
    { apiVersion: "v1", kind: "Pod", metadata: { name: podName }, spec },
  ];
  const manifest = JSON.stringify({ apiVersion: "v1", kind: "List", items });
  await waitFor(() => run(["apply", "-f", "-"], manifest), { what: "the pod's creation", ...patience });
  resources.defer(async () => void (await run(["delete", "pod", podName])));
  const probe = ["exec", podName, "--", "wget", "-qO-", `http://127.0.0.1:${port}/small`];
  await waitFor(() => run(probe), { what: `the pod on ${node.name}`, ...patience });
  start(resources, program, [...flags, "port-forward", podName, `${forwardedPort}:${port}`], folder);
  await waitFor(() => download(forwardedPort, "/small"), { what: "port-forward", ...patience });
  return { scale, folder, forwardedPort, pids: node.pids, kubectl: [program, ...flags].join(" ") };
}

/** @returns the process id */
function start(resources: AsyncDisposableStack, program: string, args: readonly string[], cwd: string): number {
  const child = spawn(program, args, { cwd, stdio: "ignore" });
  const closed = once(child, "close");
  resources.defer(async () => {
    child.kill("SIGKILL");
    await closed;
  });
  return child.pid ?? 0;
}

/** @returns the daemons whose configuration keeps their data in `folder` */
async function containerdsUnder(folder: string): Promise<number[]> {
  const pids: number[] = [];
  for (const pid of await readdir("/proc")) {
    const [program, ...args] = (await readFile(`/proc/${pid}/cmdline`, "utf8").catch(() => "")).split("\0");
    if (program !== "containerd" || !args.includes("--config")) continue;
    const configuration = await readFile(args[args.indexOf("--config") + 1] ?? "", "utf8").catch(() => "");
    if (configuration.includes(`root = "${folder}/`)) pids.push(Number(pid));
  }
  if (pids.length === 0) throw new Error(`no containerd runs in ${folder}`);
  return pids;
}
