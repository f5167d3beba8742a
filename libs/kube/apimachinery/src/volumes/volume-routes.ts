// The HTTP interfaces that move the files of local-path volumes. They are not for other programs. All bodies are JSON
// unless stated, and an error is a Status from the servers, and plain text from a kubelet.
import type { SavedCopy, VolumeShape } from "./volume-copies.ts";

/**
 * On the API servers' port. They hold the bucket's credentials, and serve each repository (`NAMESPACE/CLAIM/VOLUME`) to
 * the node that holds its volume, or that has a request to restore from it. Only the first may add to it, and no caller
 * may replace or delete anything but restic's locks.
 */
export const backupRoutes = {
  prefix: "/triarch/v1/volumes",
  /** GET, for administrators: a `ClaimRepositories`. The claim need not exist. */
  claim: (claim: string): string => `${backupRoutes.prefix}/${claim}`,
  /** POST an `AccessRequest`: a `RepositoryAccess`. For a save, the server creates the repository. */
  access: (repository: string): string => `${backupRoutes.prefix}/${repository}/access`,
  /** POST a `CopyCommit`. A copy counts only after this. */
  copies: (repository: string): string => `${backupRoutes.prefix}/${repository}/copies`,
  /** restic's REST protocol, version 2. */
  restic: (repository: string): string => `${backupRoutes.prefix}/${repository}/restic`,
} as const;

export interface AccessRequest {
  readonly purpose: "save" | "restore";
}

/** `noDestination`: the backups have no bucket or shared folder, or are stopped. */
export type BackupsOffReason = "noDestination" | "notAgreed" | "declined";

export type RepositoryAccess =
  /** `copies` is newest first. */
  | { readonly kind: "open"; readonly password: string; readonly copies: readonly SavedCopy[] }
  | { readonly kind: "off"; readonly reason: BackupsOffReason }
  /** For a restore only: the destination responded, and has no such repository. */
  | { readonly kind: "absent" };

/** One that repeats the newest copy only moves `currentAtMs`, and adds no copy to the destination. */
export interface CopyCommit extends SavedCopy {
  readonly currentAtMs: number;
}

export interface ClaimRepositories {
  /** Absent if there is no destination to read. */
  readonly location?: string | undefined;
  /** One for each volume that the claim has had. `copies` is newest first. */
  readonly repositories: readonly {
    readonly name: string;
    readonly copies: readonly SavedCopy[];
    readonly shape?: VolumeShape | undefined;
  }[];
}

/** In every snapshot of restic, the volume's root has this path. */
export const snapshotRoot = "/data";

/**
 * POST on a kubelet, through the API server's proxy.
 *
 * | action | request | response |
 * |---|---|---|
 * | `details` | | `VolumeDetails` |
 * | `backup` | | lines of `JobLine<BackupResult>`. It captures the volume, and saves it if backups are on |
 * | `verify` | | lines of `JobLine<VerifyResult>`. It restores the newest saved copy beside the volume |
 * | `export` | `?atMs=POINT&path=PATH` | a tar archive whose members are below `data/`, or `data/PATH` |
 * | `export-aside` | `?atMs=TIME&path=PATH` | as `export`, of the files that the node has set aside at that time |
 * | `discard-aside` | `?atMs=TIME` | 200 when those are removed |
 * | `upload` | `?id=RESTORE`, and a tar archive of one member `data`, with all that is below it | 200 when it is unpacked |
 */
export type NodeVolumeAction = "details" | "backup" | "verify" | "export" | "export-aside" | "discard-aside" | "upload";

export function nodeVolumePath(node: string, volume: string, action: NodeVolumeAction): string {
  return `/api/v1/nodes/${node}/proxy/volumes/${volume}/${action}`;
}

export interface VolumeDetails {
  /** Newest first. */
  readonly pointsAtMs: readonly number[];
  /** What the last restore replaced, while it is kept. `path` is absent for the whole volume. */
  readonly replaced?: { readonly atMs: number; readonly path?: string | undefined } | undefined;
}

/** A line of progress comes at least every two seconds, and the last line is `done` or `failed`. */
export type JobLine<Result> =
  | { readonly kind: "progress"; readonly step: string; readonly doneBytes?: number; readonly totalBytes?: number }
  | ({ readonly kind: "done" } & Result)
  | { readonly kind: "failed"; readonly message: string };

export interface BackupResult {
  /** Absent if the volume has no point of now; `noPointReason` then says why. */
  readonly point?: { readonly atMs: number; readonly pauseMs: number } | undefined;
  readonly noPointReason?: string | undefined;
  readonly saved: SavedCopy | BackupsOffReason;
}

export interface VerifyResult {
  readonly copy: SavedCopy;
  /** `point`: every file was compared with the point that was saved. `hashes`: that is gone, so restic's own were checked. */
  readonly comparedWith: "point" | "hashes";
}
