import { AlarmAction, AlarmType, type InternalRaftRequestInit } from "@triarch/etcd-proto";
import type { Logger } from "@triarch/telemetry";
import type { SpaceReserve } from "../store-client.ts";
import type { ReplicatedState } from "./applier.ts";
import type { DiskMonitor } from "./disk-monitor.ts";
import { EtcdServerError } from "./errors.ts";
import type { Flusher } from "./flusher.ts";
import type { Maintenance } from "./maintenance.ts";
import type { SpaceGuard } from "./space-guard.ts";

type Files = Pick<Maintenance, "liveBytes" | "measureSpace" | "compactFiles">;
type Disk = Pick<DiskMonitor, "check" | "rejectsWrites">;
type Written = Pick<Flusher, "durableDeletes">;

/**
 * Carries out what `SpaceGuard` decides for this member: warns early, raises and clears NOSPACE, and rejects writes
 * before they are proposed. On a full disk it rewrites the files when deletions since the last rewrite could free space.
 *
 * An alarm that an operator disarms returns as long as the data do not fit.
 */
export class SpaceKeeper {
  readonly #memberId: bigint;
  readonly #state: Pick<ReplicatedState, "alarms">;
  readonly #guard: SpaceGuard;
  readonly #maintenance: Files;
  readonly #flusher: Written;
  readonly #diskMonitor: Disk;
  readonly #logger: Logger;
  #measuring = false;
  /**
   * Deletes on the disk when the files were last rewritten: without another since, doing it again would bring nothing.
   * The log's index does not tell: a compaction deletes rows long after its entry.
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

  /** Before a write is proposed. @throws EtcdServerError "noSpace" */
  admit(costBytes: number, reserve?: SpaceReserve): void {
    if (costBytes === 0) return;
    const sizeAfterBytes = this.#maintenance.liveBytes() + costBytes;
    const fits =
      reserve === undefined
        ? this.#state.alarms.quotaAlarm === undefined && this.#guard.admits(sizeAfterBytes)
        : this.#guard.admitsToReserve(sizeAfterBytes, reserve);
    if (!fits || this.#diskMonitor.rejectsWrites) throw new EtcdServerError({ code: "noSpace" });
  }

  /** To be called now and then. @param propose hands a request to the log, unless the same is under way */
  look(propose: (what: string, request: InternalRaftRequestInit) => void): void {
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
    // An alarm in the log, as earlier versions raise it, also blocks the reserve. The quota alarm takes its place.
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
    if (this.#diskMonitor.rejectsWrites) this.#rewriteFiles();
  }

  #rewriteFiles(): void {
    const { durableDeletes } = this.#flusher;
    if (durableDeletes === this.#deletesRewritten || !this.#maintenance.compactFiles()) return;
    this.#deletesRewritten = durableDeletes;
  }
}
