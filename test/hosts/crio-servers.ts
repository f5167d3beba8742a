// Three installed servers that run pods, each on a CRI-O of its own.
import { Machines } from "../addons/machines.ts";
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
  const machines = new Machines(lab, "crio");
  resources.defer(() => machines.destroy());
  await lab.addRouter();
  const add = (index: number): Promise<TestHost> => machines.add(`s${index}`, `192.0.2.1${index}`, []);
  const servers = [await add(1), await add(2), await add(3)] as const;
  await formCluster(servers, () => ["--worker", "--allow-faults", "--runtime=cri"], ...clusterFlags);
  await healthy(servers[0], servers.length);
  return { lab, servers };
}
