// Measures the volumes, tells each pool what they need, and removes the copies that have expired or must give way.
import { join } from "node:path";
import { messageOf } from "@triarch/base";
import {
  discard,
  expiredPoints,
  pointFolder,
  shortageOf,
  timesIn,
  VolumeError,
  type Home,
  type Shortage,
} from "@triarch/volumes";
import { directoryTotal } from "../volumes/disk-usage.ts";
import { limitBytesOf, requestedBytesOf } from "../volumes/volume-pools.ts";
import type { CopiesContext } from "./copies-context.ts";
import type { KeptVolume } from "./kept-volume.ts";

const minuteMs = 60_000;
/** A volume that was nearly empty is measured more often for this long, because a new one soon has files. */
const newVolumeMs = 5 * minuteMs;
/** `du` counts the blocks of an empty directory. */
const nearlyEmptyBytes = 2 ** 20;
const periodsMs = {
  measure: 5 * minuteMs,
  measureWhenNew: 30_000,
  measureWhenShort: 10_000,
  audit: 60 * minuteMs,
  replaced: 60 * minuteMs,
};
const replacedKeptMs = 24 * 60 * minuteMs;
const removalTimeoutMs = 60 * minuteMs;
/** `du` and a quota count a little differently, and the volume changes between them. */
const auditSlackBytes = 64 * 2 ** 20;

export class Upkeep {
  readonly #context: CopiesContext;
  /** The roots whose upkeep is in flight. A disk that hangs holds up only its own. */
  readonly #busy = new Set<string>();

  constructor(context: CopiesContext) {
    this.#context = context;
  }

