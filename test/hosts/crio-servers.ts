// Three installed servers that run pods, each on a CRI-O of its own.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startCrio } from "../../apps/kubelet/test/support/crio.ts";
import { Lab } from "./lab.ts";
import { formCluster, healthy } from "./servers.ts";
import type { TestHost } from "./test-host.ts";

export { needsCrio } from "../../apps/kubelet/test/support/crio.ts";

export interface CrioServers {
  readonly lab: Lab;
  readonly servers: readonly [TestHost, TestHost, TestHost];
}

/** Everything is removed with `resources`. */
export async function startCrioServers(
  resources: AsyncDisposableStack,
  ...clusterFlags: string[]
): Promise<CrioServers> {
  const lab = new Lab();
  const folder = await mkdtemp(join(tmpdir(), "triarch-crio-"));
  resources.defer(() => rm(folder, { recursive: true, force: true }));
  // The hosts remove their pods, so the runtimes stop after them.
  const runtimes = resources.use(new AsyncDisposableStack());
  resources.defer(() => lab.destroy());
  await lab.addRouter();
  const endpoints = new Map<string, string>();
  const add = async (index: number): Promise<TestHost> => {
    const name = `s${index}`;
    const host = await lab.addHost(name, `192.0.2.1${index}`);
    const enter = [...lab.enter(name), "unshare", "--uts", "sh", "-c", 'hostname "$0" && exec "$@"', name];
    endpoints.set(name, await startCrio(join(folder, name), enter, runtimes));
    return host;
  };
  const servers = [await add(1), await add(2), await add(3)] as const;
  const flagsOf = (host: TestHost): string[] => [
    ...["--worker", "--allow-faults", `--container-runtime-endpoint=${endpoints.get(host.name)}`],
    ...["container-log-dir", "csi-root-dir", "device-plugin-dir"].map(
      (flag) => `--kubelet-arg=${flag}=${join(host.folder, flag)}`,
    ),
  ];
  await formCluster(servers, flagsOf, ...clusterFlags);
  await healthy(servers[0], servers.length);
  return { lab, servers };
}
