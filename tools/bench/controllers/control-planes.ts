// The two sides of the comparison: three servers, one controller manager and optionally one scheduler.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { renderKubeconfig } from "@triarch/client";
import { hasCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { Peer } from "../api/peer.ts";
import { freeBasePort, startServers, thisCheckout } from "../servers.ts";

/** The benchmarks' nodes have no kubelet. Without this, the slower side would also pay for marking them unreachable. */
const nodeGracePeriod = "1h";
/** Kubernetes runs without leader election here, so a saturated machine must not cost triarch's leaders their Leases. */
const patientElection = ["leader-elect-lease-duration=120s", "leader-elect-renew-deadline=100s"];

export interface ControlPlane {
  readonly kubeconfig: string;
  /** Of the first server. */
  readonly apiUrl: string;
  /** A Kubernetes server is a kube-apiserver and an etcd member. */
  readonly pids: Readonly<Record<"scheduler" | "controller manager" | "servers", readonly number[]>>;
  readonly lastServer: RestartedServer;
}

export interface RestartedServer {
  readonly apiUrl: string;
  stop(): Promise<void>;
  /** @returns its process id, as soon as it has one */
  start(): Promise<number>;
}

export type StartControlPlane = (
  resources: AsyncDisposableStack,
  options: { readonly withScheduler: boolean },
) => Promise<ControlPlane | undefined>;

/** The standbys are stopped, so that the measured processes are the leaders. */
export const triarchOf =
  (checkout: string): StartControlPlane =>
  async (resources, { withScheduler }) => {
    const servers = await startServers(
      await freeBasePort([24_100, 24_400, 24_700]),
      [
        "--controller-manager-arg",
        `node-monitor-grace-period=${nodeGracePeriod}`,
        ...patientElection.flatMap((flag) => ["--controller-manager-arg", flag, "--scheduler-arg", flag]),
      ],
      checkout,
    );
    resources.defer(() => servers.close());
    const processes = await servers.processes();
    for (const name of processes.keys()) {
      const isStandby = /^(scheduler|controller-manager)-[23]$/.test(name);
      if (isStandby || (name === "scheduler-1" && !withScheduler)) await servers.order("stop", name);
    }
    const pidsOf = (...names: string[]): number[] => names.flatMap((name) => processes.get(name) ?? []);
    return {
      kubeconfig: servers.kubeconfig,
      apiUrl: servers.apiUrls[0] ?? "",
      pids: {
        scheduler: withScheduler ? pidsOf("scheduler-1") : [],
        "controller manager": pidsOf("controller-manager-1"),
        servers: pidsOf("m1", "m2", "m3"),
      },
      lastServer: {
        apiUrl: servers.apiUrls[2] ?? "",
        stop: () => servers.order("stop", "m3"),
        start: async () => {
          await servers.order("start", "m3");
          return (await servers.processes()).get("m3") ?? 0;
        },
      },
    };
  };

export const startTriarch = triarchOf(thisCheckout);

export function kubernetesPrograms({ withScheduler }: { readonly withScheduler: boolean }): string[] {
  return ["etcd", "kube-apiserver", "kube-controller-manager", ...(withScheduler ? ["kube-scheduler"] : [])];
}

/** With the clients' rate limits lifted. Undefined unless the Kubernetes programs and etcd are on the PATH. */
export const startKubernetes: StartControlPlane = async (resources, { withScheduler }) => {
  if (!(await hasCommand("kube-controller-manager", { platform }))) return undefined;
  const dir = await mkdtemp(join(tmpdir(), "triarch-bench-"));
  resources.defer(() => rm(dir, { recursive: true, force: true }));
  const peer = await Peer.start(dir, "peer");
  if (peer === undefined) return undefined;
  resources.defer(() => peer.close());
  const kubeconfig = join(dir, "kubeconfig");
  const [apiUrl = ""] = peer.access.servers;
  await writeFile(kubeconfig, renderKubeconfig({ cluster: "peer", user: "admin" }, apiUrl, peer.access));
  const manager = await startComponent(resources, "kube-controller-manager", [
    `--kubeconfig=${kubeconfig}`,
    `--node-monitor-grace-period=${nodeGracePeriod}`,
    `--node-startup-grace-period=${nodeGracePeriod}`,
  ]);
  const scheduler = withScheduler
    ? [await startComponent(resources, "kube-scheduler", [`--kubeconfig=${kubeconfig}`])]
    : [];
  const lastServer = {
    apiUrl: peer.access.servers[2] ?? "",
    stop: () => peer.stopServer(2),
    start: async () => peer.startServer(2),
  };
  return { kubeconfig, apiUrl, pids: { scheduler, "controller manager": [manager], servers: peer.pids }, lastServer };
};

/** @returns the process id */
async function startComponent(resources: AsyncDisposableStack, program: string, flags: string[]): Promise<number> {
  const common = ["--kube-api-qps=100000", "--kube-api-burst=100000", "--secure-port=0", "--leader-elect=false"];
  const child = spawn(program, [...flags, ...common], { stdio: "ignore" });
  await once(child, "spawn");
  const closed = once(child, "close");
  resources.defer(async () => {
    child.kill("SIGKILL");
    await closed;
  });
  return child.pid ?? 0;
}
