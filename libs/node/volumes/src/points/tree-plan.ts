// What a pass of a capture copies and removes. Pure.
//
// A listing has a stamp for each path. Any change of an entry changes its ctime, and a moved one has another inode than
// its predecessor at that path, so an entry whose stamp is the same as before a copy began has not changed since.
// Paths have one character for each byte, and the root's is empty.

/** `TYPE SIZE MTIME INODE CTIME LINKS` by path. An entry that may not be what was listed has only its type. */
export type Listing = ReadonlyMap<string, string>;

/** For `find -printf`. A folder's size depends on its history, so it is left out. */
export const listingTests = [
  "-type",
  "d",
  "-printf",
  "d 0 %T@ %i %C@ 1/%P\\0",
  "-o",
  "-printf",
  "%y %s %T@ %i %C@ %n/%P\\0",
];

const largeBytesMin = 2 ** 20;

export interface CopyPlan {
  /** Everything but folders. The paths of one inode are in one group, so that they stay linked. */
  readonly groups: readonly (readonly string[])[];
  /** With every parent of a change, whose times the change disturbs in the copy. */
  readonly folders: readonly string[];
}

export interface MergePlan {
  readonly removals: readonly string[];
  /** Of the point after the merge. */
  readonly listing: Listing;
  /** Everything was copied as it was listed. */
  readonly isExact: boolean;
}

export function addRecord(listing: Map<string, string>, record: string): void {
  const end = record.indexOf("/");
  listing.set(record.slice(end + 1), record.slice(0, end));
}

export function recordOf([path, stamp]: readonly [string, string]): string {
  return `${stamp}/${path}\0`;
}

/** @param held what the point has. @returns undefined if that is what the volume has */
export function planCopy(held: Listing, live: Listing): CopyPlan | undefined {
  const changed: string[] = [];
  let knownCount = 0;
  for (const [path, stamp] of live) {
    const before = held.get(path);
    if (before !== stamp) changed.push(path);
    if (before !== undefined) knownCount += 1;
  }
  const gone = knownCount === held.size ? [] : [...held.keys()].filter((path) => !live.has(path));
  if (changed.length + gone.length === 0) return undefined;
  const folders = new Set<string>([""]);
  for (const path of [...changed, ...gone]) {
    for (let folder = path; !folders.has(folder); folder = parentOf(folder))
      if (isFolder(live.get(folder))) folders.add(folder);
  }
  const files = changed.filter((path) => !isFolder(live.get(path)));
  return { groups: groupsOf(files, live), folders: [...folders] };
}

/** @param copied what the pass has really copied, which differs from `plan` if the volume changed meanwhile */
export function planMerge(held: Listing, live: Listing, plan: CopyPlan, copied: Listing): MergePlan {
  const planned = new Set([...plan.groups.flat(), ...plan.folders]);
  // Only what the point holds is removed, so no path leads through a link.
  const removals = new Set<string>();
  for (const [path, stamp] of held) {
    const isTouched = planned.has(path) || copied.has(path) || !live.has(path);
    if (isTouched && !(isFolder(stamp) && isFolder(copied.get(path) ?? live.get(path)))) removals.add(path);
  }
  const hasRemovedFolders = [...removals].some((path) => isFolder(held.get(path)));
  const listing = new Map<string, string>();
  for (const [path, stamp] of held) {
    if (removals.has(path) || (hasRemovedFolders && hasParentIn(removals, path))) continue;
    listing.set(path, planned.has(path) ? typeOf(stamp) : stamp);
  }
  for (const [path, stamp] of copied) {
    const listed = planned.has(path) ? live.get(path) : undefined;
    listing.set(path, listed !== undefined && shapeOf(listed) === shapeOf(stamp) ? listed : typeOf(stamp));
  }
  // One name of a file may have been copied without the others.
  for (const group of plan.groups.filter((paths) => paths.some((path) => listing.get(path) !== live.get(path)))) {
    for (const path of group.filter((name) => listing.has(name))) listing.set(path, typeOf(listing.get(path) ?? ""));
  }
  const isExact = listing.size === live.size && [...planned].every((path) => listing.get(path) === live.get(path));
  return { removals: [...removals].filter((path) => !hasParentIn(removals, path)), listing, isExact };
}

/** A regular file with one name, whose extents could take long to clone. */
export function isLargeFile(stamp: string | undefined): boolean {
  return stamp?.startsWith("f") === true && stamp.endsWith(" 1") && sizeOf(stamp) >= largeBytesMin;
}

/** The large files of a plan that were changed in place since `earlier`, the largest first. */
export function rewrittenLargeFiles(earlier: Listing, live: Listing, { groups }: CopyPlan): readonly string[] {
  const isRewritten = (path: string): boolean =>
    isLargeFile(live.get(path)) && inodeOf(earlier.get(path) ?? "") === inodeOf(live.get(path) ?? "");
  return groups
    .flat()
    .filter(isRewritten)
    .sort((left, right) => sizeOf(live.get(right)) - sizeOf(live.get(left)));
}

export function sizeOf(stamp: string | undefined): number {
  return Number(stamp?.split(" ", 2)[1]);
}

export function inodeOf(stamp: string): string {
  return stamp.split(" ", 4)[3] ?? "";
}

/** A file with several names is copied under all of them, also those that have not changed. */
function groupsOf(files: readonly string[], live: Listing): readonly (readonly string[])[] {
  const isLinked = (stamp: string | undefined): stamp is string => stamp?.endsWith(" 1") === false;
  const linked = new Map<string, string[]>();
  for (const stamp of files.map((path) => live.get(path)).filter(isLinked)) linked.set(inodeOf(stamp), []);
  if (linked.size > 0) for (const [path, stamp] of live) if (isLinked(stamp)) linked.get(inodeOf(stamp))?.push(path);
  return [...files.filter((path) => !isLinked(live.get(path))).map((path) => [path]), ...linked.values()];
}

export function hasParentIn(paths: ReadonlySet<string>, path: string): boolean {
  for (let parent = parentOf(path); parent !== ""; parent = parentOf(parent)) if (paths.has(parent)) return true;
  return false;
}

function parentOf(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf("/")));
}

export function isFolder(stamp: string | undefined): boolean {
  return stamp?.startsWith("d") === true;
}

export function typeOf(stamp: string): string {
  return stamp.slice(0, 1);
}

/** What a copy has in common with its source. */
function shapeOf(stamp: string): string {
  return stamp.split(" ", 3).join(" ");
}
