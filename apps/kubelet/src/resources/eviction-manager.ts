// Protects the node: enforces storage limits, frees disk space, reports pressure and evicts one pod in each round.
import type { Pod } from "@triarch/apimachinery";
import type { Clock } from "@triarch/base";
import type { Logger } from "@triarch/telemetry";
import type { PulledImages } from "../images/pulled-images.ts";
import { graceSecondsOf, isCritical, uidOf } from "../model/pod-containers.ts";
import type { PodManager } from "../pods/pod-manager.ts";
import type { DeletedVolumes } from "../volumes/deleted-volumes.ts";
import {
  chooseDiskVictim,
  claimBytesOf,
  describeClaim,
  fillingClaims,
  type ClaimUse,
  type PodUse,
} from "./claim-plan.ts";
import { DiskForecast, restMsMin } from "./disk-forecast.ts";
import {
  choosePidVictim,
  chooseVictim,
  crossedSignals,
  hasStorageLimit,
  pressureOf,
  reservedBy,
  storageViolation,
  totalBytes,
  type Levels,
  type Signal,
  type Threshold,
} from "./eviction-plan.ts";
import type { HousekeepingFlags } from "./housekeeping-flags.ts";
import { ImageCollector } from "./image-collector.ts";
import { ThresholdWatch } from "./threshold-watch.ts";
import type { Sample, UsageMonitor } from "./usage-monitor.ts";

export interface Pressure {
  readonly memory: boolean;
  readonly disk: boolean;
  readonly pid: boolean;
  /** Describes the claims that fill the disk. Absent if there are none. */
  readonly fillingClaims?: readonly string[];
}

export interface EvictionManagerOptions {
  readonly monitor: Pick<UsageMonitor, "sample" | "levels" | "localPathLevels" | "diskUsage" | "processCount">;
  readonly manager: Pick<PodManager, "pods" | "evict">;
  readonly images: Pick<PulledImages, "collect" | "references">;
  readonly deletedVolumes: Pick<DeletedVolumes, "removeWhile">;
  /** The claims on the disk of `nodefs`. @param bytesPerInode given if it is short of inodes */
  readonly measureClaims?: (bytesPerInode: number | undefined) => Promise<readonly ClaimUse[]>;
  readonly thresholds: readonly Threshold[];
  readonly housekeeping?: HousekeepingFlags | undefined;
  /** A pressure condition stays this long after its threshold was last crossed, so that it does not flap. */
  readonly transitionPeriodMs: number;
  readonly pressureChanged: (pressure: Pressure) => void;
  readonly evicted?: (signal: Signal) => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** A threshold for which a pod is evicted now. */
interface Shortage {
  readonly signal: Signal;
  readonly isSoft: boolean;
}

const resourceNames = { memory: "memory", disk: "ephemeral-storage", pid: "pids" } as const;

const isNodeFs = (signal: Signal): boolean => signal.startsWith("nodefs.");

/** An inode stands for its share of the disk. */
function bytesPerUnit(signal: Signal, levels: Levels): number {
  return signal === "nodefs.inodesFree" ? levels["nodefs.available"].capacity / levels[signal].capacity : 1;
}

export class EvictionManager {
  /** The next round is due after this time at the latest. */
  restMs = Infinity;
  readonly #options: EvictionManagerOptions;
  readonly #hard: ThresholdWatch;
  readonly #soft: ThresholdWatch;
  readonly #images: ImageCollector;
  readonly #crossedAtMs = { memory: -Infinity, disk: -Infinity, pid: -Infinity };
  readonly #forecast = new DiskForecast();
  /** By uid: what each pod had on the disk when it was first measured in this shortage. */
  #firstUsedBytes = new Map<string, number>();
  #lastSoftEviction: { readonly uid: string; readonly message: string } | undefined;

  constructor(options: EvictionManagerOptions) {
    const { evictionSoft = [], evictionMinimumReclaim } = options.housekeeping ?? {};
    this.#options = options;
    this.#hard = new ThresholdWatch(options.thresholds, evictionMinimumReclaim);
    this.#soft = new ThresholdWatch(evictionSoft, evictionMinimumReclaim);
    this.#images = new ImageCollector(options);
  }

