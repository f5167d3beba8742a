// Three of each control plane component, with leader election: triarch's, or Kubernetes' on three members of etcd.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempDisposable, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { renderKubeconfig } from "@triarch/client";
import { hasCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { Peer } from "./api/peer.ts";
import { freeBasePort, startServers } from "./servers.ts";

/** Process ids by the name of their row. */
export type Groups = ReadonlyMap<string, readonly number[]>;

export interface ThreeServers {
  readonly kubeconfig: string;
  readonly groups: Groups;
}

export async function startTriarch(
  resources: AsyncDisposableStack,
  upFlags: readonly string[] = [],
  checkout?: string,
): Promise<ThreeServers> {
  const servers = await startServers(await freeBasePort([24_100, 24_400, 24_700]), upFlags, checkout);
  resources.defer(() => servers.close());
  const processes = [...(await servers.processes())];
  const named = (pattern: RegExp): number[] => processes.filter(([name]) => pattern.test(name)).map(([, pid]) => pid);
  const groups: [string, number[]][] = [
    ["servers", named(/^m\d/)],
    ["schedulers", named(/^scheduler/)],
    ["controller managers", named(/^controller-manager/)],
    ["supervisor", [await servers.supervisorPid()]],
    ["kubelets", named(/kubelet$/)],
  ];
  return { kubeconfig: servers.kubeconfig, groups: new Map(groups.filter(([, pids]) => pids.length > 0)) };
}

/** @returns undefined unless the Kubernetes programs and etcd are on the PATH */
export async function startKubernetes(
  resources: AsyncDisposableStack,
  componentFlags: readonly string[] = [],
): Promise<ThreeServers | undefined> {
  const folder = resources.use(await mkdtempDisposable(join(tmpdir(), "triarch-bench-")));
  const peer = (await hasCommand("kube-scheduler", { platform })) ? await Peer.start(folder.path, "peer") : undefined;
  if (peer === undefined) return undefined;
  resources.defer(() => peer.close());
  const { servers } = peer.access;
  const groups = new Map([
    ["kube-apiserver", peer.pids.slice(0, servers.length)],
    ["etcd", peer.pids.slice(servers.length)],
  ]);
  for (const [i, server] of servers.entries()) {
    const kubeconfig = join(folder.path, `kubeconfig-${i}`);
    await writeFile(kubeconfig, renderKubeconfig({ cluster: "peer", user: "admin" }, server, peer.access));
    for (const program of ["kube-scheduler", "kube-controller-manager"]) {
      const flags = [`--kubeconfig=${kubeconfig}`, "--secure-port=0", ...componentFlags];
      const child = spawn(program, flags, { stdio: "ignore" });
      await once(child, "spawn");
      const closed = once(child, "close");
      resources.defer(async () => {
        child.kill("SIGKILL");
        await closed;
      });
      groups.set(program, [...(groups.get(program) ?? []), child.pid ?? 0]);
    }
  }
  return { kubeconfig: join(folder.path, "kubeconfig-0"), groups };
}
