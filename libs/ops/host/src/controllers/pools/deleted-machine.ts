// A provider that has deleted a machine, and no longer lists it, has stated that it is off (ADR 23).
import { ifExists, listObjects } from "@triarch/cluster-api";
import { guardNamespace, type Lease } from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { holderLabel, holderLeaseKey, holderRecordOf } from "@triarch/failover";

export async function releaseDeletedMachine(kube: KubeClient, name: string): Promise<void> {
  const selection = { namespace: guardNamespace, labelSelector: holderLabel };
  for (const lease of await listObjects<Lease>(kube, resourceRefs.leases, selection)) {
    const record = holderRecordOf(lease);
    if (record?.node === name) await ifExists(kube.delete(resourceRefs.leases, holderLeaseKey(record.id)));
  }
}
