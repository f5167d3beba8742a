import type { Platform } from "@triarch/platform";
import type { ConfState, Entry } from "@triarch/raft";
import type { LogPosition, OutgoingSnapshot, SnapshotMeta, StateMachine as RaftStateMachine } from "@triarch/raft-node";
import type { Logger } from "@triarch/telemetry";
import type { IndexSaver } from "../saved-index/index-saver.ts";
import type { CompactionRunner } from "./compaction-runner.ts";
import type { MemberDatabase } from "./database.ts";
import type { Flusher } from "./flusher.ts";
import { progressLog } from "./progress-log.ts";
import type { Gate } from "./reads.ts";
import type { StateMachine } from "./state-machine.ts";
import { receiveState, streamState } from "./state-stream.ts";
import type { Watches } from "./watches.ts";

/** Adapts the store to the Raft driver: applies entries, and streams snapshots to and from the database. */
export class StoreStateMachine implements RaftStateMachine {
  readonly #platform: Platform;
  readonly #memberId: bigint;
  readonly #onRemoved: () => void;
  readonly #machine: StateMachine;
  readonly #database: MemberDatabase;
  readonly #flusher: Flusher;
  readonly #compactions: CompactionRunner;
  readonly #indexSaver: IndexSaver;
  readonly #watches: Watches;
  readonly #gate: Gate;
  readonly #logger: Logger;

  constructor(
    platform: Platform,
    options: {
      readonly memberId: bigint;
      /** Called when an applied entry removes this member. */
      readonly onRemoved: () => void;
      readonly machine: StateMachine;
      readonly database: MemberDatabase;
      readonly flusher: Flusher;
      readonly compactions: CompactionRunner;
      readonly indexSaver: IndexSaver;
      readonly watches: Watches;
      readonly gate: Gate;
      readonly logger: Logger;
    },
  ) {
    this.#platform = platform;
    this.#memberId = options.memberId;
    this.#onRemoved = options.onRemoved;
    this.#machine = options.machine;
    this.#database = options.database;
    this.#flusher = options.flusher;
    this.#compactions = options.compactions;
    this.#indexSaver = options.indexSaver;
    this.#watches = options.watches;
    this.#gate = options.gate;
    this.#logger = options.logger;
  }

  apply(entries: readonly Entry[], position: LogPosition): void {
    this.#machine.apply(entries, position);
    if (this.#machine.state.mvcc.unsyncedWatcherCount > 0) this.#watches.work();
  }

  confChanged(confState: ConfState, entry: Entry): void {
    this.#machine.changeMembers(confState, entry, () => {
      if (this.#machine.state.membership.isRemoved(this.#memberId)) this.#onRemoved();
    });
  }

  durableIndex(): number {
    return this.#flusher.durableIndex;
  }

  snapshotStream(): OutgoingSnapshot {
    const snapshot = this.#database.level.snapshot();
    const onProgress = progressLog(this.#platform, this.#logger, "sending snapshot to a peer");
    return {
      ...snapshot.appliedPosition(),
      chunks: streamState(snapshot, onProgress, () => this.#database.checked()),
    };
  }

  async installSnapshot(meta: SnapshotMeta, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const { index, term } = meta;
    const incoming = await this.#database.openIncoming();
    try {
      await receiveState(
        chunks,
        incoming,
        progressLog(this.#platform, this.#logger, "installing snapshot from the leader"),
      );
      await incoming.write([], { index, term });
    } finally {
      await incoming.close();
    }
    const replaced = this.#replace();
    this.#gate.hold(replaced);
    await replaced;
    this.#logger.info({ index, term }, "restored store from leader snapshot");
  }

  async #replace(): Promise<void> {
    await this.#indexSaver.stop();
    await this.#machine.idle();
    this.#watches.hold();
    await this.#compactions.stop();
    await this.#flusher.flush();
    await this.#database.replaceByIncoming();
    await this.#database.reload(this.#machine.state);
    const position = this.#database.position(this.#machine.state.mvcc.revision);
    await this.#flusher.reset(position);
    this.#machine.restart(position);
    this.#compactions.resume();
    this.#indexSaver.resume();
    this.#watches.release();
  }
}
