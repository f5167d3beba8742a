import type { Platform } from "@triarch/platform";
import type { RaftNode, RaftTiming } from "@triarch/raft-node";
import { memberAccessOf } from "./extension/member-access.ts";
import type { Identity } from "./members/identity.ts";
import { memberIdText } from "./members/member-ids.ts";
import { MembershipRequests } from "./members/membership-requests.ts";
import type { Local } from "./open-local.ts";
import { autoCompactionDefault } from "./server/auto-compaction.ts";
import { spaceGaugeOf } from "./server/ballast.ts";
import { CompactionProgressFile } from "./server/compaction-progress.ts";
import { CorruptionMonitor } from "./server/corruption-monitor.ts";
import { memberDataDir } from "./server/data-dir.ts";
import { DiskMonitor } from "./server/disk-monitor.ts";
import { Housekeeping } from "./server/housekeeping.ts";
import { LeaseRequests } from "./server/lease-requests.ts";
import { hashCheckIntervalMs, quotaBytesDefault, sweepIntervalMs } from "./server/limits.ts";
import { Maintenance } from "./server/maintenance.ts";
import { Proposer } from "./server/proposer.ts";
import { Reads } from "./server/reads.ts";
import { ReplicatedServer } from "./server/replicated-server.ts";
import { SpaceGuard } from "./server/space-guard.ts";
import { SpaceController } from "./server/space-controller.ts";
import { registerStoreMetrics } from "./server/store-metrics.ts";
import type { RunningStore, MemberOptions } from "./start-store.ts";

/** Wires up the components that serve clients and run the member's background work. */
export function runServer(
  platform: Platform,
  options: MemberOptions,
  identity: Identity,
  local: Local,
  node: RaftNode,
): RunningStore {
  const { logger, name } = options;
  const { memberId, clusterId } = identity;
  const { state, flusher, pending, applied, leader, watches, compactions } = local;
  const quotaBytes = options.quotaBytes ?? quotaBytesDefault;
  const shared = { ...local, memberId, name, consensus: node, quotaBytes, logger };
  const reads = new Reads({ ...shared, mvcc: state.mvcc });
  const proposer = new Proposer(platform, shared);
  const maintenance = new Maintenance({ ...shared, spaceGauge: spaceGaugeOf(platform, options) });
  const guard = new SpaceGuard({ quotaBytes, clock: local.clock });
  const space = new SpaceController({ ...shared, guard, maintenance, diskMonitor: new DiskMonitor(shared) });
  const compactionProgress = new CompactionProgressFile(
    platform,
    memberDataDir(options.dataDir).compactionProgress,
    logger,
  );
  const housekeeping = new Housekeeping(platform, {
    ...shared,
    proposer,
    space,
    clientUrls: options.clientUrls ?? [],
    sweepIntervalMs: options.sweepIntervalMs ?? sweepIntervalMs,
    leaseExtensionMs: electionTimeoutMs(platform, options.timing),
    autoCompaction: options.autoCompaction ?? autoCompactionDefault,
    compactionProgress,
  });
  const corruption = new CorruptionMonitor(platform, {
    ...shared,
    proposer,
    reads,
    intervalMs: options.hashCheckIntervalMs ?? hashCheckIntervalMs,
  });
  if (options.registry !== undefined)
    registerStoreMetrics(options.registry, { guard, disk: local.disk, corruption, pending, proposer });
  compactions.start(); // resume a compaction that a crash interrupted

  const close = async (): Promise<void> => {
    await node.stop({ handOver: true });
    await local.indexSaver.stop();
    await local.machine.close();
    housekeeping.close();
    await compactionProgress.close();
    local.removal.close();
    corruption.close();
    for (const waiting of [pending, applied, leader]) waiting.failAll({ code: "stopped" });
    await extension?.close();
    watches.close();
    await local.clientAuth.passwords.close();
    await compactions.stop();
    try {
      await flusher.flush();
    } catch (error) {
      logger.error({ error }, "final database flush failed; the entries are replayed from the WAL at the next start");
    }
    await local.database.close();
  };
  const members = new MembershipRequests(platform, {
    ...shared,
    reads,
    membership: state.membership,
    clusterToken: options.clusterToken,
    nextRequestId: () => proposer.nextRequestId(),
    handOverLeadership: () => maintenance.handOverLeadership(),
  });
  const leases = new LeaseRequests(platform, { ...shared, lessor: state.lessor, proposer, rng: platform.random });
  const server = new ReplicatedServer(platform, {
    ...shared,
    clusterId,
    proposer,
    reads,
    leases,
    members,
    maintenance,
    space,
    // A joining member's log starts empty, so the first thing that it applies is a snapshot.
    hasState: () => options.join !== true || local.machine.position.index > 0,
    close,
  });
  const scratchDir = memberDataDir(options.dataDir).backupScratch;
  const appliedTerm = (): number => local.machine.position.term;
  const extension = options.startExtension?.(
    memberAccessOf(platform, { ...shared, clusterId, scratchDir, maintenance, server, appliedTerm }),
  );
  local.peerCalls.serve("status", () => server.status());
  const { index, term, revision } = local.machine.position;
  const ids = { member: memberIdText(memberId), cluster: memberIdText(clusterId) };
  logger.info({ ...ids, index, term, revision }, "store started");
  return { server, clusterId, memberId, peerAddress: node.peerAddress, close: () => server.close() };
}

/** Raft's defaults: 10 ticks of 50 ms. */
function electionTimeoutMs({ tickScale }: Platform, timing: Partial<RaftTiming> | undefined): number {
  return (timing?.electionTicks ?? 10) * (timing?.tickMs ?? 50 * tickScale);
}
