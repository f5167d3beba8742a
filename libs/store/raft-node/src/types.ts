/** The public types of the Raft driver: its options, its callbacks and the `RaftNode` interface. */
import type { Clock, Rng, Timers } from "@triarch/base";
import type { ConfChange, ConfState, Entry, MemberId, ProgressStatus, Role } from "@triarch/raft";
import type { Logger } from "@triarch/telemetry";
import type { WalDisk } from "@triarch/wal";
import type { TermSpan } from "./history/term-spans.ts";
import type { CreatePeerTransport } from "./node/peer-transport.ts";

/** Identifies a log entry. */
export interface LogPosition {
  readonly index: number;
  readonly term: number;
}

export interface SnapshotMeta extends LogPosition {
  /** The configuration at `index`. */
  readonly confState: ConfState;
}

export interface OutgoingSnapshot extends LogPosition {
  /** If absent, the driver uses the configuration that it has recorded for `index`. */
  readonly confState?: ConfState;
  /**
   * The full state at `index`, in chunks of any size. It is read with backpressure; `return()` is called on failure.
   */
  readonly chunks: AsyncIterable<Uint8Array>;
}

/**
 * The state machine to which the log is applied. All calls come from one loop, in log order, and each entry is applied
 * once per process lifetime. An exception from any method stops the node (`onFatal`).
 */
export interface StateMachine {
  /**
   * Applies entries synchronously, in memory. `entries` holds only normal entries with data and may be empty. The
   * applied index advances to `position`, the last entry that this call covers, which may be a new leader's empty
   * entry.
   */
  apply(entries: readonly Entry[], position: LogPosition): void;
  /**
   * Called after Raft has applied a configuration change. The applied index advances to `entry`. `context` is the
   * change's own context field.
   */
  confChanged(confState: ConfState, entry: Entry, context: Uint8Array): void;
  /**
   * The index up to which the state machine has persisted its state. It is read at startup and periodically afterwards.
   * The log before it may be compacted, except for the last `catchUpEntries`.
   */
  durableIndex(): number;
  /** Streams a snapshot for a follower that needs compacted entries. Its index must be at least `durableIndex()`. */
  snapshotStream(): OutgoingSnapshot;
  /**
   * Replaces the whole state and resolves when the new state is durable, at which point `durableIndex()` is
   * `meta.index`. A crash must leave either the old state or the new one. Only `durableIndex()` is called meanwhile.
   */
  installSnapshot(meta: SnapshotMeta, chunks: AsyncIterable<Uint8Array>): Promise<void>;
}

export interface InitialMember {
  readonly id: MemberId;
  /** `https://host:port`, or `http://host:port` without TLS. */
  readonly peerUrl: string;
}

/** PEM for mutual TLS. The fields are read for each new connection, so their owner can renew them. */
export interface PeerTls {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
  /** Lists the serial numbers of revoked certificates. It need not exist. */
  readonly revokedFile?: string | undefined;
}

export interface RaftTiming {
  /** Default 50. */
  readonly tickMs: number;
  /** Default 1. */
  readonly heartbeatTicks: number;
  /** Default 10. */
  readonly electionTicks: number;
  /** The random part of the election timeout is in `[0, electionSpreadTicks)`. Default 4. */
  readonly electionSpreadTicks: number;
}

