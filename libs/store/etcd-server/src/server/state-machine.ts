import { assert } from "@triarch/base";
import { AuthError } from "@triarch/etcd-auth";
import { AlarmAction, AlarmType, InternalRaftRequest } from "@triarch/etcd-proto";
import { LeaseError } from "@triarch/lease";
import { MvccError } from "@triarch/mvcc";
import type { ConfState, Entry } from "@triarch/raft";
import type { LogPosition } from "@triarch/raft-node";
import { applyMemberChange, loggedChangeOf } from "../members/member-changes.ts";
import { applyRequest, type ApplyResult, type ReplicatedState } from "./applier.ts";
import type { AppliedWaiter } from "./applied-waiter.ts";
import type { BucketRow } from "@triarch/store-level";
import type { AppliedPosition, Flusher } from "./flusher.ts";
import { EtcdServerError, fromLeaseError } from "./errors.ts";
import { pause } from "./pause.ts";
import type { PendingProposals } from "./pending-proposals.ts";

/**
 * Applies committed entries to the in-memory state in log order, one batch at a time. For each batch it applies the
 * changes, resolves this member's own proposals, delivers watch events and then progress, and passes the rows to the
 * flusher. This is synchronous, except for an entry that may touch many keys. Such an entry forms its own batch and is
 * applied in slices, yielding to the event loop in between, while later entries queue here. The queue holds only
 * references, since the log keeps the entries anyway.
 *
 * Invariants:
 * I1. Each entry takes effect once: entries at or below the applied index are skipped.
 * I2. A batch's rows and its last index are persisted atomically, after all earlier batches.
 * I3. A batch's events are offered to watchers before its index is reported as applied. The exception is an entry that
 *     touches many keys: its events are offered in slices, and the watches are unsynced until that is done.
 * I4. Between slices, readers see the state from before the entry.
 */
export class StateMachine {
  readonly state: ReplicatedState;
  readonly #flusher: Flusher;
  readonly #pending: PendingProposals;
  readonly #applied: AppliedWaiter;
  readonly #onCompacted: () => void;
  readonly #onCorruptAlarm: (memberId: bigint, index: number) => void;
  readonly #onFailed: (error: unknown) => void;
  readonly #onWatchersBehind: () => void;
  /** Queued work. The first item is the one running. */
  readonly #work: Work[] = [];
  #pausing: Promise<void> | undefined;
  #closed = false;
  #position: AppliedPosition;

  constructor(options: {
    readonly state: ReplicatedState;
    readonly position: AppliedPosition;
    readonly flusher: Flusher;
    readonly pending: PendingProposals;
    readonly applied: AppliedWaiter;
    /** Called when a compaction has been applied and its steps should be run. */
    readonly onCompacted: () => void;
    /** Called when the entry at `index` raises a CORRUPT alarm for `memberId`, even if the alarm was already raised. */
    readonly onCorruptAlarm: (memberId: bigint, index: number) => void;
    /** Called when a later slice of an entry fails. A synchronous failure is thrown by `apply` instead. */
    readonly onFailed: (error: unknown) => void;
    /** Called when the events of a large entry remain to be delivered in slices. */
    readonly onWatchersBehind: () => void;
  }) {
    this.state = options.state;
    this.#flusher = options.flusher;
    this.#pending = options.pending;
    this.#applied = options.applied;
    this.#onCompacted = options.onCompacted;
    this.#onCorruptAlarm = options.onCorruptAlarm;
    this.#onFailed = options.onFailed;
    this.#onWatchersBehind = options.onWatchersBehind;
    this.#position = options.position;
    this.#applied.advance(options.position.index);
  }

  /** Index and term of the last entry that took effect. */
  get position(): AppliedPosition {
    return this.#position;
  }

  apply(entries: readonly Entry[], end: LogPosition): void {
    this.#do(this.#applyEntries(entries, end));
  }

  /** Applies the membership change in `entry`, which Raft has already applied. `confState` is the new configuration. */
  changeMembers(confState: ConfState, entry: Entry, onChanged: () => void = () => undefined): void {
    this.#do(inOneStep(() => this.#changeMembers(confState, entry, onChanged)));
  }

