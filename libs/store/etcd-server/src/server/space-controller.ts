import { AlarmAction, AlarmType, type InternalRaftRequestInit } from "@triarch/etcd-proto";
import type { Logger } from "@triarch/telemetry";
import type { SpaceReserve } from "../store-client.ts";
import type { ReplicatedState } from "./applier.ts";
import { hasWorkingSpace } from "./disk-health.ts";
import type { DiskMonitor } from "./disk-monitor.ts";
import { EtcdServerError } from "./errors.ts";
import type { Flusher } from "./flusher.ts";
import type { Maintenance } from "./maintenance.ts";
import { fullDiskReserveBytes, type SpaceGuard } from "./space-guard.ts";

type Files = Pick<Maintenance, "liveBytes" | "measureSpace" | "compactFiles">;
type Disk = Pick<DiskMonitor, "check" | "rejectsWrites">;
type Written = Pick<Flusher, "durableDeletes">;

/**
 * Carries out what `SpaceGuard` decides for this member: warns early, raises and clears NOSPACE, and rejects writes
 * before they are proposed. On a full disk it rewrites the files when deletions since the last rewrite could free space.
 *
 * An alarm that an operator disarms returns as long as the data do not fit.
 */
export class SpaceController {
  readonly #memberId: bigint;
  readonly #state: Pick<ReplicatedState, "alarms">;
  readonly #guard: SpaceGuard;
  readonly #maintenance: Files;
  readonly #flusher: Written;
  readonly #diskMonitor: Disk;
  readonly #logger: Logger;
  #measuring = false;
  /** The live size at the first write that met a full disk. */
  #diskFullAtBytes: number | undefined;
  /**
   * The flusher's delete count when the files were last rewritten. Rewriting again is useless until it changes. The log
   * index cannot serve here, because a compaction deletes rows long after its entry.
   */
  #deletesRewritten = -1;

  constructor(options: {
    readonly memberId: bigint;
    readonly state: Pick<ReplicatedState, "alarms">;
    readonly guard: SpaceGuard;
    readonly maintenance: Files;
    readonly flusher: Written;
    readonly diskMonitor: Disk;
    readonly logger: Logger;
  }) {
    this.#memberId = options.memberId;
    this.#state = options.state;
    this.#guard = options.guard;
    this.#maintenance = options.maintenance;
    this.#flusher = options.flusher;
    this.#diskMonitor = options.diskMonitor;
    this.#logger = options.logger;
  }

  /** Call before proposing a write. @throws EtcdServerError "noSpace" */
  admit(costBytes: number, reserve?: SpaceReserve, marginBytes = 0): void {
    if (costBytes === 0) return;
    const sizeAfterBytes = this.#maintenance.liveBytes() + costBytes;
    const fits =
      reserve === undefined
        ? this.#state.alarms.quotaAlarm === undefined && this.#guard.admits(sizeAfterBytes)
        : this.#guard.admitsToReserve(sizeAfterBytes + marginBytes, reserve);
    if (!fits || !this.#fitsDisk(sizeAfterBytes + marginBytes, reserve)) throw new EtcdServerError({ code: "noSpace" });
  }

  /** Deleting what fills the disk takes puts, so a full disk admits the writes that have a reserve. */
  #fitsDisk(sizeAfterBytes: number, reserve: SpaceReserve | undefined): boolean {
    if (!this.#diskMonitor.rejectsWrites) return true;
    this.#diskFullAtBytes ??= this.#maintenance.liveBytes();
    return reserve !== undefined && sizeAfterBytes < this.#diskFullAtBytes + fullDiskReserveBytes(reserve);
  }

  /**
   * Call periodically.
   * @param propose proposes a request, unless one of the same kind is in flight
   */
  poll(propose: (what: string, request: InternalRaftRequestInit) => void): void {
    if (this.#measuring) return;
    this.#measuring = true;
    this.#measure(propose)
      .catch((error: unknown) => this.#logger.warn({ error }, "measuring the database failed"))
      .finally(() => (this.#measuring = false));
  }

  async #measure(propose: (what: string, request: InternalRaftRequestInit) => void): Promise<void> {
    const reading = await this.#maintenance.measureSpace();
    const { alarms } = this.#state;
    const alarm = { memberId: this.#memberId, alarm: AlarmType.noSpace };
    const isLogged = alarms.isLogged(alarm);
    const verdict = this.#guard.measured(reading, isLogged || alarms.quotaAlarm !== undefined);
    // An alarm in the log, as raised by earlier releases, also blocks the reserve, so the quota alarm replaces it.
    if (isLogged && (verdict.kind === "clear" || this.#guard.isFull(reading.databaseBytes))) {
      propose("alarm", { alarm: { ...alarm, action: AlarmAction.deactivate } });
    }
    const fields = { ...reading, quotaBytes: this.#guard.quotaBytes };
    switch (verdict.kind) {
      case "warn":
        this.#logger.warn(fields, "the database nears its quota: compact history, delete keys or raise the quota");
        break;
      case "raise":
        this.#logger.error(
          fields,
          "database space exceeded; raising NOSPACE alarm: only reads, deletes and compaction are served",
        );
        alarms.quotaAlarm = alarm;
        break;
      case "clear":
        this.#logger.info(fields, "database is below its quota; disarming NOSPACE alarm");
        alarms.quotaAlarm = undefined;
        break;
      case "fine":
        break;
    }
    await this.#diskMonitor.check(reading);
    if (!this.#diskMonitor.rejectsWrites) this.#diskFullAtBytes = undefined;
    // After a compaction has failed, LevelDB rejects every write, which ends the member.
    else if (hasWorkingSpace(reading)) this.#rewriteFiles();
  }

  #rewriteFiles(): void {
    const { durableDeletes } = this.#flusher;
    if (durableDeletes === this.#deletesRewritten || !this.#maintenance.compactFiles()) return;
    this.#deletesRewritten = durableDeletes;
  }
}
