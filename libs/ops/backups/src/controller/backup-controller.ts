// Runs beside each member of the store, and keeps a session open that matches the policy and the member's role.
//
// The leader always has a session. A follower has one if changes are archived and its directory is not the leader's, so
// that every server's disk can restore the cluster, and a new leader has the changes that the bucket lacks.
import { messageOf, type Timer } from "@triarch/base";
import type { Platform, WithPlatform } from "@triarch/platform";
import { clusterOfSeries } from "../catalog/names.ts";
import { nextDueMs } from "../policy/due.ts";
import {
  backupKeys,
  lastSnapshotKey,
  snapshotScheduleKey,
  type DestinationRecord,
  type HistoryRecord,
  type LastSnapshot,
  type LeaderRecord,
} from "../policy/records.ts";
import { continuousTargets, decodeSchedule, type SnapshotSchedule } from "../policy/schedule.ts";
import { BackupDirectory } from "../storage/backup-directory.ts";
import { TransferThread } from "../storage/transfer-thread.ts";
import { leads, type BackupOptions } from "./backup-store.ts";
import { ClusterKeys } from "./cluster-keys.ts";
import { DirectoryGuard } from "./directory-guard.ts";
import { hasAnchor, HistoryKeeper } from "./history-keeper.ts";
import { Lineage, QuorumError } from "./lineage.ts";
import { PolicyReview } from "./policy-review.ts";
import { RecordWriter } from "./record-writer.ts";
import { directoryOf, keysVersion, seriesOf, withRecoveryRecipient, type SeriesContext } from "./series.ts";
import { Session } from "./session.ts";

const tickMs = 1_000;
const reopenMs = 5_000;
/** A new cluster's first snapshot waits this long after the API has begun to create its objects. */
const bootstrapMs = 5_000;
/** A rotation of the keys starts a new series within this time. */
const keysIntervalMs = 2_000;
const bootstrapKey = "/registry/namespaces/kube-system";

interface Wanted {
  /** A session with another key is replaced. */
  readonly key: string;
  readonly schedule: SnapshotSchedule;
  readonly policyRevision: number;
  readonly history: HistoryRecord;
}

/** A session that could not be opened. */
interface Failed {
  readonly key: string;
  readonly retryAtMs: number;
  /** Undefined after the first attempt, which is not reported. */
  readonly error: string | undefined;
}

export class BackupController {
  readonly #platform: Platform;
  readonly records: RecordWriter;
  readonly #options: BackupOptions;
  readonly #review: PolicyReview;
  readonly #histories: HistoryKeeper;
  readonly #clusterKeys: ClusterKeys | undefined;
  readonly #timer: Timer;
  readonly #unsubscribe: () => void;
  #open: { readonly key: string; readonly session: Session; readonly guard: DirectoryGuard } | undefined;
  #failed: Failed | undefined;
  #policy: { readonly revision: number; readonly schedule: SnapshotSchedule | undefined } | undefined;
  #sharing: { readonly key: string; readonly isShared: boolean } | undefined;
  /** The key of a session that a compaction has overtaken, until the next one is open. */
  #gapIn: string | undefined;
  #bootstrappedAtMs: number | undefined;
  #reconciling: Promise<void> | undefined;
  #keys: { readonly schedule: SnapshotSchedule; readonly atMs: number; readonly version: string } | undefined;
  #isClosed = false;

  constructor(options: BackupOptions, { platform }: WithPlatform) {
    this.#platform = platform;
    this.#options = options;
    this.records = new RecordWriter(options);
    this.#review = new PolicyReview(platform, options, this.records);
    this.#histories = new HistoryKeeper(platform, options);
    this.#clusterKeys = options.installation && new ClusterKeys(platform, options.installation);
    this.#timer = options.timers.every(options.limits.tickMs ?? tickMs, () => this.#tick());
    this.#unsubscribe = options.store.onLeaderChange(() => queueMicrotask(() => this.#tick()));
  }