export interface RaftNodeOptions {
  readonly id: MemberId;
  readonly clusterId: bigint;
  /** Holds `wal/`, `history` and, while a snapshot arrives, `incoming-snapshot`. Created if missing. */
  readonly dir: string;
  /** The initial configuration, identical on every member. Used when there is no log yet, and for peer addresses. */
  readonly initialMembers: readonly InitialMember[];
  /** True for a new member of a running cluster. Its log starts empty, and the leader sends the configuration. */
  readonly join?: boolean;
  /** Returns a member's current peer URL. Called on every dial. Defaults to the URLs in `initialMembers`. */
  readonly peerUrlOf?: (id: MemberId) => string | undefined;
  /** Whether `id` is a removed member, whose connections are rejected. Called for every inbound connection. */
  readonly isRemoved?: (id: MemberId) => boolean;
  /**
   * Whether the other member is known to have had a log. If it then connects without one, it has lost its vote: it is
   * rejected and fails with "lostLog".
   */
  readonly hasStarted?: (id: MemberId) => boolean;
  /** Port 0 picks a free port (see `RaftNode.peerAddress`). */
  readonly listen: { readonly host: string; readonly port: number };
  /** If absent, peers use plain TCP, which is meant for tests. */
  readonly tls?: PeerTls;
  /** A positive number that peers see in their `status`. It means nothing to Raft, and rejects no peer. */
  readonly applicationVersion?: number | undefined;
  readonly stateMachine: StateMachine;
  readonly timing?: Partial<RaftTiming>;
  /** `leaseBased` disables the fast election after a leader's death. Default `safe`. */
  readonly readOnlyOption?: "safe" | "leaseBased";
  readonly segmentSizeBytes?: number;
  readonly limits?: Partial<RaftNodeLimits>;
  readonly clock?: Clock;
  readonly timers?: Timers;
  /** The disk that holds the WAL. Default: the directory `wal` in `dir`. */
  readonly walDisk?: WalDisk;
  /** Creates the peer transport. Default: TCP or TLS connections. */
  readonly transport?: CreatePeerTransport;
  readonly rng: Rng;
  readonly logger?: Logger;
  readonly measures?: RaftMeasures;
  /**
   * Called once if the disk or the state machine fails, or with an `AbandonedLogError`. The node has stopped, and the
   * process must exit.
   */
  readonly onFatal: (error: Error) => void;
  /**
   * Called about once per heartbeat while this member has applied all that it knows to be committed, and hears from its
   * leader or, as the leader, from a majority. It is a health signal, and does not make a read linearizable.
   * @param distanceMs to the farthest voter; 0 on a LAN
   */
  readonly onQuorumContact?: ((distanceMs: number) => void) | undefined;
  /** Called once when a peer reports that this member was removed from the cluster. The member should shut down. */
  readonly onRemoved?: (refusal: string) => void;
  /** Receives proposals that `propose` accepted but that were rejected before they reached any log. */
  readonly onProposalsRefused?: (payloads: readonly Uint8Array[], reason: string) => void;
  /** Handles a peer request (`RaftNode.ask`). If it rejects, the peer learns only that the request failed. */
  readonly onQuestion?: (from: MemberId, payload: Uint8Array) => Promise<Uint8Array>;
}

/** Latency observers, called synchronously with milliseconds. They must be fast. */
export interface RaftMeasures {
  /** Observes how late a leader's heartbeat reached this follower. */
  heartbeatDelay(ms: number): void;
  /** Observes the time taken to write and sync one WAL batch. */
  logWrite(ms: number): void;
}

/** See `limits.ts` for the defaults. */
export interface RaftNodeLimits {
  readonly pendingProposalsMax: number;
  readonly pendingProposalBytesMax: number;
  readonly uncommittedBytesMax: number;
  readonly appendMessageBytesMax: number;
  readonly inflightMessagesMax: number;
  readonly inflightBytesMax: number;
  readonly applyBatchBytesMax: number;
  readonly sendQueueFramesMax: number;
  readonly sendQueueBytesMax: number;
  readonly catchUpEntries: number;
  readonly catchUpBytesMax: number;
  readonly heldLogBytesMax: number;
  readonly readIndexTimeoutMs: number;
  /**
   * Compaction is delayed this long after sending a snapshot, because the receiver needs the entries that follow it.
   */
  readonly holdLogAfterSnapshotMs: number;
  /** The in-memory log is compacted after this many entries or this many bytes, whichever comes first. */
  readonly compactEveryEntries: number;
  readonly compactEveryBytes: number;
}

/**
 * `accepted` means that the proposal is queued for Raft in this event-loop turn. It may still be lost; only its being
 * applied confirms it. Every other outcome means that nothing was proposed.
 */
