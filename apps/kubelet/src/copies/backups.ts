// Captures this node's volumes and saves them, on their schedules and on request.
import { join } from "node:path";
import { backupIntervalMsOf, parseTime, repositoryOf, savedRecordOf, type BackupResult } from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import {
  capture,
  hasVolumeFailure,
  pointFolder,
  Repository,
  runProgram,
  script,
  shortageOf,
  VolumeError,
  type Home,
} from "@triarch/volumes";
import {
  afterCapture,
  afterFailedCapture,
  afterRestore,
  afterSave,
  captureDueAtMs,
  initialBackupState,
  saveDueAtMs,
  type BackupState,
  type SaveOutcome,
  type Schedule,
} from "./backup-plan.ts";
import type { CopiesContext, OnStep } from "./copies-context.ts";
import type { KeptVolume } from "./kept-volume.ts";
import { Slots } from "./slots.ts";
import { claimsSharingPods, whileStill } from "./stillness.ts";

const captureTimeoutMs = 1_200_000;
/** A smaller machine runs one restic at a time. */
const twoSavesMemoryBytes = 2 * 2 ** 30;
const plainReason = "it is a plain directory";

export class Backups {
  readonly #context: CopiesContext;
  readonly #states = new WeakMap<KeptVolume, BackupState>();
  readonly #saves: Slots;

  constructor(context: CopiesContext) {
    this.#context = context;
    this.#saves = new Slots(context.platform.os.totalmem() > twoSavesMemoryBytes ? 2 : 1);
  }

