import { AlarmAction, AlarmType, type InternalRaftRequestInit } from "@triarch/etcd-proto";
import type { Logger } from "@triarch/telemetry";
import type { ReplicatedState } from "./applier.ts";
import type { DiskMonitor } from "./disk-monitor.ts";
import { EtcdServerError } from "./errors.ts";
import type { Flusher } from "./flusher.ts";
import type { Maintenance } from "./maintenance.ts";
import type { SpaceGuard } from "./space-guard.ts";

type Files = Pick<Maintenance, "measureSpace" | "compactFiles">;
type Disk = Pick<DiskMonitor, "check" | "rejectsWrites">;
type Written = Pick<Flusher, "unflushedBytes" | "durableDeletes">;

/**
 * Carries out what `SpaceGuard` decides for this member: warns early, raises NOSPACE and refuses what takes space,
 * rewrites the files when what was deleted since could make room, and takes its own alarm back.
 *
 * The alarms of other members, and their clearing, are theirs. An alarm that people disarm comes back as long as there
 * is no room.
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
  admit(costBytes: number): void {
    if (costBytes === 0) return;
    if (this.#diskMonitor.rejectsWrites || !this.#guard.admits(costBytes, this.#flusher.unflushedBytes)) {
      throw new EtcdServerError({ code: "noSpace" });
    }
  }

  /** To be called now and then. @param propose hands a request to the log, unless the same is under way */
  look(propose: (what: string, request: InternalRaftRequestInit) => void): void {
    if (this.#measuring) return;
    this.#measuring = true;
    this.#measure(propose)
      .catch((error: unknown) => this.#logger.warn({ error: String(error) }, "measuring the database failed"))
      .finally(() => (this.#measuring = false));
  }

  async #measure(propose: (what: string, request: InternalRaftRequestInit) => void): Promise<void> {
    const reading = await this.#maintenance.measureSpace();
    const raised = this.#state.alarms.list(AlarmType.noSpace).some(({ memberId }) => memberId === this.#memberId);
    const verdict = this.#guard.measured(reading, raised);
    const alarm = { memberId: this.#memberId, alarm: AlarmType.noSpace };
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
        propose("alarm", { alarm: { ...alarm, action: AlarmAction.activate } });
        break;
      case "clear":
        this.#logger.info(fields, "database is below its quota; disarming NOSPACE alarm");
        propose("alarm", { alarm: { ...alarm, action: AlarmAction.deactivate } });
        break;
      case "fine":
        break;
    }
    await this.#diskMonitor.check(reading);
    if (raised || this.#diskMonitor.rejectsWrites) this.#rewriteFiles();
  }

  #rewriteFiles(): void {
    const { durableDeletes } = this.#flusher;
    if (durableDeletes === this.#deletesRewritten || !this.#maintenance.compactFiles()) return;
    this.#deletesRewritten = durableDeletes;
  }
}