export type ProposeOutcome = "accepted" | "noLeader" | "overloaded" | "stopped";

export type PeerLinkState = "connecting" | "connected" | "refused" | "backoff";

export interface RaftNodeStatus extends LogPosition {
  readonly id: MemberId;
  /** 0n if no leader is known. */
  readonly leader: MemberId;
  readonly role: Role;
  readonly isLearner: boolean;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly confState: ConfState;
  /** Empty unless this member is the leader. */
  readonly progress: readonly ProgressStatus[];
  /** The latest terms of the applied log. Absent with an injected transport. */
  readonly termSpans?: readonly TermSpan[] | undefined;
  readonly peers: readonly PeerLink[];
}

export interface PeerLink {
  readonly id: MemberId;
  readonly link: PeerLinkState;
  readonly lastRefusal: string;
  /** What the connected peer announces, or 0 if it announces none. Absent without a connection. */
  readonly applicationVersion?: number;
  /** The median of the latest round trips. Absent without a connection. */
  readonly roundTripMs?: number;
}

export interface LeaderChange {
  readonly leader: MemberId;
  readonly term: number;
}

export interface RaftNode {
  /** Batched: everything proposed in one turn of the event loop becomes one append. */
  propose(data: Uint8Array): ProposeOutcome;
  /** @param options.asLeader never forward the change: return "noLeader" unless this member is the leader now */
  proposeConfChange(change: ConfChange, options?: { readonly asLeader?: boolean }): ProposeOutcome;
  /**
   * Returns an index such that a read of the local state machine is linearizable once that index has been applied. All
   * calls in one turn share one ReadIndex round. Waits for a leader if there is none.
   * @throws RaftNodeError "noLeader" | "timeout" | "stopped"
   */
  readIndex(): Promise<number>;
  /**
   * Resolves when `to` has become the leader. Must be called on the leader.
   * @throws RaftNodeError "notLeader" | "notMember" | "timeout" | "stopped"
   */
  transferLeadership(to: MemberId): Promise<void>;
  /**
   * Sends a request to another member outside Raft, at most once. If no reply arrives, the request may or may not have
   * been handled.
   * @throws RaftNodeError "unreachable" | "timeout" | "stopped"
   */
  ask(to: MemberId, payload: Uint8Array, options: { readonly timeoutMs: number }): Promise<Uint8Array>;
  status(): RaftNodeStatus;
  /** The current term and leader. Unlike `status()`, these are cheap enough for the hot path. */
  readonly term: number;
  readonly leader: MemberId;
  readonly isLeader: boolean;
  readonly peerAddress: { readonly host: string; readonly port: number };
  /**
   * Calls `handler` after each leader change, including a change to no leader (0n).
   * @returns a function that unsubscribes
   */
  onLeaderChange(handler: (change: LeaderChange) => void): () => void;
  /** @param options.handOver transfer leadership first, waiting at most one second */
  stop(options?: { readonly handOver?: boolean }): Promise<void>;
}

export type RaftNodeFailure =
  "noLeader" | "notLeader" | "notMember" | "timeout" | "unreachable" | "stopped" | "lostLog" | "staleState";

/** Callers branch on `failure`. */
export class RaftNodeError extends Error {
  override readonly name = "RaftNodeError";
  readonly failure: RaftNodeFailure;

  constructor(failure: RaftNodeFailure, text: string, options?: ErrorOptions) {
    super(`raft node: ${failure}: ${text}`, options);
    this.failure = failure;
  }
}

/** This member's log is not, or may not be, part of the cluster's history. It must never start again under its id. */
export class AbandonedLogError extends RaftNodeError {
  readonly kind: "reverted" | "diverged";
  /** The peer that had the evidence. */
  readonly witness: MemberId;

  /** @param evidence completes the sentence "member ID ..." */
  constructor(kind: "reverted" | "diverged", witness: MemberId, evidence: string) {
    super("lostLog", `member ${witness.toString(16)} ${evidence}`);
    this.kind = kind;
    this.witness = witness;
  }
}
