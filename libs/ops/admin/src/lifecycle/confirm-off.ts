// `triarch host confirm-off`: the operator's statement that a machine is off, for one that no taint can reach (ADR 23).
import type { ClusterConnection } from "@triarch/cluster-api";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { holderLeaseKey, podKeyOf } from "@triarch/failover";
import { OperationError } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { ignoreNotFound } from "../cluster/objects.ts";
import { readAwaitedMachines } from "../status/awaited-machines.ts";

/** @returns the pods that the machine held, or undefined if nothing waited for it */
export async function confirmOff(cluster: ClusterConnection, name: string): Promise<readonly string[] | undefined> {
  const client = await cluster.connect("triarch-host", 30_000);
  try {
    return await releaseMachine(cluster.platform, client, name);
  } finally {
    await client.close();
  }
}

export async function releaseMachine(
  platform: Platform,
  client: Pick<KubeClient, "list" | "delete">,
  name: string,
): Promise<readonly string[] | undefined> {
  const named = (await readAwaitedMachines(platform, client)).filter(({ record }) => record.node === name);
  // An earlier machine of the name may be off while the present one runs.
  const silent = named.filter(({ isResponding }) => !isResponding);
  if (silent.length === 0 && named.length > 0) {
    throw new OperationError("rejected", `${name} is not off: its kubelet has just renewed its Lease`, {
      remedy: "turn the machine off, and repeat the command after a minute; nothing was changed",
    });
  }
  for (const { record, version } of silent) {
    const options = { preconditions: { resourceVersion: version } };
    await client.delete(resourceRefs.leases, holderLeaseKey(record.id), options).catch(ignoreNotFound);
  }
  return silent.length === 0 ? undefined : silent.flatMap(({ record }) => record.pods.map(podKeyOf));
}
