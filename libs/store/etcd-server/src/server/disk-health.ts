// The health of one member's disk, derived from free space and WAL sync latency. No effects.
import type { Clock } from "@triarch/base";

/** Space of a file system. */
export interface DiskSpace {
  readonly freeBytes: number;
  readonly diskBytes: number;
}

/** Free space reserved for deletes and compaction: this much, or a twentieth of a small file system. */
export const headroomBytesMax = 64 * 1024 * 1024;
/** A disk is slow when every sync has taken over `slowSyncMs`, for `slowSyncsMin` syncs and `slowForMs` at least. */
const slowSyncMs = 100;
const slowSyncsMin = 5;
const slowForMs = 2_000;

/** Prefixes of the entries in a Status response's `errors`. Peers and `triarch status` match on them. */
export const diskFullPrefix = "disk full";
export const diskSlowPrefix = "disk slow";

function headroomBytes({ diskBytes }: DiskSpace): number {
  return Math.min(headroomBytesMax, diskBytes / 20);
}

/** Whether a quarter of the headroom is free, which is enough for LevelDB to write new files. */
export function hasWorkingSpace(space: DiskSpace): boolean {
  return space.freeBytes >= headroomBytes(space) / 4;
}

export function diskFullMessage({ freeBytes }: DiskSpace): string {
  return `${diskFullPrefix}: ${(freeBytes / 2 ** 20).toFixed(1)} MiB left; free space on this member's file system`;
}

export class DiskHealth {
  readonly #clock: Clock;
  /** The last reading, while the disk counts as full. */
  #full: DiskSpace | undefined;
  #slowRun: { readonly sinceMs: number; readonly syncs: number } | undefined;
  #slow = false;
  #idleMsAtLastSync = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isFull(): boolean {
    return this.#full !== undefined;
  }

  get isSlow(): boolean {
    return this.#slow;
  }

  /** One message for each current problem. */
  get problems(): string[] {
    return [
      ...(this.#full === undefined ? [] : [diskFullMessage(this.#full)]),
      ...(this.#slow
        ? [`${diskSlowPrefix}: every WAL sync takes over ${slowSyncMs} ms; check the device and its load`]
        : []),
    ];
  }

  /** The disk is full below the headroom, and stays so until twice that is free, so that it does not flap. */
  recordSpace(space: DiskSpace): void {
    this.#full = space.freeBytes < (this.isFull ? 2 : 1) * headroomBytes(space) ? space : undefined;
  }

  /** @param idleMs the thread's total idle time. A sync is slow only if the thread was idle for that long, too */
  recordSync(durationMs: number, idleMs?: number): void {
    const waitedMs = idleMs === undefined ? durationMs : Math.min(durationMs, idleMs - this.#idleMsAtLastSync);
    this.#idleMsAtLastSync = idleMs ?? 0;
    if (waitedMs <= slowSyncMs) {
      this.#slowRun = undefined;
      this.#slow = false;
      return;
    }
    const nowMs = this.#clock.monotonicMs();
    const { sinceMs, syncs } = this.#slowRun ?? { sinceMs: nowMs - durationMs, syncs: 0 };
    this.#slowRun = { sinceMs, syncs: syncs + 1 };
    this.#slow = syncs + 1 >= slowSyncsMin && nowMs - sinceMs >= slowForMs;
  }
}