  /** Resolves when all queued work has been applied, or has been abandoned by `close`. */
  async idle(): Promise<void> {
    while (this.#pausing !== undefined) await this.#pausing;
  }

  /** Entries not yet applied are replayed from the log at the next start. */
  async close(): Promise<void> {
    this.#closed = true;
    await this.#pausing;
  }

  #do(work: Work): void {
    this.#work.push(work);
    if (this.#work.length === 1) this.#run();
  }

  #run(): void {
    for (let work = this.#work[0]; work !== undefined && !this.#closed; work = this.#work[0]) {
      if (work.next().done !== true) {
        this.#pausing = this.#continue();
        return;
      }
      this.#work.shift();
    }
    this.#pausing = undefined;
  }

  async #continue(): Promise<void> {
    await pause();
    try {
      this.#run();
    } catch (error) {
      this.#closed = true;
      this.#pausing = undefined;
      this.#onFailed(error);
    }
  }

  *#applyEntries(entries: readonly Entry[], end: LogPosition): Generator<undefined, void, undefined> {
    let rows: BucketRow[] = [];
    let last: LogPosition = this.#position;
    for (const entry of entries) {
      if (entry.index <= this.#position.index) continue; // I1
      const request = InternalRaftRequest.decode(entry.data);
      try {
        const result = applyRequest(this.state, request, entry.index);
        if ("rows" in result) {
          this.#resolve(entry, request, result);
          for (const row of result.rows) rows.push(row);
        } else {
          this.#advance(last, rows);
          rows = [];
          const applied = yield* result;
          this.#resolve(entry, request, applied);
          this.#advance(entry, applied.rows);
        }
      } catch (error) {
        this.#reject(request, error);
      }
      last = entry;
    }
    this.#advance(end, rows);
  }

  #changeMembers(confState: ConfState, entry: Entry, onChanged: () => void): void {
    if (entry.index <= this.#position.index) return; // I1
    const logged = loggedChangeOf(entry);
    const rows = applyMemberChange(this.state.membership, logged, confState);
    this.#advance(entry, rows);
    this.#pending.resolve(logged.requestId, undefined);
    onChanged();
  }

  /** Entries that have no effect here, such as a new leader's empty entry, also advance the position. */
  #advance(end: LogPosition, rows: readonly BucketRow[]): void {
    if (end.index <= this.#position.index) return;
    assert(
      end.term >= this.#position.term,
      () => `entry ${end.index} is of term ${end.term}, after ${this.#position.term}`,
    );
    this.#position = { index: end.index, term: end.term, revision: this.state.mvcc.revision };
    this.#flusher.add(rows, this.#position); // I2
    this.#deliverEvents(); // I3
    // Proposals from earlier terms that have not been applied by now never will be.
    this.#pending.termApplied(end.term);
    this.#applied.advance(end.index);
  }

  #deliverEvents(): void {
    if (this.state.mvcc.deliverEvents()) this.#onWatchersBehind();
  }

  /** Queues rows that do not come from a log entry (a compaction's deletes) after all rows applied so far. */
  addRows(rows: readonly BucketRow[]): void {
    this.#flusher.add(rows, this.#position);
  }

  /** Call when a snapshot has replaced the state. */
  restart(position: AppliedPosition): void {
    this.#position = position;
    this.#deliverEvents();
    this.#pending.stateReplaced();
    this.#applied.advance(position.index);
  }

  #resolve(entry: Entry, request: InternalRaftRequest, { response }: ApplyResult): void {
    this.#pending.resolve(idOf(request), response);
    if (request.compaction !== undefined || request.skipRevisions !== undefined) this.#onCompacted();
    const { alarm } = request;
    if (alarm?.alarm === AlarmType.corrupt && alarm.action === AlarmAction.activate) {
      this.#onCorruptAlarm(alarm.memberId, entry.index);
    }
  }

  /** Returns an expected error to the proposer. Any other error is a bug, and continuing could make members diverge. */
  #reject(request: InternalRaftRequest, error: unknown): void {
    const failure = error instanceof LeaseError ? fromLeaseError(error) : error;
    if (!(failure instanceof MvccError || failure instanceof AuthError || failure instanceof EtcdServerError)) {
      throw error;
    }
    this.#pending.reject(idOf(request), failure);
  }
}

/** Each call of `next` runs one slice. */
interface Work {
  next(): { readonly done?: boolean | undefined };
}

function inOneStep(run: () => void): Work {
  return {
    next: () => {
      run();
      return { done: true };
    },
  };
}

function idOf(request: InternalRaftRequest): bigint {
  return request.header?.id ?? request.id;
}
