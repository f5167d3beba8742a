import { crc32c, utf8 } from "@triarch/base";
import { AlarmType, type ResponseHeader, type StatusResponse } from "@triarch/etcd-proto";
import { buckets } from "@triarch/store-level";
import type { Logger } from "@triarch/telemetry";
import type { StoreStatus } from "../store-client.ts";
import { memberIdText } from "../members/member-ids.ts";
import type { ReplicatedState } from "./applier.ts";
import type { CompactionRunner } from "./compaction-runner.ts";
import type { Consensus } from "./consensus.ts";
import type { MemberDatabase } from "./database.ts";
import type { DiskHealth } from "./disk-health.ts";
import type { SpaceGauge } from "./disk-space.ts";
import { EtcdServerError } from "./errors.ts";
import type { Flusher } from "./flusher.ts";
import { etcdVersion, storageVersion } from "./limits.ts";
import { fromRaftError } from "./reads.ts";
import { snapshotFile } from "../snapshot/snapshot-file.ts";
import { costOfLease, type SpaceReading } from "./space-guard.ts";
import type { SnapshotFile } from "./etcd-server.ts";

/** The size of the files takes a system call for each, and no decision depends on it. */
const spaceReadingsPerFileSize = 20;

/** Maintenance operations on one member: status, hashes, snapshots, defragmentation and leadership transfer. */
export class Maintenance {
  readonly #name: string;
  readonly #state: ReplicatedState;
  readonly #consensus: Consensus;
  readonly #database: MemberDatabase;
  readonly #flusher: Flusher;
  readonly #compactions: CompactionRunner;
  readonly #quotaBytes: number;
  readonly #disk: DiskHealth;
  readonly #spaceGauge: SpaceGauge;
  readonly #logger: Logger;
  #databaseBytes = 0;
  #spaceReadings = 0;
  #rewriting: Promise<void> | undefined;

  constructor(options: {
    readonly name: string;
    readonly state: ReplicatedState;
    readonly consensus: Consensus;
    readonly database: MemberDatabase;
    readonly flusher: Flusher;
    readonly compactions: CompactionRunner;
    readonly quotaBytes: number;
    readonly disk: DiskHealth;
    readonly spaceGauge: SpaceGauge;
    readonly logger: Logger;
  }) {
    this.#name = options.name;
    this.#state = options.state;
    this.#consensus = options.consensus;
    this.#database = options.database;
    this.#flusher = options.flusher;
    this.#compactions = options.compactions;
    this.#quotaBytes = options.quotaBytes;
    this.#disk = options.disk;
    this.#spaceGauge = options.spaceGauge;
    this.#logger = options.logger;
  }