  /** @param isWriting a restore or a standby is writing to some root */
  advance(isWriting: boolean): void {
    const { pools, kept, logger } = this.#context;
    const byRoot = Map.groupBy(kept.values(), ({ home }) => home?.root);
    for (const root of new Set([...byRoot.keys(), ...pools.roots()])) {
      if (root === undefined) continue;
      const volumes = byRoot.get(root) ?? [];
      this.#setDemand(root, volumes, isWriting);
      for (const volume of volumes) this.#noteProblems(root, volume);
      if (this.#busy.has(root)) continue;
      this.#busy.add(root);
      void this.#keepUp(root, volumes)
        .catch((error: unknown) => logger.warn({ root, error: messageOf(error) }, "failed to tidy the volumes' copies"))
        .finally(() => this.#busy.delete(root));
    }
  }

  #setDemand(root: string, volumes: readonly KeptVolume[], isWriting: boolean): void {
    const { pools } = this.#context;
    const pool = pools.get(root);
    if (pool === undefined) return;
    const demand = { promisedBytes: 0, usedBytes: 0, isOpenEnded: isWriting };
    pools.overgrownRoots.delete(root);
    for (const { volume, usedBytes = 0 } of volumes.filter(({ home }) => home?.kind === "pooled")) {
      const isLimited = pool.quotas !== undefined && limitBytesOf(volume) !== undefined;
      demand.promisedBytes += Math.max(0, requestedBytesOf(volume) - usedBytes);
      demand.usedBytes += usedBytes;
      demand.isOpenEnded ||= !isLimited;
      if (!isLimited && usedBytes > requestedBytesOf(volume)) pools.overgrownRoots.add(root);
    }
    const isChanged = JSON.stringify(demand) !== JSON.stringify(pool.demand);
    pool.demand = demand;
    if (isChanged) pools.balanceSoon(root);
  }

  #noteProblems(root: string, kept: KeptVolume): void {
    const { pools } = this.#context;
    const isPooled = kept.home?.kind === "pooled";
    const full = "its disk is full, so writes fail before the volume has its size; enlarge the disk, or delete files";
    kept.note("poolFull", isPooled && this.#shortageOf(root) === "critical" ? full : undefined);
    const obstacle = pools.obstacles.get(root);
    const plain = `it is a plain directory${obstacle === undefined ? "" : ` (${obstacle})`}; see \`triarch doctor\` on its node`;
    const cause = !isPooled
      ? plain
      : pools.get(root)?.quotas === undefined
        ? "its node's kernel has no XFS quotas"
        : undefined;
    kept.note("sizeNotEnforced", limitBytesOf(kept.volume) === undefined ? undefined : cause);
  }

  async #keepUp(root: string, volumes: readonly KeptVolume[]): Promise<void> {
    const { roots, pools } = this.#context;
    await this.#removePoints(root, volumes, "none");
    await this.#removePoints(root, volumes, "low");
    await this.#removePoints(root, volumes, "critical");
    const isCritical = (): boolean => this.#shortageOf(root) === "critical";
    for (const kept of volumes) {
      const { home } = kept;
      if (home === undefined) continue;
      if (this.#isDue(kept, "replaced") || isCritical()) await this.#removeReplaced(kept, home, isCritical);
      const usual = this.#isNew(kept) ? "measureWhenNew" : "measure";
      if (this.#isDue(kept, isCritical() ? "measureWhenShort" : usual)) await this.#measure(kept, home);
    }
    if (isCritical() && pools.get(root) !== undefined)
      await roots.removeWhile((_atMs, other) => other === root && isCritical());
  }

  /** Removes what has no place at this level of shortage, the oldest first, until the shortage is over. */
  async #removePoints(root: string, volumes: readonly KeptVolume[], level: Shortage): Promise<void> {
    const { platform, pools, logger, changed } = this.#context;
    const expired = volumes
      .flatMap((kept) => expiredPoints(kept.points, platform.clock.nowMs(), level).map((atMs) => ({ kept, atMs })))
      .sort((left, right) => left.atMs - right.atMs);
    for (const { kept, atMs } of expired) {
      const shortage = this.#shortageOf(root);
      if (level !== "none" && shortage !== level && shortage !== "critical") return;
      if (kept.home === undefined || (kept.isPinned(atMs) && level !== "critical")) continue;
      const reason = new VolumeError("unavailable", "the point was removed, because its disk is full");
      using _interruption = kept.isPinned(atMs) ? await kept.interrupt(reason) : undefined;
      kept.points = kept.points.filter((other) => other !== atMs);
      // It was of the newest point.
      if (kept.points.length === 0) kept.pointCurrentAtMs = undefined;
      await discard(platform, pointFolder(kept.home, atMs), platform.timers.timeout(removalTimeoutMs));
      changed();
      if (level === "none") continue;
      logger.warn({ volume: kept.name, atMs }, "removed a point early, because its disk is short of space");
      await pools.get(root)?.balance();
    }
  }

  async #removeReplaced(kept: KeptVolume, { root, work }: Home, isCritical: () => boolean): Promise<void> {
    const { platform, pools } = this.#context;
    const signal = platform.timers.timeout(removalTimeoutMs);
    for (const atMs of (await timesIn(platform, join(work, "replaced"), signal)).toReversed()) {
      // A restore may be reading or writing it.
      if (kept.restore !== undefined || !(isCritical() || atMs + replacedKeptMs < platform.clock.nowMs())) return;
      await discard(platform, join(work, "replaced", String(atMs)), signal);
      await pools.get(root)?.balance();
    }
  }

  async #measure(kept: KeptVolume, { kind, root, data }: Home): Promise<void> {
    const { platform, pools, changed, logger } = this.#context;
    const quotas = kind === "pooled" ? pools.get(root)?.quotas : undefined;
    kept.usedBytes = (await quotas?.use(data))?.usedBytes ?? (await directoryTotal(platform, data, "bytes"));
    changed();
    if (quotas === undefined || !this.#isDue(kept, "audit")) return;
    if (((await directoryTotal(platform, data, "bytes")) ?? 0) <= (kept.usedBytes ?? 0) + auditSlackBytes) return;
    logger.warn({ volume: kept.name }, "some files of a volume did not count for its size; counting them again");
    await quotas.claim(data);
  }

  #isNew({ usedBytes = 0, lastAtMs }: KeptVolume): boolean {
    const nowMs = this.#context.platform.clock.monotonicMs();
    return usedBytes < nearlyEmptyBytes && nowMs - lastAtMs.getOrInsert("firstSeen", nowMs) < newVolumeMs;
  }

  #isDue(kept: KeptVolume, job: keyof typeof periodsMs): boolean {
    const nowMs = this.#context.platform.clock.monotonicMs();
    const isDue = nowMs - (kept.lastAtMs.get(job) ?? -Infinity) >= periodsMs[job];
    if (isDue) kept.lastAtMs.set(job, nowMs);
    return isDue;
  }

  #shortageOf(root: string): Shortage {
    const space = this.#context.pools.get(root)?.space;
    return space === undefined ? "none" : shortageOf(space);
  }
}
