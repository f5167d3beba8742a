/** The events of a run that checkers and the report can observe. Each is reported as it happens, before its effects. */
import type { ConfState, Entry, Message } from "@triarch/raft";
import type { LogPosition, RaftNode, SnapshotMeta } from "@triarch/raft-node";
import type { WalReplay } from "@triarch/wal";
import type { SimProcess } from "../world/process.ts";
import type { KvState } from "./kv-state.ts";

/** The sender of a message, as checkers see it. */
export interface Sender {
  readonly process: SimProcess;
  readonly node: RaftNode | undefined;
  /** Whether a power cut could lose data that the WAL has written. */
  readonly hasUnsyncedLog: boolean;
  /** Reads a copy of the log within the current event: as programs see it, or only what would survive a power cut. */
  readLog(view: "seen" | "durable"): Promise<WalReplay>;
}

export interface CompletedWrite {
  readonly id: string;
  readonly key: string;
  readonly index: number;
}

export interface CompletedRead {
  readonly memberId: bigint;
  readonly key: string;
  /** The result of `readIndex`. */
  readonly index: number;
  /** The index of the entry that wrote the value read, or 0 for none. */
  readonly writtenAt: number;
  /** The lower bounds at the time the read began. */
  readonly floors: ReadFloors;
}

/** The lower bounds that a linearizable read must meet. */
export interface ReadFloors {
  /** Highest index that any member had applied. */
  readonly applied: number;
  /** The index of the newest value of the key that any client had observed. */
  readonly written: number;
}

export interface Observer {
  onSend?(sender: Sender, messages: readonly Message[]): void;
  /** @param before the state that `entries` will change */
  onApply?(process: SimProcess, before: KvState, entries: readonly Entry[], position: LogPosition): void;
  onEntryApplied?(process: SimProcess, after: KvState, entry: Entry): void;
  onConfChanged?(process: SimProcess, index: number, confState: ConfState): void;
  onInstalled?(process: SimProcess, meta: SnapshotMeta, state: KvState): void;
  /** A stopped member's log, as its next process will find it. */
  onLogFound?(memberId: bigint, log: WalReplay): void;
  onWriteAcknowledged?(write: CompletedWrite): void;
  /** Raft reported that it dropped the proposal. */
  onWriteRejected?(id: string): void;
  onRead?(read: CompletedRead): void;
  /** The run is over and everything has settled. */
  onEnd?(members: readonly { readonly memberId: bigint; readonly state: KvState }[]): void;
}
