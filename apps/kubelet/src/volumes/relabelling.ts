// Which volumes get their pod's SELinux label. Pure.
import { isLocalPathVolume } from "@triarch/apimachinery";
import type { VolumePath, VolumeSpec } from "./volume-plugin.ts";

/** As in Kubernetes, never a hostPath, whose label the machine's own programs need, nor NFS, nor read-only storage. */
export function mayRelabel({ volume, persistentVolume }: VolumeSpec, { readOnly }: VolumePath): boolean {
  if (persistentVolume !== undefined && isLocalPathVolume(persistentVolume)) return !readOnly;
  const { hostPath, nfs, csi } = persistentVolume?.spec ?? volume;
  if (hostPath !== undefined || nfs !== undefined) return false;
  const belongsToKubelet = persistentVolume === undefined && csi === undefined;
  return belongsToKubelet || !readOnly;
}
