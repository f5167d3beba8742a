// The two sides of the comparison: three masters and an active controller manager, without a scheduler.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { renderKubeconfig } from "@triarch/client";
import { hasCommand } from "@triarch/machine";
import { Peer } from "../api/peer.ts";
import { freeBasePort, startMasters } from "../masters.ts";

export interface ControlPlane {
  readonly kubeconfig: string;
  readonly managerPid: number;
}

/** Only the first controller manager keeps running, so that it is the leader. */
export async function startTriarch(resources: AsyncDisposableStack): Promise<ControlPlane> {
  const masters = await startMasters(await freeBasePort([24_100, 24_400, 24_700]));
  resources.defer(() => masters.close());
  const processes = await masters.processes();
  for (const name of processes.keys())
    if (/^(scheduler-|controller-manager-[23])/.test(name)) await masters.order("stop", name);
  return { kubeconfig: masters.kubeconfig, managerPid: processes.get("controller-manager-1") ?? 0 };
}

/** With the client's rate limit lifted. Undefined unless the Kubernetes programs and etcd are on the PATH. */
export async function startKubernetes(resources: AsyncDisposableStack): Promise<ControlPlane | undefined> {
  if (!(await hasCommand("kube-controller-manager"))) return undefined;
  const dir = await mkdtemp(join(tmpdir(), "triarch-bench-"));
  resources.defer(() => rm(dir, { recursive: true, force: true }));
  const peer = await Peer.start(dir, "peer");
  if (peer === undefined) return undefined;
  resources.defer(() => peer.close());
  const kubeconfig = join(dir, "kubeconfig");
  await writeFile(
    kubeconfig,
    renderKubeconfig({ cluster: "peer", user: "admin" }, peer.access.servers[0] ?? "", peer.access),
  );
  const flags = [
    `--kubeconfig=${kubeconfig}`,
    "--kube-api-qps=100000",
    "--kube-api-burst=100000",
    "--secure-port=0",
    "--leader-elect=false",
  ];
  const manager = spawn("kube-controller-manager", flags, { stdio: "ignore" });
  const closed = once(manager, "close");
  resources.defer(async () => {
    manager.kill("SIGKILL");
    await closed;
  });
  return { kubeconfig, managerPid: manager.pid ?? 0 };
}
