// Large files that change in place, such as a database's. Cloning one takes time for each of its extents, and every
// overwrite after a point adds some. So each gets a mirror while the pods run, and the pause clones only the ranges in
// which the two differ. capture/mirrors/N is the mirror, and N.source a link to the file, because xfs_io cannot quote.
import type { Program } from "../programs/program.ts";
import { VolumeError } from "../programs/volume-error.ts";
import { namesOf, type CaptureFolder } from "./capture-folder.ts";
import { readMaps, xfsIo } from "./extent-maps.ts";
import { differingRanges, sectorBytes, type ExtentMap } from "./extent-plan.ts";
import { isLargeFile, sizeOf, type Listing } from "./tree-plan.ts";

const folder = "capture/mirrors";
const mirrorsMax = 2_000;

/** Its programs are started, and it knows the mirrors' extents. */
export interface ReadySync extends Disposable {
  /** Makes the mirrors of these paths equal to their files. @returns the number of ranges that it has cloned */
  run(live: Listing, paths: readonly string[]): Promise<number>;
}

export class Mirrors {
  readonly #folder: CaptureFolder;
  readonly #numbers = new Map<string, number>();

  constructor(folder: CaptureFolder) {
    this.#folder = folder;
  }

  /** Whether the path has a mirror, and is still a file that can use it. */
  serves(path: string, live: Listing): boolean {
    return this.#numbers.has(path) && isLargeFile(live.get(path));
  }

  /** Gives these paths empty mirrors, as far as there is room. */
  async add(paths: readonly string[]): Promise<void> {
    const added = paths.filter((path) => !this.#numbers.has(path)).slice(0, mirrorsMax - this.#numbers.size);
    if (added.length === 0) return;
    for (const path of added) this.#numbers.set(path, this.#numbers.size);
    const text = `cd capture/mirrors; ${eachMirror('ln -sT -- "/home/data/$path" "$number.source"; : > "$number"')}`;
    await this.#folder.run("prepare the large files' clones", text, this.#recordsOf(added));
  }

  /** @param isStill false while pods write, so that a file may shrink or vanish at any step */
  async prepare(isStill: boolean): Promise<ReadySync> {
    using programs = new DisposableStack();
    using reader = this.#mapper(true);
    const own = await readMaps(reader, [...this.#numbers.values()].map(String), false);
    const mapper = programs.use(this.#mapper(isStill));
    const patcher = programs.use(
      this.#folder.start("clone the large files' changes", xfsIo(folder, isStill, ">/dev/null")),
    );
    await Promise.all([mapper.ready(), patcher.ready()]);
    const kept = programs.move();
    const run = async (live: Listing, paths: readonly string[]): Promise<number> => {
      if (paths.length === 0) return 0;
      const numbers = paths.map((path) => this.#numbers.get(path));
      const sources = await readMaps(
        mapper,
        numbers.map((number) => `${number}.source`),
        true,
      );
      const patches = paths.flatMap((path, index) => {
        const [name, source] = [String(numbers[index]), sources.get(`${numbers[index]}.source`)];
        if (source === undefined && isStill) throw new VolumeError("program", "xfs_io has not listed a file's extents");
        return source === undefined ? [] : [patchOf(name, source, own.get(name) ?? [], sizeOf(live.get(path)))];
      });
      await patcher.finish(patches.flat().join("\n"));
      return patches.reduce((sum, lines) => sum + lines.length - 3, 0);
    };
    return { run, [Symbol.dispose]: () => kept.dispose() };
  }

  /** Replaces the empty files in `delta`, which have the right attributes, by their mirrors. It uses those up. */
  async moveIntoDelta(paths: readonly string[]): Promise<void> {
    if (paths.length === 0) return;
    const move =
      'cp -aT --attributes-only -- "delta/$path" "mirrors/$number"; mv -T -- "mirrors/$number" "delta/$path"';
    await this.#folder.run("place the large files' clones", `cd capture; ${eachMirror(move)}`, this.#recordsOf(paths));
  }

  /** After their folder was emptied. */
  forget(): void {
    this.#numbers.clear();
  }

  #mapper(isStrict: boolean): Program {
    return this.#folder.start("list the large files' extents", xfsIo(folder, isStrict, ">&3"));
  }

  #recordsOf(paths: readonly string[]): Buffer {
    return Buffer.concat(paths.flatMap((path) => [Buffer.from(`${this.#numbers.get(path)}\0`), namesOf([path])]));
  }
}

function eachMirror(command: string): string {
  return `while read -rd '' number && IFS= read -rd '' path; do ${command}; done`;
}

/** Commands of xfs_io. A range may end within a block only at the end of the file, so that block is always cloned again. */
function patchOf(name: string, source: ExtentMap, clone: ExtentMap, sizeBytes: number): readonly string[] {
  const wholeBytes = sizeBytes - (sizeBytes % 4_096);
  const ranges = differingRanges(source, clone, wholeBytes / sectorBytes).map(({ start, end }) => [
    start * sectorBytes,
    (end - start) * sectorBytes,
  ]);
  const tail = sizeBytes > wholeBytes ? [[wholeBytes, sizeBytes - wholeBytes]] : [];
  const clones = [...ranges, ...tail].map(([at, length]) => `reflink -q ${name}.source ${at} ${at} ${length}`);
  return [`open ${name}`, `truncate ${sizeBytes}`, ...clones, "close\n"];
}
