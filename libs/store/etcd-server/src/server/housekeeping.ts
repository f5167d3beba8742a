import type { Clock, Timer } from "@triarch/base";
import type { InternalRaftRequestInit } from "@triarch/etcd-proto";
import { MvccError } from "@triarch/mvcc";
import type { Platform, PlatformTimer } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import type { IndexSaver } from "../saved-index/index-saver.ts";
import type { AppliedWaiter } from "./applied-waiter.ts";
import type { ReplicatedState } from "./applier.ts";
import { autoCompactor, type AutoCompactionPolicy, type AutoCompactor } from "./auto-compaction.ts";
import type { CompactionProgressFile } from "./compaction-progress.ts";
import type { Consensus } from "./consensus.ts";
import type { LeaderWaiter } from "./leader-waiter.ts";
import { revokesPerSweepMax } from "./limits.ts";
import type { PendingProposals } from "./pending-proposals.ts";
import type { Proposer } from "./proposer.ts";
import type { SpaceController } from "./space-controller.ts";

export interface HousekeepingOptions {
  readonly memberId: bigint;
  readonly name: string;
  readonly clientUrls: readonly string[];
  readonly state: ReplicatedState;
  readonly consensus: Consensus;
  readonly proposer: Proposer;
  readonly pending: PendingProposals;
  readonly applied: AppliedWaiter;
  readonly leader: LeaderWaiter;
  readonly space: SpaceController;
  readonly indexSaver: IndexSaver;
  readonly clock: Clock;
  readonly sweepIntervalMs: number;
  /** Added to each lease when this member becomes leader, to make up for the time that the election may have taken. */
  readonly leaseExtensionMs: number;
  readonly autoCompaction: AutoCompactionPolicy;
  readonly compactionProgress: CompactionProgressFile;
  readonly logger: Logger;
}

/**
 * A member's periodic work, driven by two timers. Every member times out pending requests, publishes its name and
 * client URLs, checks its quota and disk, and saves its key index. The leader also revokes expired leases, checkpoints long leases and
 * compacts history.
 */
export class Housekeeping {
  readonly #options: HousekeepingOptions;
  readonly #sweeper: Timer;
  readonly #compactor: PlatformTimer | undefined;
  readonly #stopLeaderWatch: () => void;
  readonly #autoCompactor: AutoCompactor;
  /** At most one proposal of each kind is in flight. The next sweep retries if necessary. */
  readonly #inFlight = new Set<string>();

  constructor(platform: Platform, options: HousekeepingOptions) {
    this.#options = options;
    const { consensus, clock, autoCompaction } = options;
    this.#stopLeaderWatch = consensus.onLeaderChange(() => this.#followLeadership());
    this.#followLeadership();
    this.#sweeper = platform.timers.poll(options.sweepIntervalMs, () => this.#sweep());
    const saved = options.compactionProgress.read(options.state.mvcc.revision);
    this.#autoCompactor = autoCompactor(autoCompaction, clock.monotonicMs(), saved);
    const { pollIntervalMs } = this.#autoCompactor;
    if (pollIntervalMs > 0) this.#compactor = platform.timers.every(pollIntervalMs, () => this.#compact());
  }

  close(): void {
    this.#sweeper.cancel();
    this.#compactor?.cancel();
    this.#stopLeaderWatch();
  }

  #followLeadership(): void {
    const { consensus, state, leaseExtensionMs, leader } = this.#options;
    if (consensus.leader !== 0n) leader.wake();
    if (consensus.isLeader && !state.lessor.isPrimary) state.lessor.promote(leaseExtensionMs);
    if (!consensus.isLeader && state.lessor.isPrimary) state.lessor.demote();
  }

  #sweep(): void {
    const { pending, applied, leader, consensus, state } = this.#options;
    leader.expire();
    pending.expire(consensus.leader === 0n ? "leaderFailure" : "none");
    applied.expire();
    this.#options.indexSaver.poll();
    if (consensus.leader === 0n) return;
    this.#publishAttributes();
    this.#options.space.poll((what, request) => this.#propose(what, request));
    if (!state.lessor.isPrimary) return;
    for (const id of state.lessor.takeExpired(revokesPerSweepMax))
      this.#propose(`revoke ${id}`, { leaseRevoke: { id } });
    const checkpoints = state.lessor.takeCheckpoints(revokesPerSweepMax);
    if (checkpoints.length === 0) return;
    const init = checkpoints.map(({ id, remainingSeconds }) => ({ id, remainingTtl: remainingSeconds }));
    this.#propose("checkpoint", { leaseCheckpoint: { checkpoints: init } });
  }

  #publishAttributes(): void {
    const { memberId, name, clientUrls, state } = this.#options;
    const known = state.membership.get(memberId);
    if (known === undefined || (known.name === name && sameStrings(known.clientUrls, clientUrls))) return;
    const clusterMemberAttrSet = { memberId, memberAttributes: { name, clientUrls } };
    this.#propose("attributes", { clusterMemberAttrSet });
  }

  #compact(): void {
    const { consensus, state, clock } = this.#options;
    const nowMs = clock.monotonicMs();
    const revision = this.#autoCompactor.poll({ nowMs, revision: state.mvcc.revision, isLeader: consensus.isLeader });
    const progress = this.#autoCompactor.progress?.(nowMs);
    if (progress !== undefined) this.#options.compactionProgress.save(progress);
    if (revision === undefined || revision <= 1) return;
    if (revision <= state.mvcc.compactRevision) return this.#autoCompactor.compacted(revision, nowMs);
    this.#propose("compaction", { compaction: { revision, physical: false } }, (error) => {
      const done = error === undefined || (error instanceof MvccError && error.failure.code === "compacted");
      if (done) this.#autoCompactor.compacted(revision, nowMs);
    });
  }

  /** @param ended called with the error, or without arguments on success */
  #propose(what: string, request: InternalRaftRequestInit, ended?: (error?: unknown) => void): void {
    if (this.#inFlight.has(what)) return;
    this.#inFlight.add(what);
    this.#options.proposer
      .propose(request)
      .then(
        () => ended?.(),
        (error: unknown) => {
          this.#options.logger.debug({ what, error: String(error) }, "internal proposal failed");
          ended?.(error);
        },
      )
      .finally(() => this.#inFlight.delete(what));
  }
}

function sameStrings(left: readonly string[], right: readonly string[]): boolean {
  return left.length === right.length && left.every((text, i) => text === right[i]);
}
