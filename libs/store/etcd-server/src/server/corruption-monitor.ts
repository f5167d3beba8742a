import type { Clock } from "@triarch/base";
import { AlarmAction, AlarmType, type InternalRaftRequestInit } from "@triarch/etcd-proto";
import type { Platform, PlatformTimer } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { memberIdText } from "../members/member-ids.ts";
import type { ReplicatedState } from "./applier.ts";
import type { Consensus } from "./consensus.ts";
import { compareHashes, confirmedVerdict, type HashVerdict, type MemberHash } from "./hash-comparison.ts";
import type { PeerCalls } from "./peer-calls.ts";
import type { Proposer } from "./proposer.ts";
import type { Reads } from "./reads.ts";

export interface CorruptionMonitorOptions {
  readonly memberId: bigint;
  readonly state: ReplicatedState;
  readonly consensus: Consensus;
  readonly peerCalls: PeerCalls;
  readonly proposer: Proposer;
  readonly reads: Reads;
  readonly clock: Clock;
  /** The interval between comparisons. 0 disables them. */
  readonly intervalMs: number;
  readonly logger: Logger;
}

/** Generous, because a member hashes all of its data to respond, in slices between its other work. */
const hashTimeoutMs = 10 * 60 * 1000;
/** After hashing, the leader waits this many times the duration, so it spends at most 5% of its time hashing. */
const idleFactor = 20;

/**
 * The leader periodically compares all members' hashes at the same revision. A member whose hash differs from a
 * quorum's gets a CORRUPT alarm, stops serving and fetches a peer's snapshot. The alarm is disarmed once its hash
 * matches again. If no hash has a quorum, the alarm is raised for the whole cluster (member 0), as in etcd: the cluster
 * stops serving until an operator intervenes.
 */
export class CorruptionMonitor {
  readonly #options: CorruptionMonitorOptions;
  readonly #timer: PlatformTimer | undefined;
  #checking = false;
  #idleUntilMs = 0;
  #rounds = 0;

  constructor(platform: Platform, options: CorruptionMonitorOptions) {
    this.#options = options;
    const { intervalMs, peerCalls } = options;
    peerCalls.serve("hashKv", (request) => this.#serveHash(request.revision));
    if (intervalMs > 0) this.#timer = platform.timers.every(intervalMs, () => this.#tick());
  }

  /** The number of conclusive comparisons, for metrics. */
  get rounds(): number {
    return this.#rounds;
  }

  close(): void {
    this.#timer?.cancel();
  }

  #tick(): void {
    const { consensus, clock, logger } = this.#options;
    if (!consensus.isLeader || this.#checking || clock.monotonicMs() < this.#idleUntilMs) return;
    this.#checking = true;
    this.check()
      .catch((error: unknown) => logger.info({ error: String(error) }, "comparing the members' hashes failed"))
      .finally(() => (this.#checking = false));
  }

  /** Runs one comparison and raises or disarms alarms accordingly. Call it only on the leader. */
  async check(): Promise<HashVerdict> {
    const { membership } = this.#options.state;
    let responses = await this.#fetchHashes();
    let verdict = compareHashes(responses, membership.list().length);
    if (verdict.kind !== "alike") {
      responses = await this.#fetchHashes();
      verdict = confirmedVerdict(verdict, compareHashes(responses, membership.list().length));
    }
    if (verdict.kind !== "incomparable") this.#rounds += 1;
    await this.#conclude(verdict, responses);
    return verdict;
  }

  async #conclude(verdict: HashVerdict, responses: readonly MemberHash[]): Promise<void> {
    const { logger, state } = this.#options;
    const hashes = responses.map(({ memberId, hash }) => `${memberIdText(memberId)}=${hash.toString(16)}`);
    switch (verdict.kind) {
      case "minority":
        for (const memberId of verdict.memberIds) {
          logger.error(
            { member: memberIdText(memberId), hashes },
            "data corruption detected: a member's hash differs from the majority's",
          );
          await this.#alarm(AlarmAction.activate, memberId);
        }
        return;
      case "tie":
        logger.error({ hashes }, "data corruption detected: no hash has a majority; the cluster stops serving");
        return this.#alarm(AlarmAction.activate, 0n);
      case "alike":
        for (const { memberId } of state.alarms.list(AlarmType.corrupt)) {
          if (!responses.some((response) => response.memberId === memberId)) continue;
          logger.info({ member: memberIdText(memberId) }, "member's hash matches the majority's again");
          await this.#alarm(AlarmAction.deactivate, memberId);
        }
        return;
      case "incomparable":
        return;
    }
  }

  async #alarm(action: number, memberId: bigint): Promise<void> {
    const request: InternalRaftRequestInit = { alarm: { action, memberId, alarm: AlarmType.corrupt } };
    await this.#options.proposer.propose(request);
  }

  /** Members that do not respond are skipped. */
  async #fetchHashes(): Promise<readonly MemberHash[]> {
    const { memberId: own, state, consensus, peerCalls, logger } = this.#options;
    const { revision } = state.mvcc;
    const requests = state.membership.list().map(async ({ id }): Promise<MemberHash | undefined> => {
      try {
        const body = { revision };
        const to = { consensus, to: id, name: "hashKv", body, timeoutMs: hashTimeoutMs } as const;
        const { hash, compactRevision } = id === own ? await this.#ownHash(revision) : await peerCalls.call(to);
        return { memberId: id, hash, compactRevision };
      } catch (error) {
        logger.debug({ member: memberIdText(id), error: String(error) }, "failed to fetch member's hash");
        return undefined;
      }
    });
    return (await Promise.all(requests)).filter((response) => response !== undefined);
  }

  async #ownHash(revision: number) {
    const { clock, state } = this.#options;
    const startMs = clock.monotonicMs();
    const hash = await state.mvcc.hashKv(revision);
    const nowMs = clock.monotonicMs();
    this.#idleUntilMs = nowMs + idleFactor * (nowMs - startMs);
    return hash;
  }

  /** The leader has applied `revision`, so after a read barrier this member has applied it too. */
  async #serveHash(revision: number) {
    const { reads, state } = this.#options;
    await reads.barrier();
    await reads.snapshotInstalled();
    return { header: undefined, ...(await state.mvcc.hashKv(revision)) };
  }
}
