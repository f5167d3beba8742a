// Three installed servers that run pods, each on a CRI-O of its own.
import { join } from "node:path";
import { LightLab } from "@triarch/lab";
import { startCrio } from "../../apps/kubelet/test/support/crio.ts";
import { hostOn } from "./light-host.ts";
import { formCluster, healthy } from "./servers.ts";
import type { TestHost } from "./test-host.ts";

export { needsCrio } from "../../apps/kubelet/test/support/crio.ts";

export interface CrioServers {
  readonly lab: LightLab;
  readonly servers: readonly [TestHost, TestHost, TestHost];
}

/** Everything is removed with `resources`. */
export async function startCrioServers(
  resources: AsyncDisposableStack,
  ...clusterFlags: string[]
): Promise<CrioServers> {
  const lab = resources.use(await LightLab.create());
  const add = (index: number): Promise<TestHost> => addCrioHost(lab, `s${index}`, `192.0.2.1${index}`);
  const servers = [await add(1), await add(2), await add(3)] as const;
  await formCluster(servers, () => ["--worker", "--allow-faults", "--runtime=cri"], ...clusterFlags);
  await healthy(servers[0], servers.length);
  return { lab, servers };
}

async function addCrioHost(lab: LightLab, name: string, address: string): Promise<TestHost> {
  const machine = await lab.addMachine({ name, address, hasOwnFiles: true });
  const endpoint = await startCrio(join(machine.folder, "crio"), machine.enter, machine.resources);
  await machine.run('mkdir /run/crio; ln -s "${ENDPOINT#unix://}" /run/crio/crio.sock', {
    env: { ENDPOINT: endpoint },
  });
  return hostOn(machine);
}
