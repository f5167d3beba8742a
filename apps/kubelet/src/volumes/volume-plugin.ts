// What a kind of volume implements. The plugins are in plugins/ and csi/; `VolumeManager` picks one for each volume.
import type { PersistentVolume, PersistentVolumeClaim, Pod, Volume } from "@triarch/apimachinery";
import type { Platform } from "@triarch/platform";
import type { PathUse } from "./isolation/isolated-files.ts";

/** A volume that is ready. It is stored in the pod's checkpoint. */
export interface VolumePath {
  readonly path: string;
  readonly readOnly: boolean;
  /** It was adopted as it was found, and is set up again for the pod's next sandbox. */
  readonly legacy?: boolean;
  /** The path is a block device. */
  readonly isDevice?: boolean;
  /** Set for NFS and CSI volumes, to who chose the server. */
  readonly remote?: "administrator" | "tenant";
  /** With SELinux, it gets the pod's label. */
  readonly relabel?: boolean;
  /** The plugin's `refresh` must run periodically. */
  readonly needsRefresh?: boolean;
}

export interface VolumeSpec {
  readonly pod: Pod;
  readonly volume: Volume;
  /** The volume behind a claim. */
  readonly persistentVolume?: PersistentVolume | undefined;
}

export interface VolumeRequest extends VolumeSpec {
  readonly claim?: PersistentVolumeClaim | undefined;
  /** Another pod on this node has the claim set up. */
  readonly isShared: boolean;
  /** The pod has a sandbox, so its containers may have existing volumes mounted. */
  readonly inUse: boolean;
  readonly signal: AbortSignal;
  /** Runs writes to the pod's files one at a time. The pod's removal waits for them. */
  readonly write: (task: () => Promise<void>) => Promise<void>;
  /** Runs work on a path that may hang. @throws HungPathError */
  readonly isolate: <T>(
    path: string,
    work: (platform: Platform) => Promise<T>,
    options?: Pick<PathUse, "patienceMs" | "task">,
  ) => Promise<T>;
  /** Pulls the volume's image and copies its files into the directory. */
  readonly extractImage: (directory: string) => Promise<void>;
}

/** A value that could not be measured is absent. */
export interface VolumeUsage {
  readonly capacityBytes?: number | undefined;
  readonly availableBytes?: number | undefined;
  readonly usedBytes?: number | undefined;
  readonly inodes?: number | undefined;
  readonly inodesFree?: number | undefined;
  readonly inodesUsed?: number | undefined;
}

export interface VolumePlugin {
  /** The label in metrics. */
  readonly name: string;
  supports(spec: VolumeSpec): boolean;
  /** Idempotent: it runs again after a failure, and after a restart of the node. */
  setUp(request: VolumeRequest): Promise<VolumePath>;
  /** Brings the content of a ready volume up to date. */
  refresh?(request: VolumeRequest, path: VolumePath): Promise<void>;
  /**
   * Releases what the plugin has set up for a pod outside the pod's directory, found from the plugin's own files, because
   * the pod may have been deleted while the kubelet was down. Idempotent.
   * @returns whether there was anything to release
   */
  tearDown?(podUid: string): Promise<boolean>;
  /** Whether work of `tearDown` continues in the background. It needs the pod's directory. */
  isReleasing?(podUid: string): boolean;
  /** @returns undefined if this volume has no statistics */
  measure?(spec: VolumeSpec, path: VolumePath): Promise<VolumeUsage | undefined>;
}

/** Whether the pod may only read the claim behind this volume. */
export function isReadOnlyClaim({ volume }: VolumeSpec): boolean {
  return volume.persistentVolumeClaim?.readOnly === true;
}

export function isBlock({ persistentVolume }: VolumeSpec): boolean {
  return persistentVolume?.spec?.volumeMode === "Block";
}