  async round(): Promise<void> {
    const { monitor, manager, thresholds, clock } = this.#options;
    this.restMs = Infinity;
    const sample = await monitor.sample();
    this.restMs = this.#forecast.restMs(sample.levels["nodefs.available"], thresholds, clock.monotonicMs());
    const collected = await this.#collectImages(sample.levels);
    const freed = await this.#freeDeletedVolumes();
    const levels = collected || freed ? await monitor.levels() : sample.levels;
    const { crossed, shortages } = this.#observe(levels);
    const claims = await this.#measureClaims(crossed, levels);
    this.#notePressure(crossed, fillingClaims(claims, levels["nodefs.available"].capacity));
    if (!crossed.some((signal) => pressureOf(signal) === "disk")) this.#firstUsedBytes.clear();
    // An eviction in progress may already free enough.
    const evicting = manager
      .pods("terminating")
      .filter(({ status }) => status?.conditions?.some(({ reason }) => reason === "TerminationByKubelet"));
    const [shortage] = shortages;
    if (shortage !== undefined && evicting.length === 0) await this.#evictFor(shortage, { ...sample, levels }, claims);
    else if (shortage?.isSoft === false) this.#endGrace(evicting);
    for (const pod of manager.pods("running").filter((pod) => hasStorageLimit(pod) && !isCritical(pod))) {
      const usage = await monitor.diskUsage(pod).catch(() => undefined);
      const message = usage && storageViolation(pod, usage);
      if (message !== undefined) manager.evict(pod, { reason: "Evicted", message });
    }
  }

  /** A soft threshold is a pressure at once, and a shortage after its grace period. Hard ones come first. */
  #observe(levels: Levels): { readonly crossed: readonly Signal[]; readonly shortages: readonly Shortage[] } {
    const { clock, housekeeping } = this.#options;
    const hard = [...this.#hard.observe(levels, clock.monotonicMs()).keys()];
    const soft = this.#soft.observe(levels, clock.monotonicMs());
    const shortages = hard.map((signal) => ({ signal, isSoft: false }));
    for (const [signal, crossedMs] of soft) {
      if (crossedMs >= (housekeeping?.evictionSoftGracePeriod?.get(signal) ?? 0))
        shortages.push({ signal, isSoft: true });
    }
    return { crossed: [...hard, ...soft.keys()], shortages };
  }

  #lacksDisk(levels: Levels): boolean {
    return this.#observe(levels).shortages.some(({ signal }) => pressureOf(signal) === "disk");
  }

