// The program of a scenario's database. Each write changes one file atomically, and is on the disk before the next begins.
// So the moments of its volumes, as a power cut could leave them, are exactly the states between its writes.
//
// It adds a segment to `log` in its first volume, overwrites one of the `pages` in its last, and removes the oldest segment.
// No write changes a file's size, so only the content shows a torn copy. With large files, the pages are parts of one
// file with holes, which is renamed now and then, as PostgreSQL does with its log.
import { dirname, join } from "node:path";
import type { Platform } from "@triarch/platform";
import type { DatabaseRun, DatabaseWrite } from "@triarch/scenario";

/** What is not a hole in a file, by its offset. */
type Records = ReadonlyMap<number, string>;

interface Volume {
  readonly root: string;
  /** By the path from the root. */
  readonly files: Map<string, Records>;
}

type Change = { readonly volume: Volume; readonly path: string } & (
  | { readonly kind: "write"; readonly offset: number; readonly record: string; readonly sizeBytes: number }
  | { readonly kind: "rename"; readonly to: string }
  | { readonly kind: "remove" }
);

const gapMs = 300;
const burst = { writeCount: 30, restMs: 40_000 };
const [segmentsMax, pageCount, recordBytes, numberLength] = [3, 4, 32, 6];
/** The least that is patched by its extents. */
const largeBytes = 2 ** 20;
const renamePeriod = 23;
const unfinishedSuffix = ".new";

/** @param contents by the path from a volume's root */
export function filesText(contents: ReadonlyMap<string, string>): string {
  return textOf(new Map([...contents].map(([path, content]) => [path, recordsOf(content)])));
}

/** Usage: database steady|bursts small|large VOLUME…, with the pod's name in HOSTNAME */
export async function runDatabase(platform: Platform, runs: DatabaseRun[]): Promise<void> {
  const { process, clock, timers, os } = platform;
  const [, pace, size, ...roots] = process.argv;
  const volumes: Volume[] = [];
  for (const root of roots) volumes.push(await open(platform, root));
  const state = (): readonly string[] => volumes.map(({ files }) => textOf(files));
  const writes: DatabaseWrite[] = [];
  runs.push({ pod: process.env["HOSTNAME"] ?? "", fromMs: clock.monotonicMs(), found: state(), writes });
  const author = `${os.hostname()}.${runs.length}`;
  const records = volumes.flatMap(({ files }) => [...files.values()].flatMap((file) => [...file.values()]));
  for (let number = Math.max(0, ...records.map((record) => parseInt(record, 10) || 0)) + 1; ; number++) {
    for (const change of changesOf(volumes, number, `${number}@${author}`.padEnd(recordBytes), size === "large")) {
      const exists = change.volume.files.has(change.path);
      note(change);
      const files = state();
      const index = writes.push({ files }) - 1;
      await store(platform, change, exists);
      writes[index] = { files, acknowledgedAtMs: clock.monotonicMs() };
      await timers.sleep(pace === "bursts" && writes.length % burst.writeCount === 0 ? burst.restMs : gapMs);
    }
  }
}

function* changesOf(volumes: readonly Volume[], number: number, record: string, isLarge: boolean): Generator<Change> {
  const [first, last] = [volumes[0], volumes.at(-1)];
  if (first === undefined || last === undefined) throw new Error("a database needs a volume");
  const pathsIn = ({ files }: Volume, folder: string) => [...files.keys()].filter((path) => dirname(path) === folder);
  const [name, page] = [String(number).padStart(numberLength, "0"), number % pageCount];
  const whole = { kind: "write", offset: 0, record, sizeBytes: recordBytes } as const;
  const segments = pathsIn(first, "log").sort();
  yield { ...whole, volume: first, path: `log/${name}` };
  if (isLarge) {
    const [path = `pages/${name}`] = pathsIn(last, "pages");
    yield { ...whole, volume: last, path, offset: (page * largeBytes) / pageCount, sizeBytes: largeBytes };
    if (number % renamePeriod === 0) yield { kind: "rename", volume: last, path, to: `pages/${name}` };
  } else yield { ...whole, volume: last, path: `pages/${page}` };
  for (const path of segments.slice(0, -segmentsMax)) yield { kind: "remove", volume: first, path };
}

function note(change: Change): void {
  const { files } = change.volume;
  const records = files.get(change.path) ?? new Map<number, string>();
  files.delete(change.path);
  if (change.kind === "rename") files.set(change.to, records);
  if (change.kind === "write") files.set(change.path, new Map([...records, [change.offset, change.record]]));
}

async function store(platform: Platform, change: Change, exists: boolean): Promise<void> {
  const [{ files }, { root }] = [platform, change.volume];
  const file = join(root, change.path);
  if (change.kind === "remove") await files.unlink(file);
  else if (change.kind === "rename") await files.rename(file, join(root, change.to));
  else {
    await using handle = await (exists ? files.open(file, "r+") : files.open(file + unfinishedSuffix, "w"));
    if (!exists) await handle.truncate(change.sizeBytes);
    await handle.write(Buffer.from(change.record), 0, recordBytes, change.offset);
    await handle.sync();
    if (exists) return;
    await files.rename(file + unfinishedSuffix, file);
  }
  await sync(platform, dirname(file));
}

/** Like a bind mount, it keeps to the folder that the path leads to now. What it has read is on the disk. */
async function open(platform: Platform, given: string): Promise<Volume> {
  const volume = { root: await platform.files.realpath(given), files: new Map<string, Records>() };
  for (const folder of ["log", "pages"]) {
    await platform.files.mkdir(join(volume.root, folder), { recursive: true });
    for (const name of await platform.files.readdir(join(volume.root, folder))) {
      if (name.endsWith(unfinishedSuffix)) continue;
      const file = join(volume.root, folder, name);
      volume.files.set(join(folder, name), recordsOf(await platform.files.readFile(file, "utf8")));
      await sync(platform, file);
    }
  }
  await sync(platform, volume.root);
  return volume;
}

async function sync({ files }: Platform, path: string): Promise<void> {
  await using handle = await files.open(path, "r");
  await handle.sync();
}

function recordsOf(content: string): Records {
  return new Map(content.matchAll(/[^\0]+/g).map(({ index, 0: record }) => [index, record]));
}

function textOf(files: ReadonlyMap<string, Records>): string {
  const words = [...files]
    .filter(([path]) => !path.endsWith(unfinishedSuffix))
    .flatMap(([path, records]) => [
      path,
      ...[...records].map(([offset, record]) => `${path}+${offset}=${record.trim()}`),
    ]);
  return words.sort().join(" ");
}
