// The token audiences that the CSI drivers of a pod's volumes request.
import { findResource } from "@triarch/api";
import {
  type CSIDriver,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type Pod,
  typed,
  type Volume,
} from "@triarch/apimachinery";
import type { ResourceStore } from "@triarch/api-storage";
import { assertDefined } from "@triarch/base";
import { readFresh } from "./bound-objects.ts";

export async function driverAudiences(store: ResourceStore, pod: Pod): Promise<ReadonlySet<string>> {
  const read = async (group: string, plural: string, namespace: string, name: string | undefined) => {
    const resource = assertDefined(findResource(group, "v1", plural), `${plural} are not served`);
    return (name ? await readFresh(store, resource, namespace, name) : undefined) ?? {};
  };
  const driverOf = async ({ name, csi, ephemeral, persistentVolumeClaim }: Volume): Promise<string | undefined> => {
    if (csi !== undefined) return csi.driver;
    const { namespace = "", name: podName } = pod.metadata ?? {};
    const claimName = ephemeral === undefined ? persistentVolumeClaim?.claimName : `${podName}-${name}`;
    const claim = typed<PersistentVolumeClaim>(await read("", "persistentvolumeclaims", namespace, claimName));
    const { spec } = typed<PersistentVolume>(await read("", "persistentvolumes", "", claim.spec?.volumeName));
    // Any claim can name a volume. Only the volume's own reference proves the binding.
    return spec?.claimRef?.uid === claim.metadata?.uid ? spec?.csi?.driver : undefined;
  };
  const audiences = new Set<string>();
  for (const volume of pod.spec?.volumes ?? []) {
    const driver = typed<Partial<CSIDriver>>(await read("storage.k8s.io", "csidrivers", "", await driverOf(volume)));
    for (const { audience } of driver.spec?.tokenRequests ?? []) audiences.add(audience);
  }
  return audiences;
}
