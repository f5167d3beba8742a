import { seededRng } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { AbandonedLogError, startRaftNode, type RaftNode } from "@triarch/raft-node";
import { abandonedError, unknownWitness, writeAbandonedMark } from "./members/abandoned-mark.ts";
import type { Identity } from "./members/identity.ts";
import type { Local } from "./open-local.ts";
import type { MemberDataDir } from "./server/data-dir.ts";
import { raftMetrics } from "./server/raft-metrics.ts";
import { StoreStateMachine } from "./server/raft-state-machine.ts";
import type { MemberOptions } from "./start-store.ts";

/** Starts Raft over this member's log and state machine: replays the log and connects to the peers. */
export function startNode(
  platform: Platform,
  options: MemberOptions,
  { memberId, clusterId, idOf }: Identity,
  dir: MemberDataDir,
  local: Local,
  fatal: (error: unknown) => void,
): Promise<RaftNode> {
  const { initialMembers, peerUrlOf, logger } = options;
  const initial = new Map(initialMembers.map((member) => [idOf(member), member]));
  const { membership } = local.state;
  const urlOf = (id: bigint): string | undefined => {
    const known = membership.get(id) ?? initial.get(id);
    // A member that has not started yet has no name in the log.
    const name = known?.name === "" ? initial.get(id)?.name : known?.name;
    return options.movedPeerUrl?.(id) ?? peerUrlOf?.(name ?? "") ?? known?.peerUrls[0];
  };
  const onFatal = (error: Error): void => {
    if (!(error instanceof AbandonedLogError)) return fatal(error);
    const mark = { cause: error.kind, witness: membership.get(error.witness)?.name || unknownWitness };
    const exit = (): void => fatal(abandonedError(options.dataDir, mark, error));
    writeAbandonedMark(platform, options.dataDir, mark).then(exit, exit);
  };
  const startRaft = options.startRaft ?? ((options) => startRaftNode(options, { platform }));
  const metrics = options.registry && raftMetrics(options.registry);
  return startRaft({
    id: memberId,
    clusterId,
    dir: dir.root,
    initialMembers: initialMembers.map((member) => ({ id: idOf(member), peerUrl: member.peerUrls[0] ?? "" })),
    ...(options.join === true ? { join: true } : {}),
    peerUrlOf: urlOf,
    isRemoved: (id) => membership.isRemoved(id),
    // A member publishes its client URLs through the log, so having them proves that it once had a log.
    hasStarted: (id) => (membership.get(id)?.clientUrls.length ?? 0) > 0,
    onRemoved: (refusal) => local.removal.noticed(`reported by a peer: ${refusal}`),
    listen: options.listenPeer,
    applicationVersion: options.applicationVersion,
    ...(options.peerTls === undefined ? {} : { tls: options.peerTls }),
    ...(options.timing === undefined ? {} : { timing: options.timing }),
    stateMachine: new StoreStateMachine(platform, {
      ...local,
      logger,
      memberId,
      onRemoved: () => local.removal.noticed("recorded in its log"),
    }),
    clock: local.clock,
    rng: seededRng(platform.random.int(2 ** 32)),
    logger,
    measures: {
      heartbeatDelay: (ms) => metrics?.heartbeatDelay(ms),
      logWrite: (ms) => {
        local.disk.recordSync(ms, options.idleMs?.());
        metrics?.logWrite(ms);
      },
    },
    onFatal,
    onQuorumContact: options.onQuorumContact,
    onQuestion: (_from, payload) => local.peerCalls.handle(payload),
    onProposalsRefused: (payloads, reason) => local.pending.dropped(payloads, reason),
  });
}