  /** The policy in effect; undefined if backups are off. */
  get schedule(): SnapshotSchedule | undefined {
    const { store, configured, installation, logger } = this.#options;
    const stored = store.read(snapshotScheduleKey);
    if (stored === undefined) return configured && { ...configured, usesDataDirectory: installation !== undefined };
    if (this.#policy?.revision === stored.modRevision) return this.#policy.schedule;
    this.#policy = { revision: stored.modRevision, schedule: undefined };
    try {
      this.#policy = { revision: stored.modRevision, schedule: decodeSchedule(stored.value) };
    } catch (error) {
      logger.error({ error: messageOf(error) }, "the snapshot schedule cannot be read, so no snapshots are taken");
    }
    return this.#policy.schedule;
  }

  get lagMs(): number | undefined {
    return this.#open?.session.lagMs;
  }

  /** Whether this member cannot write to its directory, or to the bucket. */
  get isFailing(): boolean {
    return this.#failed !== undefined || this.#open?.session.isFailing === true;
  }

  /** Writes the changes that it has, and cancels a snapshot in flight. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer.cancel();
    this.#unsubscribe();
    await this.#reconciling;
    await Promise.all([this.#closeSession(), this.#review.close()]);
  }

  #tick(): void {
    if (this.#isClosed || this.#reconciling !== undefined) return;
    this.#reconciling = this.#reconcile()
      .catch((error: unknown) => this.#options.logger.debug({ error: messageOf(error) }, "backups wait for the store"))
      .finally(() => (this.#reconciling = undefined));
  }

  async #reconcile(): Promise<void> {
    const { store, clock } = this.#options;
    const { schedule } = this;
    const policyRevision = store.read(snapshotScheduleKey)?.modRevision ?? 0;
    // Before any wait, so that no later change is written under a key that has been replaced.
    if (this.#open?.key.startsWith(`${policyRevision}/`) === false) await this.#closeSession();
    if (this.#histories.hasEnded) await this.#closeSession();
    // Without a leader, this member's state may be out of date. An open session continues.
    if (store.leader() === undefined) return this.#open?.session.tick();
    this.records.flush();
    this.#review.tick();
    const wanted = schedule && (await this.#wanted(schedule, policyRevision));
    if (this.#open?.session.isOvertaken === true) this.#gapIn = this.#open.key;
    if (this.#open?.key !== wanted?.key || this.#open?.session.isOvertaken === true) await this.#closeSession();
    if (this.#failed?.key !== wanted?.key) this.#failed = undefined;
    if (wanted !== undefined && this.#open === undefined && clock.monotonicMs() >= (this.#failed?.retryAtMs ?? 0))
      await this.#openSession(wanted);
    if (this.#isClosed) return;
    this.#open?.session.tick();
    if (wanted === undefined) this.#withdrawDestination();
    await this.#reportAsLeader();
  }

  /** Without a session, this member no longer knows the state of its directory. */
  #withdrawDestination(): void {
    const key = backupKeys.directory(this.#options.store.member);
    const record = this.records.get<DestinationRecord>(key);
    if (record === undefined) return;
    const { series, member, location } = record;
    this.records.set(key, { series, member, location } satisfies DestinationRecord);
  }

  async #reportAsLeader(): Promise<void> {
    const { store, installation, clock } = this.#options;
    if (installation?.isServer !== true || !leads(store)) return;
    const record: LeaderRecord = {
      member: store.member,
      recoveryKey: (await this.#clusterKeys?.read(clock.nowMs()))?.recoveryKey,
      isDirectoryRemote: this.#open?.guard.isRemote === true,
    };
    this.records.set(backupKeys.leader, record);
  }

  #directory(schedule: SnapshotSchedule, history?: string): { directory: BackupDirectory; guard: DirectoryGuard } {
    const path = directoryOf(schedule, this.#options.installation);
    const guard = new DirectoryGuard(this.#platform, path, this.#options, this.records);
    const writer = { member: this.#options.store.member, history };
    return { directory: new BackupDirectory(this.#platform, path, writer, () => guard.require()), guard };
  }

  async #wanted(schedule: SnapshotSchedule, policyRevision: number): Promise<Wanted | undefined> {
    const { store, installation } = this.#options;
    const isContinuous = continuousTargets(schedule, installation?.isServer === true).directory;
    const { directory } = this.#directory(schedule);
    const history = await this.#history(isContinuous ? directory : undefined);
    if (history === undefined) return undefined;
    const version = await this.#keysVersion(schedule);
    const wanted = { key: `${policyRevision}/${history.id}${version}`, schedule, policyRevision, history };
    if (leads(store)) return wanted;
    if (!isContinuous) return undefined;
    const leader = store.leader() ?? "";
    // A new leader wrote its marker as a follower. Under a new policy, its first snapshot proves that the marker is there.
    const key = `${wanted.key}/${leader}/${store.read(lastSnapshotKey)?.modRevision}`;
    if (this.#sharing?.key !== key || this.isFailing) {
      await directory.mark(store.storeId).catch(() => undefined); // A session reports the error.
      this.#sharing = { key, isShared: await directory.isSharedWith(leader, store.storeId) };
    }
    return this.#sharing.isShared ? undefined : wanted;
  }

  async #keysVersion(schedule: SnapshotSchedule): Promise<string> {
    const { installation, clock } = this.#options;
    if (this.#keys?.schedule !== schedule || clock.monotonicMs() - this.#keys.atMs >= keysIntervalMs)
      this.#keys = {
        schedule,
        atMs: clock.monotonicMs(),
        version: await keysVersion(this.#platform, schedule, installation),
      };
    return this.#keys.version;
  }

  /** The leader starts a history if this store has none with an anchor. Any member replaces one that it has ended. */
  async #history(directory: BackupDirectory | undefined): Promise<HistoryRecord | undefined> {
    const { store } = this.#options;
    const { current, hasEnded } = this.#histories;
    if (current !== undefined && (hasAnchor(current) || !leads(store))) return current;
    if (!hasEnded && (!leads(store) || !this.#isBootstrapped())) return undefined;
    await this.#closeSession();
    await directory?.mark(store.storeId).catch(() => undefined); // The session reports the error.
    await this.#histories.start();
    return this.#histories.current;
  }

  /** The default schedule of a new cluster would otherwise save an empty store. */
  #isBootstrapped(): boolean {
    const { store, installation, clock } = this.#options;
    if (installation === undefined || store.read(snapshotScheduleKey) !== undefined) return true;
    if (store.read(bootstrapKey) !== undefined) this.#bootstrappedAtMs ??= clock.monotonicMs();
    return clock.monotonicMs() - (this.#bootstrappedAtMs ?? Infinity) >= bootstrapMs;
  }

  async #openSession({ key, schedule, policyRevision, history }: Wanted): Promise<void> {
    const { store, installation, clock, logger } = this.#options;
    const { directory, guard } = this.#directory(schedule, history.id);
    const continuous = continuousTargets(schedule, installation?.isServer === true);
    try {
      const series = await seriesOf(this.#platform, schedule, history, installation);
      if (continuous.directory) await directory.mark(store.storeId);
      await directory.adoptCheckpoints((other) => clusterOfSeries(other) === clusterOfSeries(series));
      await directory.reload();
      const context: SeriesContext = {
        ...this.#options,
        schedule: await withRecoveryRecipient(this.#platform, schedule, installation),
        policyRevision,
        series,
        history,
        lineage: hasAnchor(history) ? new Lineage(this.#options, history.id) : undefined,
        isCurrent: () => this.#histories.current?.id === history.id,
        endHistory: (end) => this.#histories.end(history.id, end),
        continuous,
        directory,
        keys: this.#clusterKeys,
        transfers: new TransferThread(this.#platform),
        records: this.records,
      };
      const session = await Session.open(this.#platform, context, {
        hasGap: this.#gapIn === key,
        onPolicyChange: () => this.#tick(),
      });
      this.#open = { key, guard, session };
      [this.#failed, this.#gapIn] = [undefined, undefined];
    } catch (error) {
      // Neither is a failure of the directory. The next tick continues.
      if (this.#histories.hasEnded || error instanceof QuorumError) return;
      // A report replaces the record of the last snapshot, which makes another one due. One failure is not worth that.
      if (this.#failed === undefined) {
        this.#failed = { key, retryAtMs: 0, error: undefined };
        return logger.info({ error: messageOf(error), directory: directory.path }, "backups did not start; retrying");
      }
      const isNew = this.#failed.error !== messageOf(error);
      this.#failed = { key, retryAtMs: clock.monotonicMs() + reopenMs, error: messageOf(error) };
      this.#reportFailure(schedule, directory.path, isNew);
    }
  }

  #reportFailure(schedule: SnapshotSchedule, location: string, isNew: boolean): void {
    const { store, clock, logger } = this.#options;
    const [error, nowMs, last] = [this.#failed?.error, clock.nowMs(), this.records.get<LastSnapshot>(lastSnapshotKey)];
    if (isNew) logger.error({ error, directory: location }, "backups cannot start");
    if (!leads(store)) {
      const record: DestinationRecord = { series: last?.series ?? "", member: store.member, location, error };
      this.records.set(backupKeys.directory(store.member), record);
    } else if (isNew || nowMs >= nextDueMs(schedule, last, nowMs)) {
      const failed: LastSnapshot = {
        atMs: nowMs,
        member: store.member,
        durationMs: 0,
        error,
        goodAtMs: last?.goodAtMs,
      };
      this.records.set(lastSnapshotKey, failed);
    }
  }

  async #closeSession(): Promise<void> {
    const session = this.#open?.session;
    this.#open = undefined;
    await session?.close();
  }
}
