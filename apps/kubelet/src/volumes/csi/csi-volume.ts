// A pod's CSI volume in the driver's terms: its id, paths, capability and context. Pure.
import { hash } from "node:crypto";
import type { CSIDriverSpec, CSIPersistentVolumeSource, PersistentVolume, Pod, Volume } from "@triarch/apimachinery";
import { confinedNames } from "@triarch/base";
import { ConfigError } from "../../containers/config-source.ts";
import { uidOf } from "../../model/pod-containers.ts";
import { standardRoot } from "../plugin-directory.ts";
import { isBlock, type VolumeSpec } from "../volume-plugin.ts";
import { accessModes, type VolumeCapability } from "./csi-api.ts";
import type { DriverCapabilities } from "./driver.ts";

/** The keys of the volume context that the kubelet sets, and drivers trust. */
export const contextPrefix = "csi.storage.k8s.io/";
const pluginRoot = `${standardRoot}/plugins/kubernetes.io/csi`;

/** An inline volume is given the form of a persistent one. */
export function sourceOf({ pod, volume, persistentVolume }: VolumeSpec): CSIPersistentVolumeSource {
  if (persistentVolume?.spec?.csi !== undefined) return persistentVolume.spec.csi;
  const { nodePublishSecretRef: secret, volumeAttributes = {}, ...source } = volume.csi ?? { driver: "" };
  const attributes = Object.entries(volumeAttributes).filter(([key]) => !key.startsWith(contextPrefix));
  return {
    ...source,
    volumeHandle: `csi-${hash("sha256", `${uidOf(pod)}${volume.name}`)}`,
    volumeAttributes: Object.fromEntries(attributes),
    ...(secret && { nodePublishSecretRef: { name: secret.name ?? "", namespace: pod.metadata?.namespace ?? "" } }),
  };
}

/** The layout is Kubernetes', because drivers and backup tools parse these paths. @throws PathError */
export function targetPathOf(spec: VolumeSpec): string {
  const name = spec.persistentVolume?.metadata?.name ?? spec.volume.name;
  return isBlock(spec)
    ? confinedNames(pluginRoot, "volumeDevices", "publish", name, uidOf(spec.pod))
    : confinedNames(standardRoot, "pods", uidOf(spec.pod), "volumes", "kubernetes.io~csi", name, "mount");
}

/** @throws PathError */
export function stagingPathOf(spec: VolumeSpec): string {
  const { driver, volumeHandle } = sourceOf(spec);
  return isBlock(spec)
    ? confinedNames(pluginRoot, "volumeDevices", "staging", spec.persistentVolume?.metadata?.name ?? "")
    : confinedNames(pluginRoot, driver, hash("sha256", volumeHandle), "globalmount");
}

/** A pod that names one claim twice has it published once, so it is writable if either volume is. */
export function isPublishedReadOnly(spec: VolumeSpec): boolean {
  const claimName = spec.volume.persistentVolumeClaim?.claimName;
  const mayWrite = ({ persistentVolumeClaim: claim }: Volume): boolean =>
    claim !== undefined && claim.claimName === claimName && claim.readOnly !== true;
  if (sourceOf(spec).readOnly === true) return true;
  return claimName !== undefined && !(spec.pod.spec?.volumes ?? []).some(mayWrite);
}

/** @param driver undefined without a CSIDriver. @throws ConfigError unless the driver declares the mode */
export function requireLifecycleMode(spec: VolumeSpec, driver: CSIDriverSpec | undefined): void {
  const mode = spec.persistentVolume === undefined ? "Ephemeral" : "Persistent";
  if ((driver?.volumeLifecycleModes ?? ["Persistent"]).includes(mode)) return;
  const name = sourceOf(spec).driver;
  throw new ConfigError(
    `volume mode "${mode}" not supported by driver ${name}; see volumeLifecycleModes of its CSIDriver`,
  );
}

export function capabilityOf(
  persistentVolume: PersistentVolume | undefined,
  mount: { readonly fsType: string | undefined; readonly fsGroup?: number | undefined },
  driver: DriverCapabilities,
): VolumeCapability {
  const { accessModes: [first = "ReadWriteOnce"] = [], volumeMode, mountOptions } = persistentVolume?.spec ?? {};
  const modes: Readonly<Record<string, number>> = {
    ReadOnlyMany: accessModes.multiNodeReader,
    ReadWriteMany: accessModes.multiNodeWriter,
    ...(driver.singleNodeMultiWriter && {
      ReadWriteOnce: accessModes.singleNodeMultiWriter,
      ReadWriteOncePod: accessModes.singleNodeSingleWriter,
    }),
  };
  const accessMode = { mode: modes[first] ?? accessModes.singleNodeWriter };
  if (volumeMode === "Block") return { accessMode, block: {} };
  const mountGroup = driver.mountGroup ? mount.fsGroup?.toString() : undefined;
  return { accessMode, mount: { fsType: mount.fsType, mountFlags: mountOptions, mountGroup } };
}

/** Whether the kubelet changes the files' group, by the driver's `fsGroupPolicy`. */
export function takesFsGroup(spec: VolumeSpec, policy = "ReadWriteOnceWithFSType"): boolean {
  if (policy === "None" || isBlock(spec) || isPublishedReadOnly(spec)) return false;
  if (policy === "File") return true;
  const modes = spec.persistentVolume?.spec?.accessModes ?? ["ReadWriteOnce"];
  return (sourceOf(spec).fsType ?? "") !== "" && modes.some((mode) => mode.startsWith("ReadWriteOnce"));
}

export function podInfoOf(pod: Pod, isInline: boolean): Readonly<Record<string, string>> {
  return {
    [`${contextPrefix}pod.name`]: pod.metadata?.name ?? "",
    [`${contextPrefix}pod.namespace`]: pod.metadata?.namespace ?? "",
    [`${contextPrefix}pod.uid`]: uidOf(pod),
    [`${contextPrefix}serviceAccount.name`]: pod.spec?.serviceAccountName ?? "",
    [`${contextPrefix}ephemeral`]: String(isInline),
  };
}
