// Builds the parts of one Raft node from its options, and connects them to each other and to the driver.
import type { Clock, Timers } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { ConfState, MemberId, Message, RawNode, Role } from "@triarch/raft";
import { silentLogger, type Logger } from "@triarch/telemetry";
import type { MemberHistory } from "../history/member-history.ts";
import { defaultLimits, defaultTiming } from "../limits.ts";
import type { TransportHandlers } from "../transport/transport.ts";
import type { RaftNodeLimits, RaftNodeOptions } from "../types.ts";
import { Applier } from "./applier.ts";
import { CommitNotices } from "./commit-notices.ts";
import { EarlyHeartbeats } from "./early-heartbeats.ts";
import { FastElection } from "./fast-election.ts";
import { HeartbeatDelay } from "./heartbeat-delay.ts";
import { LeaderSilence } from "./leader-silence.ts";
import { LeadershipTransfer } from "./leadership-transfer.ts";
import type { RecoveredLog } from "./log-recovery.ts";
import { LogRetention } from "./log-retention.ts";
import { openTransport } from "./open-transport.ts";
import { PeerDistances } from "./peer-distances.ts";
import type { PeerTransport } from "./peer-transport.ts";
import { Proposals } from "./proposals.ts";
import { QuorumContact } from "./quorum-contact.ts";
import { openRawNode } from "./raw-node.ts";
import { ReadRequests } from "./read-requests.ts";
import { ReadyWork } from "./ready-work.ts";
import { RevertGuard } from "./revert-guard.ts";
import { Ticker } from "./ticker.ts";

export interface NodeParts {
  readonly options: RaftNodeOptions;
  readonly log: RecoveredLog;
  readonly history: MemberHistory | undefined;
  readonly limits: RaftNodeLimits;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly raw: RawNode;
  readonly transport: PeerTransport;
  readonly applier: Applier;
  readonly retention: LogRetention;
  readonly reads: ReadRequests;
  readonly proposals: Proposals;
  readonly readyWork: ReadyWork;
  readonly election: FastElection;
  readonly silence: LeaderSilence;
  readonly transfer: LeadershipTransfer;
  readonly heartbeats: HeartbeatDelay | undefined;
  readonly early: EarlyHeartbeats;
  readonly notices: CommitNotices;
  readonly guard: RevertGuard;
  readonly distances: PeerDistances;
  readonly contact: QuorumContact;
  readonly ticker: Ticker;
}

/** What the parts need of the driver. None of it is called before `assembleParts` returns. */
export interface PartHandlers {
  readonly transport: TransportHandlers;
  readonly term: () => number;
  readonly step: (input: () => void) => void;
  readonly schedule: () => void;
  readonly quietTicks: () => number;
  readonly onTick: (isQuiet: boolean) => void;
  readonly onRoles: (roles: { readonly leader: MemberId; readonly role: Role }) => void;
  readonly onMembers: (confState: ConfState) => void;
  readonly onFailed: (error: unknown) => void;
}

export function assembleParts(
  platform: Platform,
  { options, log, history }: Pick<NodeParts, "options" | "log" | "history">,
  handlers: PartHandlers,
): NodeParts {
  const { id, rng, stateMachine, measures } = options;
  const { storage, wal, snapshot } = log;
  const { term, step, schedule, quietTicks, onTick, onRoles, onMembers, onFailed } = handlers;
  const limits = { ...defaultLimits, ...options.limits };
  const timing = { ...defaultTiming, tickMs: defaultTiming.tickMs * platform.tickScale, ...options.timing };
  const electionTimeoutMs = timing.electionTicks * timing.tickMs;
  const clock = options.clock ?? platform.clock;
  const timers = options.timers ?? platform.timers;
  const logger = options.logger ?? silentLogger;
  const readOnlyOption = options.readOnlyOption ?? "safe";

  const raw = openRawNode(options, log, { readOnlyOption, timing, limits, logger });
  const distances = new PeerDistances(timing, (ticks) => raw.extendElectionTimeout(ticks));
  const distanceMs = (): number => distances.farthestMs;
  const retention = new LogRetention({ storage, wal, limits, snapshot, clock, onFailed });
  const applier = new Applier({
    raw,
    stateMachine,
    applied: snapshot,
    skipTo: stateMachine.durableIndex(),
    history,
    logger,
    onConfState: (index, confState) => {
      retention.confChanged(index, confState);
      onMembers(confState);
    },
  });
  const heartbeats =
    measures && new HeartbeatDelay(timing.heartbeatTicks * timing.tickMs, (ms) => measures.heartbeatDelay(ms));
  const reads = new ReadRequests({
    clock,
    rng,
    memberId: id,
    timeoutMs: limits.readIndexTimeoutMs,
    retryMs: electionTimeoutMs,
  });
  const proposals = new Proposals({ raw, limits, logger, onRejected: options.onProposalsRefused });
  const transfer = new LeadershipTransfer({
    timeoutMs: 2 * electionTimeoutMs,
    distanceMs,
    raw,
    timers,
    changed: schedule,
  });
  const election = new FastElection({
    enabled: readOnlyOption === "safe",
    retryDelayMs: 2 * timing.tickMs,
    distanceMs,
    rng,
    timers,
    status: () => raw.status(),
    forgetLeader: () => step(() => raw.forgetLeader()),
    campaign: () => step(() => raw.campaign()),
  });
  const silence = new LeaderSilence(timing, clock);
  const ticker = new Ticker({ clock, timers, tickMs: timing.tickMs, quietTicks, onTick });
  const guard = new RevertGuard({ raw, clock, electionTimeoutMs, onAbandoned: onFailed });
  const transportParts = { raw, limits, clock, timers, logger, history: history && guard.exchangeOf(history) };
  const transport = openTransport(platform, options, transportParts, handlers.transport);
  const send = (messages: readonly Message[]): void => transport.send(messages, term());
  const early = new EarlyHeartbeats(raw, timing.electionTicks, send);
  const notices = new CommitNotices({ clock, timers, send });
  const readyWork = new ReadyWork({
    raw,
    log,
    transport,
    notices,
    applier,
    retention,
    stateMachine,
    logger,
    clock,
    measures,
    onSoftState: onRoles,
    onReadStates: (states) => reads.resolve(states),
    onInstalled: ({ confState }) => onMembers(confState),
  });
  return {
    options,
    log,
    history,
    limits,
    clock,
    timers,
    logger,
    raw,
    transport,
    applier,
    retention,
    reads,
    proposals,
    readyWork,
    election,
    silence,
    transfer,
    heartbeats,
    early,
    notices,
    guard,
    distances,
    contact: new QuorumContact(),
    ticker,
  };
}
