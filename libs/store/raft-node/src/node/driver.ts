/**
 * The Raft node that callers see. It passes their requests, the peers' messages and the ticks to its parts and its
 * `WorkLoop`, and tells the parts when the leader or the members change.
 *
 * Any disk or state machine failure is fatal: the node stops communicating and calls `onFatal`.
 */
import { assert } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { ConfChange, ConfState, MemberId, Message, Role } from "@triarch/raft";
import type { MemberHistory } from "../history/member-history.ts";
import type { ReceivedSnapshot } from "../transport/snapshot-spool.ts";
import type { TransportHandlers } from "../transport/transport.ts";
import { RaftNodeError } from "../types.ts";
import type { LeaderChange, ProposeOutcome, RaftNode, RaftNodeOptions, RaftNodeStatus } from "../types.ts";
import { membersOf } from "./conf-states.ts";
import { withoutHeartbeatBacklog } from "./heartbeat-backlog.ts";
import type { RecoveredLog } from "./log-recovery.ts";
import { assembleParts, type NodeParts, type PartHandlers } from "./node-parts.ts";
import { WorkLoop } from "./work-loop.ts";

export class Driver implements RaftNode {
  readonly #parts: NodeParts;
  readonly #loop: WorkLoop;
  readonly #leaderHandlers = new Set<(change: LeaderChange) => void>();

  #address = { host: "", port: 0 };
  #ending: Promise<void> | undefined;
  /** The leader and the role are those of the last `Ready`. */
  #leader: MemberId = 0n;
  #role: Role = "follower";
  #confState: ConfState;
  #rejectedByCluster = false;

