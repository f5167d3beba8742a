import { type Clock, serialQueue } from "@triarch/base";
import {
  MemberAddResponse,
  MemberPromoteResponse,
  MemberRemoveResponse,
  MemberReplaceResponse,
  MemberUpdateResponse,
  type MemberAddRequest,
  type MemberPromoteRequest,
  type MemberRemoveRequest,
  type MemberReplaceRequest,
  type MemberUpdateRequest,
} from "@triarch/etcd-proto";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { callLeader } from "../server/call-leader.ts";
import type { Consensus } from "../server/consensus.ts";
import { EtcdServerError } from "../server/errors.ts";
import type { LeaderWaiter } from "../server/leader-waiter.ts";
import type { PeerCalls } from "../server/peer-calls.ts";
import type { PendingProposals } from "../server/pending-proposals.ts";
import type { Reads } from "../server/reads.ts";
import type { StoreMember } from "../store-client.ts";
import { confChangeOf, type MemberChange } from "./member-changes.ts";
import { joiningMemberIdOf, memberIdText } from "./member-ids.ts";
import {
  checkAdd,
  checkPeerUrls,
  checkPromote,
  checkRemove,
  checkReplace,
  checkUpdate,
  type ClusterView,
} from "./member-rules.ts";
import type { Membership } from "./membership.ts";

export interface MembershipRequestsOptions {
  readonly memberId: bigint;
  readonly clusterToken: string;
  readonly membership: Membership;
  readonly consensus: Consensus;
  readonly reads: Pick<Reads, "barrier">;
  readonly leader: LeaderWaiter;
  readonly pending: PendingProposals;
  readonly nextRequestId: () => bigint;
  readonly peerCalls: PeerCalls;
  /** Transfers leadership to another voter, if one is available. */
  readonly handOverLeadership: () => Promise<void>;
  readonly clock: Clock;
  readonly timeoutMs: number;
  readonly logger: Logger;
}

/** The interval at which to poll whether a joint configuration has been left. */
const jointRetryMs = 20;
/** I2: only "notLeader" guarantees that nothing was proposed. */
const retryOn = ["notLeader"] as const;

/**
 * Serves membership changes on any member. Requests are forwarded to the leader, and only the leader proposes them.
 *
 * I1. Changes are serialized. Each is validated against the membership as of all earlier log entries and is appended in
 *     the same turn, so every member applies it to the membership that it was validated against.
 * I2. A change whose outcome is unknown is never retried here.
 */
export class MembershipRequests {
  readonly #platform: Platform;
  readonly #options: MembershipRequestsOptions;
  /** Runs membership changes one at a time. */
  readonly #serially = serialQueue();

  constructor(platform: Platform, options: MembershipRequestsOptions) {
    this.#platform = platform;
    this.#options = options;
    const { peerCalls } = options;
    peerCalls.serve("memberAdd", (request) => this.#add(request));
    peerCalls.serve("memberRemove", (request) => this.#remove(request));
    peerCalls.serve("memberUpdate", (request) => this.#update(request));
    peerCalls.serve("memberPromote", (request) => this.#promote(request));
    peerCalls.serve("memberReplace", (request) => this.#replace(request));
  }

  /** @throws EtcdServerError see `member-rules.ts`; "noLeader" | "timeout" | "unreachable" | "stopped" */
  add(request: MemberAddRequest): Promise<MemberAddResponse> {
    return callLeader(this.#platform, this.#options, {
      name: "memberAdd",
      request,
      serve: (own) => this.#add(own),
      retryOn,
    });
  }

  /** @throws as `add` */
  remove(request: MemberRemoveRequest): Promise<MemberRemoveResponse> {
    return callLeader(this.#platform, this.#options, {
      name: "memberRemove",
      request,
      serve: (own) => this.#remove(own),
      retryOn,
    });
  }

  /** @throws as `add` */
  update(request: MemberUpdateRequest): Promise<MemberUpdateResponse> {
    return callLeader(this.#platform, this.#options, {
      name: "memberUpdate",
      request,
      serve: (own) => this.#update(own),
      retryOn,
    });
  }

  /** @throws as `add` */
  promote(request: MemberPromoteRequest): Promise<MemberPromoteResponse> {
    return callLeader(this.#platform, this.#options, {
      name: "memberPromote",
      request,
      serve: (own) => this.#promote(own),
      retryOn,
    });
  }

  /** Replaces a voter with a learner in one step. @throws as `add` */
  replace(request: MemberReplaceRequest): Promise<MemberReplaceResponse> {
    return callLeader(this.#platform, this.#options, {
      name: "memberReplace",
      request,
      serve: (own) => this.#replace(own),
      retryOn,
    });
  }

