// Whether the files of local-path volumes are saved, and where. Pure.
import type { BackupsOffReason } from "@triarch/apimachinery";
import type { S3Location } from "../io/s3-location.ts";
import { decodeRecord, type LeaderRecord } from "./records.ts";
import type { BackupPolicy } from "./schedule.ts";

/** Below a destination. It sorts after every other file of the backups. */
export const volumesFolder = "volumes/";

export type VolumeBackups =
  | { readonly location: string; readonly reason?: undefined }
  | { readonly location?: undefined; readonly reason: BackupsOffReason };

export type VolumeDestination =
  { readonly kind: "bucket"; readonly s3: S3Location } | { readonly kind: "directory"; readonly path: string };

/** Where another cluster, or this one before a restore, has saved its volumes. It is only read. */
export interface VolumeSource {
  readonly destination: VolumeDestination;
  readonly clusterId: string;
}

/** A restore writes it. It is outside `backupKeyPrefix`, so that the next restore keeps it. */
export const volumeSourcesKey = "/triarch/volume-sources";

export interface VolumeSourcesRecord {
  /** Newest first. */
  readonly sources: readonly VolumeSource[];
}

/** Older ones are dropped. */
const sourcesMax = 6;

export interface RestoredFrom {
  /** The original's. */
  readonly clusterId: string;
  readonly origin: VolumeDestination | undefined;
  /** The original's stored policies, newest first. */
  readonly policies: readonly (Uint8Array | undefined)[];
  /** The original's own `VolumeSourcesRecord`. */
  readonly earlier: Uint8Array | undefined;
}

export interface ClusterKind {
  /** False in a local cluster. Default: whether there is a leader's record, which only servers write. */
  readonly isServer?: boolean | undefined;
  /** The `snapshots` folder of the data directory. */
  readonly ownDirectory?: string | undefined;
}

export function volumeBackupsOf(
  { policy, leader }: { readonly policy: BackupPolicy | undefined; readonly leader?: LeaderRecord | undefined },
  { isServer = leader !== undefined, ownDirectory }: ClusterKind = {},
): VolumeBackups {
  const destination = volumeDestinationOf(policy, ownDirectory);
  if (policy === undefined || policy.stopped === true || destination === undefined) return { reason: "noDestination" };
  if (destination.kind === "directory" && isServer && leader?.isDirectoryRemote !== true)
    return { reason: "noDestination" };
  if (policy.volumes !== true) return { reason: policy.volumes === false ? "declined" : "notAgreed" };
  return { location: locationOf(destination) };
}

/** Where the policy's volumes are, if any have been saved. A stopped policy has it too. */
export function volumeDestinationOf(
  policy: BackupPolicy | undefined,
  ownDirectory?: string,
): VolumeDestination | undefined {
  if (policy?.s3 !== undefined) return { kind: "bucket", s3: policy.s3 };
  if (policy === undefined || policy.usesDataDirectory === true || policy.directory === ownDirectory) return undefined;
  return { kind: "directory", path: policy.directory };
}

export function volumeSourcesAfter({ clusterId, origin, policies, earlier }: RestoredFrom): VolumeSourcesRecord {
  const named = policies.map((stored) => {
    const policy = decodeRecord<BackupPolicy>(stored);
    return policy?.volumes === undefined ? undefined : volumeDestinationOf(policy);
  });
  const added = [origin, ...named].flatMap((destination) => (destination ? [{ destination, clusterId }] : []));
  const all = [...added, ...(decodeRecord<VolumeSourcesRecord>(earlier)?.sources ?? [])];
  const distinct = new Map(all.map((source) => [JSON.stringify(source), source]));
  return { sources: [...distinct.values()].slice(0, sourcesMax) };
}

export function locationOf(destination: VolumeDestination): string {
  return destination.kind === "bucket" ? destination.s3.url : destination.path;
}

/**
 * A policy that does not mention volumes keeps the current choice. Naming the first bucket or directory agrees to them.
 * One that an earlier release stored was named for the store alone, so its operator has not agreed.
 */
export function withVolumeAgreement(wanted: BackupPolicy, current: BackupPolicy | undefined): BackupPolicy {
  const isFirst = volumeDestinationOf(wanted) !== undefined && volumeDestinationOf(current) === undefined;
  const volumes = wanted.volumes ?? current?.volumes ?? (isFirst ? true : undefined);
  return volumes === undefined ? wanted : { ...wanted, volumes };
}
