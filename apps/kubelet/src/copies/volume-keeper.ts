// Follows this node's local-path volumes, and starts the work on their copies. A round waits for no disk.
import { dirname, join } from "node:path";
import { isFileName, messageOf } from "@triarch/base";
import {
  holdingOf,
  localPathNode,
  reclaimingNode,
  type CopyReport,
  type NodeVolumeReport,
  type PersistentVolume,
} from "@triarch/apimachinery";
import { discard, removeLeftovers, shortageOf, timesIn, VolumeError, type Home, type Shortage } from "@triarch/volumes";
import { SerialTask } from "../model/serial-task.ts";
import { Handovers } from "./standby/handovers.ts";
import { Leftovers } from "./standby/leftovers.ts";
import { Offers } from "./standby/offers.ts";
import { Shelves } from "./standby/shelves.ts";
import { Standbys } from "./standby/standbys.ts";
import { PoolError } from "../volumes/volume-pools.ts";
import { Backups } from "./backups.ts";
import type { CopiesContext, CopiesOptions } from "./copies-context.ts";
import { KeptVolume } from "./kept-volume.ts";
import { Restores } from "./restores.ts";
import { Slots } from "./slots.ts";
import { Upkeep } from "./upkeep.ts";

const restMsMax = 60_000;
const stepTimeoutMs = 60_000;

/** `copies` is undefined until the node's disks have been read. */
export type OnReport = (volumes: NodeVolumeReport, copies: readonly CopyReport[] | undefined) => void;

export class VolumeKeeper {
  readonly context: CopiesContext;
  readonly backups: Backups;
  readonly restores: Restores;
  readonly shelves: Shelves;
  readonly leftovers: Leftovers;
  readonly offers: Offers;
  readonly #handovers: Handovers;
  readonly #standbys: Standbys;
  readonly #kept = new Map<string, KeptVolume>();
  readonly #upkeep: Upkeep;
  readonly #rounds: SerialTask;
  readonly #onReport: OnReport;
  /** The version of each volume, and the time, at which its directory was last looked for. */
  readonly #inspected = new WeakMap<KeptVolume, { readonly volume: PersistentVolume; readonly atMs: number }>();
  readonly #tidied = new WeakMap<KeptVolume, Promise<void>>();

