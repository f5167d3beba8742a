// The store's extension point. An extension runs on the store thread beside one member, and the store knows nothing of
// its purpose. The API server uses it for the backup controller (ADR 16).
import type { Event } from "@triarch/etcd-proto";

export type StartExtension = (member: MemberAccess) => RunningExtension;

export interface RunningExtension {
  /** Called after Raft has stopped, so writes fail. Reads and watches still work until it resolves. */
  close(): Promise<void>;
}

/** An extension acts for the cluster, so the store's users and roles do not restrict it. */
export interface MemberAccess {
  /** This member's name. */
  readonly member: string;
  /** The cluster's id in hexadecimal. A restore or a recovery changes it. */
  readonly storeId: string;
  /** A path in this member's directory that belongs to the extension. */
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
  watch(startRevision: number, sink: EventSink): { resume(): void; close(): void };
  leaseTtlSeconds(id: bigint): number | undefined;
  snapshot(): Promise<VerifiableSnapshot>;
}

export interface EventSink {
  /** @returns false to receive the same events again after `resume` */
  onEvents(events: readonly Event[]): boolean;
  /** The next revision has been compacted. Nothing follows. */
  onCompacted(): void;
}

export interface VerifiableSnapshot extends AsyncDisposable {
  readonly sizeBytes: number;
  readonly chunks: AsyncIterable<Uint8Array>;
  /** Restores the file into `scratchDir` and compares its hash with the store's. @throws if it is unfit for a restore */
  verify(file: string, scratchDir: string, signal: AbortSignal): Promise<{ revision: number; hash: number }>;
}
