// What backups need from the member of the store that they run beside.
import type { Clock, Timers } from "@triarch/base";
import type { Event } from "@triarch/etcd-proto";
import type { Logger } from "@triarch/telemetry";
import type { Chunks } from "../io/files.ts";
import type { SnapshotSchedule } from "../policy/schedule.ts";

export interface BackupStore {
  readonly member: string;
  /** Changes when the members are replaced by a restore or a recovery. */
  readonly storeId: string;
  /** Private to this member, for the plaintext of a snapshot that is about to be encrypted. */
  readonly scratchDir: string;
  revision(): number;
  liveBytes(): number;
  /**
   * The name of the leading member, once this member has applied everything that earlier leaders committed.
   * A leader that was paused names itself until it hears of its successor, at the latest in `readBarrier`.
   */
  leader(): string | undefined;
  voters(): readonly string[];
  /** @returns a function that unsubscribes */
  onLeaderChange(handler: () => void): () => void;
  /** Waits until this member has applied every change that was committed before the call. @throws without a quorum */
  readBarrier(): Promise<void>;
  /** This member's applied state, without waiting. */
  read(key: string): { readonly value: Uint8Array; readonly modRevision: number } | undefined;
  /** @param unchanged the modification revision of each key, 0 if absent. @returns false if one of them differs */
  write(values: ReadonlyMap<string, Uint8Array>, unchanged: ReadonlyMap<string, number>): Promise<boolean>;
  /** Watches every key. */
  watch(startRevision: number, sink: ChangeSink): ChangeWatch;
  leaseTtlSeconds(id: bigint): number | undefined;
  snapshot(): Promise<StoreSnapshot>;
}

export interface ChangeSink {
  /** @returns false to receive the same events again after `resume` */
  onEvents(events: readonly Event[]): boolean;
  /** The next revision has been compacted. Nothing follows. */
  onCompacted(): void;
}

export interface ChangeWatch {
  resume(): void;
  close(): void;
}

export interface StoreSnapshot extends AsyncDisposable {
  readonly sizeBytes: number;
  readonly chunks: Chunks;
  /** Restores the file into `scratchDir` and compares its hash with the store's. @throws if it is unfit for a restore */
  verify(file: string, scratchDir: string, signal: AbortSignal): Promise<{ revision: number; hash: number }>;
}

/** The settings that a supervisor passes to its server. */
export interface Installation {
  /** Six hexadecimal digits, which a restore keeps. */
  readonly clusterId: string;
  /** False in a local cluster. */
  readonly isServer: boolean;
  /** The `snapshots` folder of the data directory. */
  readonly directory: string;
  /** A `BundleDescription` as JSON, which the supervisor keeps current. */
  readonly bundleFile: string;
}

export const backupLimitsDefault = {
  /** Segments are cut at most this often, and at most this long after a change. */
  cutIntervalMs: 1_000,
  /** This many small segments are merged into one. */
  mergeCount: 300,
  /** Below the shortest history that automatic compaction keeps by default, five minutes. */
  checkpointIntervalMs: 120_000,
  /** The directory is listed this often, so that `status` notices a loss. */
  directoryAuditMs: 15_000,
  /**
   * The same for the bucket of a cluster at rest, for each request that a listing takes. Of one request a minute, this
   * leaves some for the snapshots and for each Node's hourly report.
   */
  bucketAuditMs: 70_000,
  /** An upload or a deletion has the bucket listed again if the last listing is this old. */
  listingAgeMsMax: 45_000,
  /** The bucket's `histories/` is listed this often while another cluster may be running. */
  historyAuditMs: 15_000,
  /** Between a snapshot and one that a broken or long chain calls for. */
  extraSnapshotPauseMs: 10_000,
  /** Changes that wait in memory for the directory. Further ones wait in the store's history. */
  bufferBytesMax: 32 * 1024 * 1024,
  /** Segments that wait in the directory for the bucket. */
  backlogBytesMax: 256 * 1024 * 1024,
  /** Segments since the last snapshot beyond which, and beyond its size, the next one is taken early. */
  chainBytesMax: 512 * 1024 * 1024,
  /** All segments in a directory. */
  segmentBytesMax: 2 * 1024 * 1024 * 1024,
};
export type BackupLimits = typeof backupLimitsDefault & {
  /** The controller does its periodic work this often. Default 1 s. */
  tickMs?: number;
};

export interface BackupOptions {
  readonly store: BackupStore;
  /** Applies until a policy is stored. */
  readonly configured: SnapshotSchedule | undefined;
  readonly installation: Installation | undefined;
  readonly limits: BackupLimits;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
}

export function leads(store: BackupStore): boolean {
  return store.leader() === store.member;
}