  constructor(options: CopiesOptions, onReport: OnReport) {
    this.#onReport = onReport;
    this.#rounds = new SerialTask(options.platform.timers, () => Promise.resolve(this.#round()));
    this.context = {
      ...options,
      kept: this.#kept,
      captures: new Slots(2),
      changed: () => this.changed(),
      asideOf: (volume, atMs) => this.leftovers.aside(volume, atMs).home.data,
      locate: (kept) => this.#locate(kept),
    };
    this.backups = new Backups(this.context);
    this.restores = new Restores(this.context, (kept) => this.backups.restored(kept));
    this.#upkeep = new Upkeep(this.context);
    this.shelves = new Shelves(this.context);
    this.leftovers = new Leftovers(this.context, this.shelves);
    this.#standbys = new Standbys(this.context, this.shelves);
    this.#handovers = new Handovers(this.context, this.shelves);
    this.offers = new Offers(this.context, this.shelves, this.#handovers);
    const shortages = new Map<string, Shortage | undefined>();
    options.pools.follow((root, { space }) => {
      const shortage = space && shortageOf(space);
      if (shortage !== shortages.get(root) || shortage === "critical") this.changed();
      shortages.set(root, shortage);
    });
  }

  changed(): void {
    this.#rounds.request();
  }

  close(): void {
    void this.#rounds.close();
    this.#standbys.close();
    for (const kept of this.#kept.values()) this.#stop(kept, "the kubelet is stopping");
  }

  #round(): number {
    const { clock } = this.context.platform;
    this.#follow();
    let dueAtMs = Infinity;
    for (const kept of this.#kept.values()) {
      this.#handovers.advance(kept);
      if (holdingOf(kept.volume)?.handover?.phase === "arriving") continue;
      this.#inspectIfDue(kept);
      const isBound = kept.volume.status?.phase === "Bound";
      if (isBound && kept.home !== undefined) dueAtMs = Math.min(dueAtMs, this.backups.advance(kept));
    }
    const volumes = [...this.#kept.values()];
    this.leftovers.advance();
    const { isKnown } = this.shelves;
    const standbyRestMs = isKnown ? this.#standbys.advance() : Infinity;
    const isRestoring = volumes.some((kept) => this.restores.isActive(kept) || kept.jobs.has("verify"));
    this.#upkeep.advance(isRestoring || this.#standbys.isInUse);
    this.#onReport(
      Object.fromEntries(volumes.map((kept) => [kept.name, kept.report()])),
      isKnown ? [...this.#standbys.reports(), ...this.leftovers.reports()] : undefined,
    );
    return Math.max(1, Math.min(restMsMax, standbyRestMs, dueAtMs - clock.nowMs()));
  }

  #follow(): void {
    const { persistentVolumes, nodeName } = this.context;
    const own = persistentVolumes.lister
      .list()
      .filter((volume) => localPathNode(volume) === nodeName && reclaimingNode(volume) === undefined)
      .filter(({ metadata }) => isFileName(metadata?.name ?? ""));
    const current = new Map(own.map((volume) => [volume.metadata?.name ?? "", volume]));
    for (const [name, kept] of this.#kept) {
      const volume = current.get(name);
      if (volume !== undefined && volume.metadata?.uid === kept.volume.metadata?.uid) kept.volume = volume;
      else this.#forget(kept);
    }
    for (const [name, volume] of current) if (!this.#kept.has(name)) this.#kept.set(name, new KeptVolume(volume));
  }

  #inspectIfDue(kept: KeptVolume): void {
    const { platform, localVolumes, logger } = this.context;
    const [last, nowMs] = [this.#inspected.get(kept), platform.clock.monotonicMs()];
    if (kept.jobs.has("inspect")) return;
    if (last?.volume === kept.volume && nowMs - last.atMs < restMsMax) return this.restores.advance(kept, false);
    this.#inspected.set(kept, { volume: kept.volume, atMs: nowMs });
    kept.jobs.add("inspect");
    const inspect = async (): Promise<void> => {
      const isSwitching = await localVolumes.isSwitching(localVolumes.pathOf(kept.volume));
      if (this.#kept.get(kept.name) === kept) this.restores.advance(kept, isSwitching);
      if (!this.restores.isActive(kept)) await this.#locate(kept);
    };
    void inspect()
      .catch((error: unknown) => logger.warn({ volume: kept.name, error: messageOf(error) }, "cannot examine a volume"))
      .finally(() => (kept.jobs.delete("inspect"), this.changed()));
  }

  async #locate(kept: KeptVolume): Promise<void> {
    const { platform, localVolumes, pools } = this.context;
    const path = localVolumes.pathOf(kept.volume);
    try {
      const home = (await localVolumes.inspect(kept.volume)) === "found" ? await pools.homeOf(path) : undefined;
      if (home?.kind === "pooled" && pools.get(dirname(path)) === undefined) await pools.open(dirname(path));
      if (home !== undefined) await pools.limit(path, kept.volume);
      if (home !== undefined) await this.#tidyOnce(kept, home);
      if (home?.work !== kept.home?.work) {
        const signal = platform.timers.timeout(stepTimeoutMs);
        const points = home?.kind === "pooled" ? await timesIn(platform, join(home.work, "points"), signal) : [];
        Object.assign(kept, { home, points, pointCurrentAtMs: undefined, usedBytes: undefined });
        kept.lastAtMs.clear();
      }
      kept.note("poolUnavailable", home?.kind === "pooled" ? pools.failures.get(home.root) : undefined);
    } catch (error) {
      if (error instanceof PoolError) kept.note("poolUnavailable", error.message);
      throw error;
    }
  }

  /** All work on a volume's directory waits for `#locate`, so whatever is found here is of an earlier kubelet. */
  #tidyOnce(kept: KeptVolume, home: Home): Promise<void> {
    const { platform, logger } = this.context;
    const tidied =
      this.#tidied.get(kept) ??
      removeLeftovers(platform, home, platform.timers.timeout(60 * stepTimeoutMs)).catch((error: unknown) =>
        logger.warn({ volume: kept.name, error: messageOf(error) }, "failed to remove a volume's unfinished copies"),
      );
    this.#tidied.set(kept, tidied);
    return tidied;
  }

  #forget(kept: KeptVolume): void {
    const { platform, persistentVolumes, logger } = this.context;
    this.#kept.delete(kept.name);
    this.#stop(kept, "the volume was deleted or moved");
    this.#handovers.release(kept);
    const { home } = kept;
    const isReleased = reclaimingNode(persistentVolumes.lister.get(kept.name) ?? {}) !== undefined;
    // A pooled volume's folder goes with its files.
    if (home?.kind !== "plain" || !isReleased) return;
    discard(platform, home.work, platform.timers.timeout(60 * stepTimeoutMs)).catch((error: unknown) =>
      logger.warn({ volume: kept.name, error: messageOf(error) }, "failed to remove a volume's working folder"),
    );
  }

  #stop(kept: KeptVolume, reason: string): void {
    this.restores.cancel(kept);
    void kept.interrupt(new VolumeError("unavailable", reason));
  }
}
