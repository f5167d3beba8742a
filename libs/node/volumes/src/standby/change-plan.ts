// What a standby must remove, receive and patch to get from one listing of a volume to another. Pure.
import { hash } from "node:crypto";
import { crc32 } from "node:zlib";
import { changedRanges, sectorBytes, type ExtentMap } from "../points/extent-plan.ts";
import { hasParentIn, inodeOf, isFolder, isLargeFile, planCopy, sizeOf, typeOf } from "../points/tree-plan.ts";
import type { Listing } from "../points/tree-plan.ts";

/** A large file that the standby has in an earlier state, perhaps under another name. */
export interface Patch {
  readonly path: string;
  readonly formerPath: string;
  /** Names the holder's clone of that state. */
  readonly formerKey: string;
  readonly sizeBytes: number;
}

export interface ChangePlan {
  /** With every file that is sent, so that the standby can repeat an update that was interrupted. */
  readonly removals: readonly string[];
  /** What is sent whole, parents first. */
  readonly entries: readonly string[];
  readonly patches: readonly Patch[];
  /** The changed large files, the largest first. */
  readonly largePaths: readonly string[];
  readonly entryBytes: number;
}

export interface PatchPlan {
  /** For the standby, a line each: `o NUMBER`, `t SIZE`, `w PLACE OFFSET LENGTH` for data and `p OFFSET LENGTH` for a hole. */
  readonly spans: readonly string[];
  /** Commands of xfs_io that append the data to the open file, from `links/NUMBER`. */
  readonly reads: readonly string[];
  readonly endBytes: number;
}

/** Each costs two programs at either end. */
const patchesMax = 500;
const bufferBytesMax = 2 ** 20;

/** @param cloneKeys of the large files that the holder still has as they were in `base` */
export function planChanges(base: Listing, current: Listing, cloneKeys: ReadonlySet<string>): ChangePlan | undefined {
  const copy = planCopy(base, current);
  if (copy === undefined) return undefined;
  const files = copy.groups.flat();
  const largePaths = largestFirst(files, current);
  const clones = new Map<string, Pick<Patch, "formerPath" | "formerKey">>();
  const removals = new Set(files);
  for (const [path, stamp] of base) {
    const now = current.get(path);
    if (now === stamp) continue;
    if (!isFolder(stamp) || !isFolder(now)) removals.add(path);
    // PostgreSQL renames the files of its log, and then overwrites them.
    if (isLargeFile(stamp) && cloneKeys.has(keyOf(stamp)))
      clones.set(inodeOf(stamp), { formerPath: path, formerKey: keyOf(stamp) });
  }
  const patches = largePaths
    .flatMap((path) => {
      const former = clones.get(inodeOf(current.get(path) ?? ""));
      return former === undefined ? [] : [{ path, ...former, sizeBytes: sizeOf(current.get(path)) }];
    })
    .slice(0, patchesMax);
  const patched = new Set(patches.map(({ path }) => path));
  const whole = files.filter((path) => !patched.has(path) && !isSocket(current.get(path) ?? ""));
  return {
    removals: [...removals].filter((path) => !hasParentIn(removals, path)),
    entries: [...copy.folders.toSorted(), ...whole],
    patches,
    largePaths,
    entryBytes: whole.reduce((sum, path) => sum + sizeOf(current.get(path)), 0),
  };
}

/** @param placeBytes where its data begins in the file of ranges */
export function planPatch(
  { number, sizeBytes, placeBytes }: Readonly<Record<"number" | "sizeBytes" | "placeBytes", number>>,
  now: ExtentMap,
  former: ExtentMap,
): PatchPlan {
  const [spans, reads] = [[`o ${number}`, `t ${sizeBytes}`], [] as string[]];
  let endBytes = placeBytes;
  for (const { start, end, isHole } of changedRanges(now, former, Math.ceil(sizeBytes / sectorBytes))) {
    const endOfRange = Math.min(end * sectorBytes, sizeBytes);
    if (isHole) spans.push(`p ${start * sectorBytes} ${endOfRange - start * sectorBytes}`);
    // xfs_io reads a whole buffer for each write, so each span is one.
    for (let offset = start * sectorBytes; !isHole && offset < endOfRange; offset += bufferBytesMax) {
      const length = Math.min(bufferBytesMax, endOfRange - offset);
      spans.push(`w ${endBytes} ${offset} ${length}`);
      reads.push(`pwrite -q -b ${length} -i links/${number} -s ${offset} ${endBytes} ${length}`);
      endBytes += length;
    }
  }
  return { spans, reads, endBytes };
}

export function largestFirst(paths: Iterable<string>, listing: Listing): readonly string[] {
  return [...paths]
    .filter((path) => isLargeFile(listing.get(path)))
    .sort((left, right) => sizeOf(listing.get(right)) - sizeOf(listing.get(left)));
}

/** A stamp has the inode and its ctime, so it names one content. */
export function keyOf(stamp: string): string {
  return hash("sha256", stamp).slice(0, 32);
}

/** Sums up the paths, types and sizes, which a standby has in common with its volume. */
export function shapeOf(listing: Listing): number {
  let sum = 0;
  for (const [path, stamp] of listing)
    if (!isSocket(stamp)) sum += crc32(`${typeOf(stamp)} ${stamp.startsWith("f") ? sizeOf(stamp) : 0} ${path}`);
  return sum;
}

/** For files that are read while pods write. A write may outlast the time that it has stamped, so the next copy repeats it. */
export function withoutRecentStamps(listing: Listing, sinceMs: number): Listing {
  const isRecent = (stamp: string): boolean => Number(stamp.split(" ", 5)[4]) * 1_000 >= sinceMs;
  return new Map([...listing].map(([path, stamp]) => [path, isRecent(stamp) ? typeOf(stamp) : stamp]));
}

/** tar leaves them out. */
function isSocket(stamp: string): boolean {
  return stamp.startsWith("s");
}