  constructor(platform: Platform, options: RaftNodeOptions, log: RecoveredLog, history: MemberHistory | undefined) {
    this.#confState = log.snapshot.confState;
    this.#parts = assembleParts(platform, { options, log, history }, this.#partHandlers());
    this.#loop = new WorkLoop(this.#parts, {
      leader: () => this.#leader,
      voters: () => this.#confState.voters,
      onFailed: (error) => this.#fail(error),
    });
  }

  #partHandlers(): PartHandlers {
    return {
      transport: this.#transportHandlers(),
      term: () => this.#loop.term,
      step: (input) => this.#loop.step(input),
      schedule: () => this.#loop.schedule(),
      quietTicks: () => this.#quietTicks(),
      onTick: (isQuiet) => this.#tick(isQuiet),
      onRoles: (roles) => this.#rolesChanged(roles),
      onMembers: (confState) => this.#membersChanged(confState),
      onFailed: (error) => this.#fail(error),
    };
  }

  #transportHandlers(): TransportHandlers {
    return {
      onMessages: (messages) => this.#receive(withoutHeartbeatBacklog(messages)),
      onSnapshot: (arrived) => this.#receiveSnapshot(arrived),
      onQuestion: async (from, payload) => {
        const { options } = this.#parts;
        if (options.onQuestion === undefined) throw new RaftNodeError("unreachable", "no handler for peer requests");
        return options.onQuestion(from, payload);
      },
      onStateWanted: (peer) => this.#parts.readyWork.stateFor(peer, this.#loop.term),
      onUnreachable: (peer) => this.#loop.step(() => this.#parts.raw.reportUnreachable(peer)),
      onUnsent: (messages) => this.#parts.proposals.unsent(messages),
      onSnapshotSent: (peer, ok) => this.#snapshotSent(peer, ok),
      onPeerLost: (peer) => {
        if (!this.#loop.isStopped) this.#parts.election.peerLost(peer);
      },
      onDistance: (peer, distanceMs) => {
        if (distanceMs !== this.#parts.distances.of(peer))
          this.#loop.step(() => this.#parts.distances.set(peer, distanceMs));
      },
      onTurnedAway: (why, refusal) => this.#onRejectedByCluster(why, refusal),
      onPeerConnected: () => {
        const connected = this.#confState.voters.filter((voter) => this.#parts.transport.isConnected(voter)).length;
        if ((connected + 1) * 2 > this.#confState.voters.length) this.#parts.election.quorumConnected();
      },
    };
  }

  async start(): Promise<void> {
    const { options, raw, ticker, transport } = this.#parts;
    this.#address = await transport.start();
    this.#membersChanged(this.#confState);
    // A joining member has no configuration yet, only peer addresses.
    if (options.join === true && membersOf(this.#confState).length === 0)
      transport.connect(options.initialMembers.map((member) => member.id));
    ticker.start();
    const { voters } = this.#confState;
    if (voters.length === 1 && voters[0] === options.id) raw.campaign();
    this.#loop.schedule();
  }

  get term(): number {
    return this.#loop.term;
  }

  get leader(): MemberId {
    return this.#leader;
  }

  get isLeader(): boolean {
    return this.#role === "leader";
  }

  get peerAddress(): { readonly host: string; readonly port: number } {
    return this.#address;
  }

  propose(data: Uint8Array): ProposeOutcome {
    assert(data.length > 0, "an empty proposal is Raft's own");
    if (this.#loop.isStopped) return "stopped";
    if (this.#leader === 0n) return "noLeader";
    if (!this.#parts.proposals.add(data, this.#loop.term)) return "overloaded";
    this.#loop.schedule();
    return "accepted";
  }

  proposeConfChange(change: ConfChange, options: { readonly asLeader?: boolean } = {}): ProposeOutcome {
    if (this.#loop.isStopped) return "stopped";
    if (options.asLeader === true && this.#parts.raw.status().role !== "leader") return "noLeader";
    const outcome = this.#parts.raw.proposeConfChange(change);
    this.#loop.schedule();
    if (outcome === "appended" || outcome === "forwarded") return "accepted";
    return outcome === "tooManyUncommittedBytes" ? "overloaded" : "noLeader";
  }

  readIndex(): Promise<number> {
    if (this.#loop.isStopped) return Promise.reject(new RaftNodeError("stopped", "the node has stopped"));
    const index = this.#parts.reads.read();
    this.#loop.schedule();
    return index;
  }

  async transferLeadership(to: MemberId): Promise<void> {
    if (this.#loop.isStopped) throw new RaftNodeError("stopped", "the node has stopped");
    this.#parts.ticker.beforeInput();
    return this.#parts.transfer.to(to);
  }

  async ask(to: MemberId, payload: Uint8Array, { timeoutMs }: { readonly timeoutMs: number }): Promise<Uint8Array> {
    if (this.#loop.isStopped) throw new RaftNodeError("stopped", "the node has stopped");
    return this.#parts.transport.ask(to, payload, timeoutMs);
  }

  status(): RaftNodeStatus {
    const { applier, history, raw, transport } = this.#parts;
    const { term, commit, leader, role, confState, progress, lastIndex, id } = raw.status();
    return {
      id,
      leader,
      role,
      term,
      index: lastIndex,
      commitIndex: commit,
      appliedIndex: applier.applied.index,
      isLearner: confState.learners.includes(id),
      confState,
      progress,
      termSpans: history?.spans,
      peers: transport.links(),
    };
  }

  onLeaderChange(handler: (change: LeaderChange) => void): () => void {
    this.#leaderHandlers.add(handler);
    return () => this.#leaderHandlers.delete(handler);
  }

  async stop(options: { readonly handOver?: boolean } = {}): Promise<void> {
    const { ticker, transfer, transport } = this.#parts;
    if (!this.#loop.isStopped && options.handOver === true) {
      ticker.beforeInput();
      await transfer.toBestVoter((id) => transport.isConnected(id));
    }
    this.#halt(new RaftNodeError("stopped", "the node has stopped"));
    // Concurrent calls wait for the same shutdown.
    return (this.#ending ??= this.#end());
  }

  async #end(): Promise<void> {
    const { history, log, retention, transport } = this.#parts;
    await this.#loop.idle();
    await transport.close();
    await retention.idle();
    await history?.close();
    await log.wal.close();
  }

  #quietTicks(): number {
    const { raw, reads, silence } = this.#parts;
    if (!reads.isEmpty) return 0;
    return this.#role === "leader" ? raw.quietTicks : Math.min(raw.quietTicks, silence.quietTicks);
  }

  #tick(isQuiet: boolean): void {
    const { distances, early, election, history, raw, reads, silence } = this.#parts;
    reads.expire(this.#leader, distances.farthestMs);
    history?.saveIfDue();
    early.tick();
    if (isQuiet) raw.tick();
    else this.#loop.step(() => raw.tick());
    const isSilent = silence.tick(distances.of(this.#leader));
    if (isSilent && !this.#loop.isStopped) election.peerLost(this.#leader);
  }

  #receive(messages: readonly Message[]): void {
    const { clock, contact, guard, heartbeats, raw, silence } = this.#parts;
    this.#loop.step(() => {
      for (const message of messages) {
        guard.check(message);
        if (message.type === "MsgHeartbeat") heartbeats?.received(message.from, clock.monotonicMs());
        contact.received(message);
        silence.received(message);
        if (message.type === "MsgProp") this.#receiveProposal(message);
        else if (message.type !== "MsgSnap") raw.step(message);
      }
    });
  }

  #receiveProposal(message: Message): void {
    const { notices, proposals, raw } = this.#parts;
    proposals.forwarded(message);
    notices.awaits(message.from, raw.lastIndex);
  }

  async #receiveSnapshot(snapshot: ReceivedSnapshot): Promise<void> {
    if (this.#loop.isStopped) throw new RaftNodeError("stopped", "the node has stopped");
    const handled = this.#parts.readyWork.arrive(snapshot);
    this.#loop.step(() => this.#parts.raw.step(snapshot.message));
    await handled;
  }

  #snapshotSent(peer: MemberId, ok: boolean): void {
    this.#loop.holdLog();
    this.#loop.step(() => this.#parts.raw.reportSnapshot(peer, ok));
  }

  #rolesChanged({ leader, role }: { readonly leader: MemberId; readonly role: Role }): void {
    const { contact, election, guard, logger, notices, reads, silence, transfer } = this.#parts;
    const changed = leader !== this.#leader;
    this.#leader = leader;
    this.#role = role;
    if (!changed) return;
    contact.reset();
    guard.leaderChanged(leader);
    silence.follow(role === "leader" ? 0n : leader, this.#loop.term);
    notices.finish();
    reads.leaderChanged();
    election.leaderChanged(leader);
    transfer.leaderChanged(leader);
    logger.info({ leader: leader.toString(16), term: this.#loop.term, role }, "leader changed");
    for (const handler of this.#leaderHandlers) handler({ leader, term: this.#loop.term });
  }

  #membersChanged(confState: ConfState): void {
    this.#confState = confState;
    this.#parts.distances.setMembers(confState);
    this.#parts.transport.setMembers(membersOf(confState));
  }

  #onRejectedByCluster(why: "removed" | "lostLog", refusal: string): void {
    if (this.#loop.isStopped || this.#rejectedByCluster) return;
    this.#rejectedByCluster = true;
    this.#parts.logger.error({ why, refusal }, "member permanently rejected by the cluster");
    if (why === "removed") this.#parts.options.onRemoved?.(refusal);
    else this.#fail(new RaftNodeError("lostLog", refusal));
  }

  #halt(error: RaftNodeError): void {
    const { election, notices, reads, readyWork, ticker, transfer } = this.#parts;
    this.#loop.stop();
    ticker.stop();
    election.stop();
    notices.finish();
    transfer.stop();
    reads.failAll(error);
    readyWork.stop(error);
  }

  #fail(error: unknown): void {
    const { logger, options, transport } = this.#parts;
    if (this.#loop.isStopped) return;
    const cause = error instanceof Error ? error : new Error(String(error));
    logger.error({ error: cause.stack ?? cause.message }, "fatal Raft error");
    this.#halt(new RaftNodeError("stopped", cause.message, { cause }));
    void transport.close();
    options.onFatal(cause);
  }
}