  async status(header: ResponseHeader): Promise<StatusResponse> {
    const raft = this.#consensus.status();
    const fileBytes = await this.measure();
    const dbSizeInUse = this.liveBytes();
    // The files are compressed, but etcd's tools expect the size in use to be a part of the total.
    const dbSize = Math.max(fileBytes, dbSizeInUse);
    const alarms = this.#state.alarms.list();
    const errors = alarms.map(({ memberId, alarm }) => `memberID:${memberId} alarm:${alarmNames[alarm] ?? alarm}`);
    if (raft.leader === 0n) errors.push("etcdserver: no leader");
    errors.push(...this.#disk.problems);
    return {
      header,
      version: etcdVersion,
      dbSize,
      leader: raft.leader,
      raftIndex: raft.commitIndex,
      raftTerm: raft.term,
      raftAppliedIndex: raft.appliedIndex,
      errors,
      dbSizeInUse,
      isLearner: raft.isLearner,
      storageVersion,
      dbSizeQuota: this.#quotaBytes,
      downgradeInfo: { enabled: false, targetVersion: "" },
    };
  }

  storeStatus(header: ResponseHeader): StoreStatus {
    const raft = this.#consensus.status();
    const role = raft.role === "preCandidate" ? "candidate" : raft.role;
    return {
      clusterId: header.clusterId,
      memberId: header.memberId,
      name: this.#name,
      leaderId: raft.leader,
      role: raft.isLearner ? "learner" : role,
      term: raft.term,
      revision: header.revision,
      commitIndex: raft.commitIndex,
      appliedIndex: raft.appliedIndex,
      dbSizeBytes: this.#databaseBytes,
      members: this.#state.membership.list(),
      peerVersions: raft.peers.flatMap(({ id, applicationVersion: version }) =>
        version === undefined ? [] : [{ id, version }],
      ),
      peerRoundTrips: raft.peers.flatMap(({ id, roundTripMs }) =>
        roundTripMs === undefined ? [] : [{ id, roundTripMs }],
      ),
    };
  }

  /** Measures the size of the database's files and caches it for `storeStatus`. */
  async measure(): Promise<number> {
    this.#databaseBytes = await this.#database.level.sizeBytes();
    return this.#databaseBytes;
  }

  /** What the quota counts. The log determines it, so members agree once their compactions have finished. */
  liveBytes(): number {
    return this.#state.mvcc.sizeBytes + this.#state.lessor.size * costOfLease;
  }

  async measureSpace(): Promise<SpaceReading> {
    if (this.#spaceReadings++ % spaceReadingsPerFileSize === 0) await this.measure();
    const disk = await this.#spaceGauge({ isStarting: false });
    return { databaseBytes: this.liveBytes(), ...disk };
  }

  /** CRC32-C over a snapshot of every row of every bucket. It includes the applied position, so members may differ. */
  async hash(): Promise<number> {
    await this.#flusher.flush();
    const snapshot = this.#database.level.snapshot();
    const pause = this.#database.background.begin();
    let hash = 0;
    try {
      for (const bucket of [...buckets].sort()) {
        hash = crc32c(utf8(bucket), hash);
        for await (const rows of snapshot.rows(bucket)) {
          for (const { key, value } of rows) hash = crc32c(value, crc32c(key, hash));
          await pause();
        }
      }
    } finally {
      await snapshot.close();
    }
    return hash;
  }

  /** @param revision an applied revision; the file contains at least this revision */
  async snapshot(revision: number): Promise<SnapshotFile> {
    await this.#database.checked();
    await this.#flusher.flush();
    const { confState } = this.#consensus.status();
    return snapshotFile(this.#database.level.snapshot(), {
      revision,
      confState,
      pause: this.#database.background.begin(() => this.#consensus.status().appliedIndex),
    });
  }

  /** Starts compacting the LevelDB files in the background. @returns false if that is already running */
  compactFiles(): boolean {
    if (this.#rewriting !== undefined) return false;
    this.#rewriting = this.#database.level
      .compactFiles()
      .catch((error: unknown) => {
        this.#logger.warn({ error }, "compacting the database's files failed");
      })
      .finally(() => (this.#rewriting = undefined));
    return true;
  }

  /** Resolves when the rows of the last compaction are gone from the disk. */
  async compactedPhysically(): Promise<void> {
    await this.#compactions.idle();
    await this.#flusher.flush();
  }

  /** @throws EtcdServerError "notLeader" | "badTransferee" | "timeout" */
  async moveLeader(targetId: bigint): Promise<void> {
    if (!this.#consensus.isLeader) throw new EtcdServerError({ code: "notLeader" });
    if (this.#state.membership.get(targetId)?.isLearner !== false) throw new EtcdServerError({ code: "badTransferee" });
    if (targetId === this.#consensus.leader) return;
    try {
      await this.#consensus.transferLeadership(targetId);
    } catch (error) {
      throw fromRaftError(error);
    }
  }

  /** Tries the voters in order, most up-to-date first, until one becomes leader. */
  async handOverLeadership(): Promise<void> {
    const { id, progress, confState } = this.#consensus.status();
    const voters = progress.filter((peer) => peer.id !== id && confState.voters.includes(peer.id) && peer.recentActive);
    for (const { id: target } of [...voters].sort((left, right) => right.match - left.match)) {
      if (!this.#consensus.isLeader) return;
      try {
        await this.#consensus.transferLeadership(target);
        return;
      } catch (error) {
        this.#logger.warn({ target: memberIdText(target), error: String(error) }, "leadership transfer failed");
      }
    }
  }
}

const alarmNames: Readonly<Record<number, string>> = {
  [AlarmType.noSpace]: "NOSPACE",
  [AlarmType.corrupt]: "CORRUPT",
};