  async #add({ peerUrls, isLearner, replacedId, ...standbys }: MemberAddRequest): Promise<MemberAddResponse> {
    checkPeerUrls(peerUrls);
    const { clusterToken, clock } = this.#options;
    const id = joiningMemberIdOf(peerUrls, clusterToken, clock.nowMs());
    const member: StoreMember = { id, name: "", peerUrls: [...peerUrls].sort(), clientUrls: [], isLearner };
    const members = await this.#change((view) => {
      checkAdd(view, member, isLearner ? replacedId : 0n, standbys);
      return [{ kind: "add", member }];
    });
    return MemberAddResponse.create({ member: { ...member }, members });
  }

  async #remove({ id }: MemberRemoveRequest): Promise<MemberRemoveResponse> {
    const { memberId, consensus, handOverLeadership } = this.#options;
    if (id === memberId && consensus.isLeader) {
      checkRemove(this.#view(), id);
      // Transfer leadership first. If the leader removed itself, the others would have to wait for an election.
      await handOverLeadership();
      if (!consensus.isLeader) throw new EtcdServerError({ code: "notLeader" });
    }
    const members = await this.#change((view) => {
      checkRemove(view, id);
      return [{ kind: "remove", id }];
    });
    return MemberRemoveResponse.create({ members });
  }

  async #update({ id, peerUrls }: MemberUpdateRequest): Promise<MemberUpdateResponse> {
    checkPeerUrls(peerUrls);
    const members = await this.#change((view) => {
      checkUpdate(view, id, peerUrls);
      return [
        { kind: "update", member: { id, name: "", peerUrls: [...peerUrls].sort(), clientUrls: [], isLearner: false } },
      ];
    });
    return MemberUpdateResponse.create({ members });
  }

  async #promote({ id }: MemberPromoteRequest): Promise<MemberPromoteResponse> {
    const members = await this.#change((view) => {
      checkPromote(view, id);
      return [{ kind: "promote", id }];
    });
    return MemberPromoteResponse.create({ members });
  }

  async #replace({ learnerId, removedId }: MemberReplaceRequest): Promise<MemberReplaceResponse> {
    const { memberId, consensus, handOverLeadership } = this.#options;
    if (removedId === memberId && consensus.isLeader) {
      checkReplace(this.#view(), learnerId, removedId);
      await handOverLeadership();
      if (!consensus.isLeader) throw new EtcdServerError({ code: "notLeader" });
    }
    await this.#change((view) => {
      checkReplace(view, learnerId, removedId);
      return [
        { kind: "promote", id: learnerId },
        { kind: "remove", id: removedId },
      ];
    });
    await this.#jointLeft(this.#options.clock.monotonicMs() + this.#options.timeoutMs);
    return MemberReplaceResponse.create({ members: this.#members() });
  }

  /**
   * Runs only on the leader.
   * @param plan validates the request and returns the changes, or throws
   * @returns the members after the change has been applied here
   */
  async #change(plan: (view: ClusterView) => readonly MemberChange[]): Promise<StoreMember[]> {
    await this.#serially(() => this.#changeNow(plan)); // I1
    return this.#members();
  }

  async #changeNow(plan: (view: ClusterView) => readonly MemberChange[]): Promise<void> {
    const { consensus, reads, pending, nextRequestId, clock, timeoutMs, logger } = this.#options;
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    const { term } = consensus;
    // After the barrier, all entries from earlier leaders have been applied.
    await reads.barrier();
    await this.#jointLeft(deadlineMs);
    if (!consensus.isLeader || consensus.term !== term) throw new EtcdServerError({ code: "notLeader" });
    const changes = plan(this.#view());
    const id = nextRequestId();
    const outcome = consensus.proposeConfChange(confChangeOf(id, changes), { asLeader: true });
    if (outcome === "noLeader") throw new EtcdServerError({ code: "notLeader" });
    if (outcome === "overloaded") throw new EtcdServerError({ code: "tooManyRequests" });
    if (outcome === "stopped") throw new EtcdServerError({ code: "stopped" });
    await pending.add(id, term);
    const texts = changes.map(
      (change) => `${change.kind} ${memberIdText("member" in change ? change.member.id : change.id)}`,
    );
    logger.info({ changes: texts }, "membership changed");
  }

  /** Waits for the separate log entry that leaves a joint configuration. */
  async #jointLeft(deadlineMs: number): Promise<void> {
    const { consensus, clock } = this.#options;
    while (consensus.status().confState.votersOutgoing.length > 0) {
      if (clock.monotonicMs() > deadlineMs) throw new EtcdServerError({ code: "timeout", cause: "none" });
      await this.#platform.timers.sleep(jointRetryMs);
    }
  }

  #view(): ClusterView {
    const { memberId, membership, consensus } = this.#options;
    const { progress, peers } = consensus.status();
    return {
      self: memberId,
      members: membership.list(),
      isRemoved: (id) => membership.isRemoved(id),
      isConnected: (id) => peers.some((peer) => peer.id === id && peer.link === "connected"),
      match: (id) => progress.find((member) => member.id === id)?.match ?? 0,
    };
  }

  #members(): StoreMember[] {
    return this.#options.membership.list().map((member) => ({ ...member }));
  }
}
