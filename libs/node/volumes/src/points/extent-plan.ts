// Where a file differs from its clone, by where their blocks are. A shared block is never overwritten, so two ranges at
// the same place on the disk have the same content. All numbers are sectors of 512 bytes. Pure.

/** Three numbers for each extent, in order: its first sector in the file, the one after its last, and its first on the disk. */
export type ExtentMap = readonly number[];

export interface Range {
  readonly start: number;
  readonly end: number;
}

export const sectorBytes = 512;

/** Cloning a range costs about as much as cloning this many extents within one, so ranges that are closer are joined. */
const bridgedExtentsMax = 2;
/** The kernel holds up the file's writers while it clones a range. */
const rangeExtentsMax = 512;

/** Adds a line of `xfs_io -c fiemap`, such as `\t3: [16..23]: 800..807`. Holes and other lines add nothing. */
export function addExtent(map: number[], line: string): void {
  const match = /\[(\d+)\.\.(\d+)\]: (\d+)/.exec(line);
  if (match !== null) map.push(Number(match[1]), Number(match[2]) + 1, Number(match[3]));
}

/** The ranges below `end` that must be cloned to make `clone` equal to `source`, also those that are now holes. */
export function differingRanges(source: ExtentMap, clone: ExtentMap, end: number): readonly Range[] {
  const ranges: { start: number; end: number }[] = [];
  const [left, right] = [cursorOf(source), cursorOf(clone)];
  let [equalCount, extentCount] = [Infinity, 0];
  for (let start = 0; start < end;) {
    const [own, other] = [left(start), right(start)];
    const next = Math.min(own.until, other.until, end);
    const last = ranges.at(-1);
    if (own.place === other.place) equalCount += 1;
    else {
      const isJoined = last !== undefined && equalCount <= bridgedExtentsMax && extentCount < rangeExtentsMax;
      if (isJoined) last.end = next;
      else ranges.push({ start, end: next });
      extentCount = isJoined ? extentCount + equalCount + 1 : 1;
      equalCount = 0;
    }
    start = next;
  }
  return ranges;
}

/** Exactly the ranges below `end` in which `source` differs from `clone`, each either data or a hole in `source`. */
export function changedRanges(
  source: ExtentMap,
  clone: ExtentMap,
  end: number,
): readonly (Range & { readonly isHole: boolean })[] {
  const ranges: { start: number; end: number; isHole: boolean }[] = [];
  const [left, right] = [cursorOf(source), cursorOf(clone)];
  for (let start = 0; start < end;) {
    const [own, other, last] = [left(start), right(start), ranges.at(-1)];
    const [next, isHole] = [Math.min(own.until, other.until, end), own.place === undefined];
    if (own.place !== other.place && last?.end === start && last.isHole === isHole) last.end = next;
    else if (own.place !== other.place) ranges.push({ start, end: next, isHole });
    start = next;
  }
  return ranges;
}

/** For rising sectors: where each is on the disk, and until which sector that continues. */
function cursorOf(map: ExtentMap): (sector: number) => { readonly place: number | undefined; readonly until: number } {
  let index = 0;
  return (sector) => {
    while ((map[index + 1] ?? Infinity) <= sector) index += 3;
    const start = map[index] ?? Infinity;
    if (sector < start) return { place: undefined, until: start };
    return { place: (map[index + 2] ?? 0) + sector - start, until: map[index + 1] ?? Infinity };
  };
}