  async #collectImages(levels: Levels): Promise<boolean> {
    const { logger } = this.#options;
    const removed = await this.#images.collect(levels, (current) => this.#lacksDisk(current));
    if (removed.length > 0) logger.info({ images: removed }, "removed unused images");
    return removed.length > 0;
  }

  /** It runs after image collection, because an image can be pulled again. A failure must not prevent evictions. */
  async #freeDeletedVolumes(): Promise<boolean> {
    const { deletedVolumes, monitor, logger } = this.#options;
    const isLow = async (_deletedAtMs: number, root?: string): Promise<boolean> => {
      const levels = await monitor.localPathLevels(root);
      const crossed = [this.#hard, this.#soft].flatMap(({ thresholds }) => crossedSignals(thresholds, levels));
      return crossed.some((signal) => pressureOf(signal) === "disk");
    };
    const removed = await deletedVolumes.removeWhile(isLow).catch((error: unknown) => {
      logger.warn({ error }, "failed to remove deleted volumes");
      return [];
    });
    if (removed.length > 0) logger.warn({ volumes: removed }, "removed deleted volumes early because of disk pressure");
    return removed.length > 0;
  }

  /** A disk with room is not measured, so a claim may exceed its request there. */
  async #measureClaims(crossed: readonly Signal[], levels: Levels): Promise<readonly ClaimUse[]> {
    const { measureClaims, logger } = this.#options;
    const signal = crossed.find(isNodeFs);
    if (signal === undefined || measureClaims === undefined) return [];
    const bytesPerInode = signal === "nodefs.inodesFree" ? bytesPerUnit(signal, levels) : undefined;
    return measureClaims(bytesPerInode).catch((error: unknown) => {
      logger.warn({ error }, "failed to measure the local-path volumes");
      return [];
    });
  }

  #notePressure(crossed: readonly Signal[], filling: readonly string[]): void {
    const { clock, transitionPeriodMs, pressureChanged } = this.#options;
    const nowMs = clock.monotonicMs();
    for (const signal of crossed) this.#crossedAtMs[pressureOf(signal)] = nowMs;
    const holds = (kind: keyof typeof resourceNames): boolean => nowMs - this.#crossedAtMs[kind] <= transitionPeriodMs;
    pressureChanged({
      memory: holds("memory"),
      disk: holds("disk"),
      pid: holds("pid"),
      ...(filling.length > 0 && { fillingClaims: filling }),
    });
  }

  async #chooseDiskVictim(claims: readonly ClaimUse[], lackingBytes: number) {
    const { manager, monitor } = this.#options;
    const pods = manager.pods("running");
    // Measuring temporary files takes time and needs the runtime, and a claim above its request comes first anyway.
    // It does so also during a grace period, whose length a tenant chooses.
    const stillWriting = manager
      .pods("terminating")
      .filter(({ status }) => status?.containerStatuses?.some(({ state }) => state?.running !== undefined));
    const unmeasured = [...pods, ...stillWriting].map((pod) => ({ pod, ephemeralBytes: 0, growthBytes: 0 }));
    const first = chooseDiskVictim(unmeasured, claims, lackingBytes);
    if (first?.claim !== undefined) return first;
    const uses: PodUse[] = [];
    const firstUsedBytes = new Map<string, number>();
    for (const pod of pods) {
      const ephemeralBytes = await monitor.diskUsage(pod).then(totalBytes, () => 0);
      const usedBytes = ephemeralBytes + claimBytesOf(pod, claims);
      const firstBytes = this.#firstUsedBytes.get(uidOf(pod)) ?? usedBytes;
      firstUsedBytes.set(uidOf(pod), firstBytes);
      uses.push({ pod, ephemeralBytes, growthBytes: usedBytes - firstBytes });
    }
    this.#firstUsedBytes = firstUsedBytes;
    return chooseDiskVictim(uses, claims, lackingBytes);
  }

  async #chooseVictim(kind: "memory" | "pid", { containers }: Sample): Promise<Pod | undefined> {
    const { manager, monitor } = this.#options;
    const pods = manager.pods("running");
    const used = new Map<string, number>();
    const usedBy = (pod: Pod): number => used.get(uidOf(pod)) ?? 0;
    if (kind === "memory") {
      for (const { pod, workingSetBytes } of containers) used.set(pod.uid, (used.get(pod.uid) ?? 0) + workingSetBytes);
    } else {
      for (const pod of pods) used.set(uidOf(pod), await monitor.processCount(pod).catch(() => 0));
    }
    return kind === "pid" ? choosePidVictim(pods, usedBy) : chooseVictim(pods, resourceNames[kind], usedBy);
  }

  /** A hard threshold does not wait for the grace period of a soft eviction. */
  #endGrace(evicting: readonly Pod[]): void {
    const last = this.#lastSoftEviction;
    const pod = evicting.find((candidate) => uidOf(candidate) === last?.uid);
    if (last !== undefined && pod !== undefined)
      this.#options.manager.evict(pod, { reason: "Evicted", message: last.message });
    this.#lastSoftEviction = undefined;
  }

  async #evictFor({ signal, isSoft }: Shortage, sample: Sample, claims: readonly ClaimUse[]): Promise<void> {
    const { manager, housekeeping, logger } = this.#options;
    const { thresholds } = isSoft ? this.#soft : this.#hard;
    const kind = pressureOf(signal);
    const { available, capacity } = sample.levels[signal];
    const threshold = reservedBy(thresholds, signal, capacity);
    const lackingBytes = (threshold - available) * bytesPerUnit(signal, sample.levels);
    const chosen: { readonly pod: Pod | undefined; readonly claim?: ClaimUse } | undefined =
      kind === "disk"
        ? await this.#chooseDiskVictim(isNodeFs(signal) ? claims : [], lackingBytes)
        : { pod: await this.#chooseVictim(kind, sample) };
    const { pod: victim, claim } = chosen ?? {};
    if (victim === undefined) return;
    // Another pod may be writing too.
    if (claim !== undefined) this.restMs = restMsMin;
    const cause = claim === undefined ? "" : ` Claim ${describeClaim(claim)}.`;
    const message = `The node was low on resource: ${resourceNames[kind]}. Threshold quantity: ${threshold}, available: ${available}.${cause}`;
    logger.warn({ pod: `${victim.metadata?.namespace}/${victim.metadata?.name}`, signal }, "evicting pod");
    const graceSecondsMax = isSoft ? (housekeeping?.evictionMaxPodGracePeriod ?? 0) : 0;
    const graceSeconds = Math.min(graceSecondsOf(victim), graceSecondsMax < 0 ? Infinity : graceSecondsMax);
    manager.evict(victim, { reason: "Evicted", message }, graceSeconds);
    if (isSoft) this.#lastSoftEviction = { uid: uidOf(victim), message };
    this.#options.evicted?.(signal);
  }
}