  /** Starts what is due. @returns when the next thing is */
  advance(kept: KeptVolume): number {
    const { platform, changed } = this.#context;
    const start = (job: string, dueAtMs: number, run: () => Promise<unknown>): number => {
      if (kept.jobs.has(job) || kept.signal.aborted) return Infinity;
      if (dueAtMs > platform.clock.nowMs()) return dueAtMs;
      kept.jobs.add(job);
      // Each has noted its failure on the volume.
      void Promise.allSettled([run()]).then(() => (kept.jobs.delete(job), changed()));
      return Infinity;
    };
    const [state, schedule] = [this.#stateOf(kept), this.#scheduleOf(kept)];
    return Math.min(
      start("capture", captureDueAtMs(state, schedule), () => this.#capture(kept, false)),
      start("save", saveDueAtMs(state, schedule), () => this.#save(kept, () => undefined)),
    );
  }

  /** Also for a volume that has opted out. @throws VolumeError if the save fails */
  async backUpNow(kept: KeptVolume, onStep: OnStep): Promise<BackupResult> {
    try {
      onStep("capturing");
      const [captured] = await Promise.all([this.#capture(kept, true), this.#prepareRepository(kept)]);
      onStep("saving");
      return { ...captured, saved: await this.#save(kept, onStep) };
    } finally {
      this.#context.changed();
    }
  }

  restored(kept: KeptVolume): void {
    this.#update(kept, afterRestore);
  }

  /** The servers take seconds to create one, which can pass during the capture. The save reports any failure. */
  async #prepareRepository({ volume, signal }: KeptVolume): Promise<void> {
    const { platform, client } = this.#context;
    const name = repositoryOf(volume);
    if (name === undefined || savedRecordOf(volume) !== undefined) return;
    await new Repository(platform, client, name, signal).access("save").catch(() => undefined);
  }

  #capture(kept: KeptVolume, isRequested: boolean): Promise<Omit<BackupResult, "saved">> {
    const { platform, logger } = this.#context;
    const { signal } = kept;
    return this.#context.captures.run(kept.namespace, signal, async () => {
      // A volume of the same pod may have taken this one along meanwhile.
      if (!isRequested && captureDueAtMs(this.#stateOf(kept), this.#scheduleOf(kept)) > platform.clock.nowMs())
        return {};
      if (kept.home?.kind !== "pooled") {
        this.#update(kept, (state, nowMs) => afterCapture(state, "files", nowMs));
        return { noPointReason: plainReason };
      }
      try {
        return { point: await this.#captureGroup(kept) };
      } catch (error) {
        signal.throwIfAborted();
        const noPointReason = messageOf(error);
        logger.warn({ volume: kept.name, error: noPointReason }, "failed to capture a volume");
        this.#update(kept, isRequested ? (state, nowMs) => afterCapture(state, "files", nowMs) : afterFailedCapture);
        if (this.#stateOf(kept).captureFailures === 0) kept.note("captureFailed", noPointReason);
        return { noPointReason };
      }
    });
  }

  async #captureGroup(first: KeptVolume): Promise<{ readonly atMs: number; readonly pauseMs: number }> {
    const { platform, pools, logger } = this.#context;
    const claims = claimsSharingPods(this.#context, first.claim);
    const group = [...this.#context.kept.values()].flatMap((kept) => {
      const isWanted = kept === first || (claims.has(kept.claim) && backupIntervalMsOf(kept.volume) !== Infinity);
      return isWanted && kept.home?.kind === "pooled" ? [{ kept, home: kept.home, previousAtMs: kept.points[0] }] : [];
    });
    const spaces = group.flatMap(({ home }) => pools.get(home.root)?.space ?? []);
    if (spaces.some((space) => shortageOf(space) === "critical"))
      throw new VolumeError("noPoint", "its disk has no room for a point; enlarge it, or delete files");
    using pins = new DisposableStack();
    for (const { kept, previousAtMs = 0 } of group) pins.use(kept.pin(previousAtMs));
    const signal = AbortSignal.any([
      platform.timers.timeout(captureTimeoutMs),
      ...group.map(({ kept }) => kept.signal),
    ]);
    const names = group.map(({ kept }) => kept.claim);
    const work = capture(platform, {
      volumes: group,
      signal,
      whileStill: (run) => whileStill(this.#context, names, run, signal),
    });
    await Promise.all(group.map(({ kept }) => kept.read(() => work)));
    const result = await work;
    for (const { kept } of group) {
      if (result.kind === "captured") kept.points = [result.atMs, ...kept.points];
      kept.pointCurrentAtMs = result.atMs;
      kept.note("captureFailed", undefined);
      this.#update(kept, (state, nowMs) => afterCapture(state, "point", nowMs));
    }
    if (result.kind === "unchanged") return { atMs: first.points[0] ?? result.atMs, pauseMs: 0 };
    const pauseMs = Math.round(result.pauseMs);
    logger.info({ claims: names, pauseMs }, "captured a point");
    return { atMs: result.atMs, pauseMs };
  }

  #save(kept: KeptVolume, onStep: OnStep): Promise<BackupResult["saved"]> {
    const { signal } = kept;
    return this.#saves.run(kept.namespace, signal, async () => {
      const begun = this.#stateOf(kept);
      const end = (outcome: SaveOutcome, problem?: string): void => {
        this.#update(kept, (state, nowMs) => afterSave(state, begun, outcome, nowMs));
        kept.note("saveFailed", problem);
      };
      const attempt = { hasAccess: false };
      try {
        const saved = await kept.read(() => this.#upload(kept, begun, attempt, onStep));
        end(typeof saved === "string" ? "off" : "saved");
        return saved;
      } catch (error) {
        signal.throwIfAborted();
        this.#context.logger.warn({ volume: kept.name, error: messageOf(error) }, "failed to save a volume");
        end(!attempt.hasAccess && hasVolumeFailure(error, "unavailable") ? "unreachable" : "failed", messageOf(error));
        throw error;
      }
    });
  }

  async #upload(
    kept: KeptVolume,
    { unsaved }: BackupState,
    attempt: { hasAccess: boolean },
    onStep: OnStep,
  ): Promise<BackupResult["saved"]> {
    const { platform, client } = this.#context;
    const [name, { home, signal, pointCurrentAtMs = 0 }] = [repositoryOf(kept.volume), kept];
    if (name === undefined || home === undefined)
      throw new VolumeError("notFound", "the volume has no claim or no directory");
    const pointAtMs = unsaved === "files" ? undefined : kept.points[0];
    using _pin = kept.pin(pointAtMs ?? 0);
    const repository = new Repository(platform, client, name, signal);
    const access = await repository.access("save");
    attempt.hasAccess = true;
    if (access.kind !== "open") return access.kind === "off" ? access.reason : "noDestination";
    const atMs = pointAtMs ?? Math.floor(platform.clock.nowMs());
    const [newest] = access.copies;
    const copy =
      newest?.isPoint === true && newest.atMs === pointAtMs
        ? newest
        : await repository.save(access.password, {
            folder: pointAtMs === undefined ? home.data : join(pointFolder(home, pointAtMs), "data"),
            atMs,
            isPoint: pointAtMs !== undefined,
            scratch: await this.#scratchOf(home, signal),
            onProgress: (doneBytes, totalBytes) => onStep("saving", doneBytes, totalBytes),
          });
    await repository.commit({ ...copy, currentAtMs: Math.max(atMs, pointAtMs === undefined ? 0 : pointCurrentAtMs) });
    return copy;
  }

  /** A restic that was killed leaves its temporary packs. */
  async #scratchOf({ work }: Home, signal: AbortSignal): Promise<string> {
    const folder = join(work, "restic");
    const command = script('umask 077; mkdir -p -- "$1"; rm -f -- "$1"/restic-temp-*', folder);
    await runProgram(this.#context.platform, command, { signal, purpose: "create restic's folder" });
    return folder;
  }

  #stateOf(kept: KeptVolume): BackupState {
    // An earlier kubelet may have ended between a point and its upload.
    return (
      this.#states.get(kept) ?? { ...initialBackupState, unsaved: this.#hasUnsavedPoint(kept) ? "point" : undefined }
    );
  }

  #hasUnsavedPoint({ points: [atMs], volume }: KeptVolume): boolean {
    return atMs !== undefined && atMs > (savedRecordOf(volume)?.atMs ?? 0);
  }

  #update(kept: KeptVolume, change: (state: BackupState, nowMs: number) => BackupState): void {
    this.#states.set(kept, change(this.#stateOf(kept), this.#context.platform.clock.nowMs()));
  }

  #scheduleOf({ volume, points, home }: KeptVolume): Schedule {
    return {
      nowMs: this.#context.platform.clock.nowMs(),
      intervalMs: backupIntervalMsOf(volume),
      createdAtMs: parseTime(volume.metadata?.creationTimestamp ?? "") ?? 0,
      knownAtMs: home?.kind === "pooled" ? points[0] : savedRecordOf(volume)?.currentAtMs,
    };
  }
}
