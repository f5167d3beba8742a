// The program of a scenario's database. Each write changes one file atomically, and is on the disk before the next begins.
// So the moments of its volumes, as a power cut could leave them, are exactly the states between its writes.
//
// It adds a segment to `log` in its first volume, overwrites one of the `pages` in its last, and removes the oldest segment.
// All files have one size, so only their content shows a torn copy.
import { dirname, join } from "node:path";
import type { Platform } from "@triarch/platform";
import type { DatabaseRun, DatabaseWrite } from "@triarch/scenario";

interface Volume {
  readonly root: string;
  /** The content, by the path from the root. */
  readonly files: Map<string, string>;
}

interface Change {
  readonly volume: Volume;
  readonly path: string;
  /** Undefined removes the file. */
  readonly content: string | undefined;
}

const gapMs = 300;
const burst = { writeCount: 30, restMs: 40_000 };
const [segmentsMax, pageCount, contentLength, numberLength] = [3, 4, 32, 6];
const unfinishedSuffix = ".new";

export function filesText(files: ReadonlyMap<string, string>): string {
  const finished = [...files].filter(([path]) => !path.endsWith(unfinishedSuffix));
  return finished
    .map(([path, content]) => `${path}=${content.trim()}`)
    .sort()
    .join(" ");
}

/** Usage: database steady|bursts VOLUME…, with the pod's name in HOSTNAME */
export async function runDatabase(platform: Platform, runs: DatabaseRun[]): Promise<void> {
  const { process, clock, timers, os } = platform;
  const [, pace, ...roots] = process.argv;
  const volumes: Volume[] = [];
  for (const root of roots) volumes.push(await open(platform, root));
  const state = (): readonly string[] => volumes.map(({ files }) => filesText(files));
  const writes: DatabaseWrite[] = [];
  runs.push({ pod: process.env["HOSTNAME"] ?? "", fromMs: clock.monotonicMs(), found: state(), writes });
  const author = `${os.hostname()}.${runs.length}`;
  const numbers = volumes.flatMap(({ files }) => [...files.values()].map((content) => parseInt(content, 10) || 0));
  for (let number = Math.max(0, ...numbers) + 1; ; number++) {
    for (const { volume, path, content } of changesOf(volumes, number, `${number}@${author}`.padEnd(contentLength))) {
      const isInPlace = volume.files.has(path);
      if (content === undefined) volume.files.delete(path);
      else volume.files.set(path, content);
      const files = state();
      const index = writes.push({ files }) - 1;
      await store(platform, join(volume.root, path), content, isInPlace);
      writes[index] = { files, acknowledgedAtMs: clock.monotonicMs() };
      await timers.sleep(pace === "bursts" && writes.length % burst.writeCount === 0 ? burst.restMs : gapMs);
    }
  }
}

function changesOf(volumes: readonly Volume[], number: number, content: string): readonly Change[] {
  const [first, last] = [volumes[0], volumes.at(-1)];
  if (first === undefined || last === undefined) throw new Error("a database needs a volume");
  const segments = [...first.files.keys()].filter((path) => path.startsWith("log/")).sort();
  return [
    { volume: first, path: `log/${String(number).padStart(numberLength, "0")}`, content },
    { volume: last, path: `pages/${number % pageCount}`, content },
    ...segments.slice(0, -segmentsMax).map((path) => ({ volume: first, path, content: undefined })),
  ];
}

/** Like a bind mount, it keeps to the folder that the path leads to now. What it has read is on the disk. */
async function open(platform: Platform, given: string): Promise<Volume> {
  const volume = { root: await platform.files.realpath(given), files: new Map<string, string>() };
  for (const folder of ["log", "pages"]) {
    await platform.files.mkdir(join(volume.root, folder), { recursive: true });
    for (const name of await platform.files.readdir(join(volume.root, folder))) {
      if (name.endsWith(unfinishedSuffix)) continue;
      const file = join(volume.root, folder, name);
      volume.files.set(join(folder, name), await platform.files.readFile(file, "utf8"));
      await sync(platform, file);
    }
  }
  await sync(platform, volume.root);
  return volume;
}

async function store(platform: Platform, file: string, content: string | undefined, isInPlace: boolean): Promise<void> {
  const { files } = platform;
  if (content === undefined) await files.unlink(file);
  else if (isInPlace) return files.writeFile(file, content, { flag: "r+", flush: true });
  else {
    await files.writeFile(file + unfinishedSuffix, content, { flush: true });
    await files.rename(file + unfinishedSuffix, file);
  }
  await sync(platform, dirname(file));
}

async function sync({ files }: Platform, path: string): Promise<void> {
  await using handle = await files.open(path, "r");
  await handle.sync();
}
