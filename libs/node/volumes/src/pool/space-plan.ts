// How much of its disk a pool takes. Pure.
//
// Every free block of a pool is allocated on the disk, so a full disk gives its writers ENOSPC and never an I/O error.
// XFS cannot shrink, so the pool returns space by filling itself with balloons: files whose blocks are holes in its image.
const mebi = 2 ** 20;
const gibi = 2 ** 30;

export const balloonBytes = 256 * mebi;

export interface PoolSpace {
  readonly diskBytes: number;
  readonly diskFreeBytes: number;
  /** What must stay free on the disk, for the store and below the kubelet's threshold. */
  readonly reserveBytes: number;
  readonly poolFreeBytes: number;
  /** The part of the image that is neither allocated nor a balloon: all of a new pool, or what `fstrim` has removed. */
  readonly unbackedBytes: number;
  readonly balloonCount: number;
}

export interface PoolDemand {
  /** What the volumes with a limit may still write. */
  readonly promisedBytes: number;
  /** What the volumes hold. Overwriting it takes new blocks while a point has the old ones. */
  readonly usedBytes: number;
  /** A volume without a limit exists, or a restore is writing. */
  readonly isOpenEnded: boolean;
}

export interface SpacePlan {
  readonly inflateCount: number;
  readonly deflateCount: number;
  readonly extendBytes: number;
  /** The next look is due after this time, in which the fastest writer uses half of the free space. */
  readonly restMs: number;
}

/** `low`: only each volume's newest point stays. `critical`: all that is not live data gives way. */
export type Shortage = "none" | "low" | "critical";

const headroomBytes = 4 * gibi;
const writeBytesPerMsMax = (2 * gibi) / 1_000;
const restMs = { min: 100, max: 5_000 };

/** What volumes can still write: the pool's free space, and what the disk can give it. */
export function spareBytesOf({ diskFreeBytes, reserveBytes, unbackedBytes, poolFreeBytes }: PoolSpace): number {
  return Math.max(0, diskFreeBytes - reserveBytes - unbackedBytes + poolFreeBytes);
}

export function shortageOf(space: PoolSpace): Shortage {
  const spareBytes = spareBytesOf(space);
  if (spareBytes < 2 * balloonBytes) return "critical";
  return spareBytes < Math.max(gibi, space.diskBytes / 10) ? "low" : "none";
}

/** @param demand undefined before the volumes are known. The pool then keeps what it has, unless the disk needs it. */
export function planSpace(space: PoolSpace, demand: PoolDemand | undefined): SpacePlan {
  const { poolFreeBytes, balloonCount, unbackedBytes } = space;
  const spareBytes = spareBytesOf(space);
  // Images and logs need the disk too, so each side has half of what is left. The last of it goes to the volumes.
  const shareBytes = Math.max(spareBytes / 2, Math.min(spareBytes, gibi), balloonBytes);
  const targetBytes = Math.min(
    shareBytes,
    demand === undefined ? Math.max(gibi, poolFreeBytes) : wantedBytesOf(demand),
  );
  const isSafe =
    demand !== undefined && !demand.isOpenEnded && poolFreeBytes >= demand.promisedBytes + demand.usedBytes;
  const plan = {
    inflateCount: 0,
    deflateCount: 0,
    extendBytes: 0,
    restMs: isSafe ? restMs.max : clamp(poolFreeBytes / 2 / writeBytesPerMsMax),
  };
  const slackBytes = unbackedBytes > 0 ? 0 : targetBytes / 4;
  if (poolFreeBytes >= targetBytes + slackBytes + balloonBytes)
    return { ...plan, inflateCount: Math.floor((poolFreeBytes - targetBytes) / balloonBytes) };
  if (poolFreeBytes >= 0.75 * targetBytes) return plan;
  const affordableCount = Math.floor((spareBytes - poolFreeBytes) / balloonBytes);
  const count = Math.max(0, Math.min(affordableCount, Math.ceil((targetBytes - poolFreeBytes) / balloonBytes)));
  const deflateCount = Math.min(count, balloonCount);
  // A pool that cannot grow has nothing to hurry for.
  if (count === 0) return { ...plan, restMs: Math.max(plan.restMs, 1_000) };
  return { ...plan, deflateCount, extendBytes: (count - deflateCount) * balloonBytes };
}

function wantedBytesOf({ promisedBytes, usedBytes, isOpenEnded }: PoolDemand): number {
  const writableBytes = promisedBytes + (isOpenEnded ? headroomBytes : 0) + Math.min(usedBytes, headroomBytes);
  // It grows only below three quarters of this, and must have all of the promised space until then.
  return (writableBytes + balloonBytes) / 0.75;
}

function clamp(delayMs: number): number {
  return Math.round(Math.min(restMs.max, Math.max(restMs.min, delayMs)));
}

export interface Extent {
  readonly offsetBytes: number;
  readonly sizeBytes: number;
}

/** The parts of an image that none of the extents covers. */
export function complementOf(extents: readonly Extent[], imageBytes: number): readonly Extent[] {
  const parts: Extent[] = [];
  let offsetBytes = 0;
  const sorted = extents.toSorted((left, right) => left.offsetBytes - right.offsetBytes);
  for (const extent of [...sorted, { offsetBytes: imageBytes, sizeBytes: 0 }]) {
    if (extent.offsetBytes > offsetBytes) parts.push({ offsetBytes, sizeBytes: extent.offsetBytes - offsetBytes });
    offsetBytes = Math.max(offsetBytes, extent.offsetBytes + extent.sizeBytes);
  }
  return parts;
}
