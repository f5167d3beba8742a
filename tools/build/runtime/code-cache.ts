// V8's compiled code for the bundle's chunks. Node's own cache is taken before a module runs, so it lacks the functions,
// which V8 compiles at their first call. This one is taken again after the program has worked for a while.
//
// A file is a CRC-32 of the rest, the work that preceded it, and V8's data. V8 validates neither its data nor the content
// of the source, so the name has a checksum of the source. A torn or unreadable file is a miss, and a failed write is ignored.
import type { Script } from "node:vm";

// An import would evaluate the lazy exports of these modules.
const fs = process.getBuiltinModule("node:fs");
const path = process.getBuiltinModule("node:path");
const vm = process.getBuiltinModule("node:vm");
const { crc32 } = process.getBuiltinModule("node:zlib");

const [workOffset, dataOffset] = [4, 8];
/** A run replaces a file if it has done this much more work, so that a `--help` does not decide what a server gets. */
const workGrowthMin = 1.25;
const workMsMin = 20;
/** V8 discards code that has not run for 30 s, so a checkpoint that comes late would save less than the file has. */
const ageMsMax = 25_000;
/** Between two files, so that the thread serves its requests. */
const pauseMs = 20;

export interface CodeCacheOptions {
  readonly folder: string;
  /** The files that came with the package. One that V8 accepts is used as it is, and nothing is written for its chunk. */
  readonly shippedFolder?: string | undefined;
  /** Every run adds its functions, however short it is. */
  readonly isPrecompiling?: boolean;
  /** Programs call different functions of a chunk, so each has its own files. */
  readonly program: string;
  /** The delays after which a chunk's file may be replaced. An earlier exit counts as one. */
  readonly checkpointsMs: readonly number[];
  /** A thread's first miss removes the oldest files beyond this. */
  readonly filesMax: number;
  /** The CPU time that this thread has used. */
  readonly workMs: () => number;
}

interface Entry {
  readonly file: string;
  readonly script: Script;
  readonly workAtLoadMs: number;
  readonly loadedAtMs: number;
  savedWorkMs: number;
}

export class CodeCache {
  readonly #options: CodeCacheOptions;
  /** Those that have not passed their last checkpoint. */
  readonly #warming = new Set<Entry>();
  #saving = Promise.resolve();
  #isPrepared = false;
  /** V8 rejects all that another version, or one with other flags, has compiled. */
  #isShippedRejected = false;

  constructor(options: CodeCacheOptions) {
    this.#options = options;
  }

  compile(filename: string, source: Buffer): Script {
    const { folder, shippedFolder, program, workMs } = this.#options;
    const name = `${program}-${path.basename(filename, ".js")}-${crc32(source).toString(16)}`;
    const file = `${folder}/${name}`;
    const shipped =
      shippedFolder === undefined || this.#isShippedRejected ? undefined : readIntact(`${shippedFolder}/${name}`);
    const saved = shipped ?? readIntact(file);
    const script = new vm.Script(source.toString(), { filename, cachedData: saved?.subarray(dataOffset) });
    const isHit = saved !== undefined && script.cachedDataRejected === false;
    if (shipped !== undefined) {
      this.#isShippedRejected = !isHit;
      return script;
    }
    const entry = {
      file,
      script,
      workAtLoadMs: workMs(),
      loadedAtMs: Date.now(),
      savedWorkMs: isHit ? saved.readUInt32LE(workOffset) : 0,
    };
    // A thread may be terminated before its first checkpoint.
    if (!isHit) this.#saveNow(entry);
    void this.#saveAtCheckpoints(entry);
    return script;
  }

  /** To be called when the thread exits. */
  flush(): void {
    for (const entry of [...this.#warming].filter((warming) => this.#isOutdated(warming))) this.#saveNow(entry);
  }

  async #saveAtCheckpoints(entry: Entry): Promise<void> {
    this.#warming.add(entry);
    for (const delayMs of this.#options.checkpointsMs) {
      await sleep(delayMs);
      if (this.#isOutdated(entry)) await (this.#saving = this.#saving.then(() => this.#save(entry)));
    }
    this.#warming.delete(entry);
  }

  #isOutdated({ loadedAtMs, workAtLoadMs, savedWorkMs }: Entry): boolean {
    if (Date.now() - loadedAtMs > ageMsMax) return false;
    if (this.#options.isPrecompiling === true) return true;
    return this.#options.workMs() - workAtLoadMs > savedWorkMs * workGrowthMin + workMsMin;
  }

  async #save(entry: Entry): Promise<void> {
    await fs.promises.writeFile(entry.file, this.#serialize(entry), { mode: 0o600 }).catch(() => undefined);
    await sleep(pauseMs);
  }

  #saveNow(entry: Entry): void {
    try {
      this.#prepareFolder();
      fs.writeFileSync(entry.file, this.#serialize(entry), { mode: 0o600 });
    } catch {
      entry.savedWorkMs = Infinity; // The disk is full or read-only, so this run does not try again.
    }
  }

  #serialize(entry: Entry): Buffer {
    entry.savedWorkMs = Math.round(this.#options.workMs() - entry.workAtLoadMs);
    const content = Buffer.concat([Buffer.alloc(dataOffset), entry.script.createCachedData()]);
    content.writeUInt32LE(entry.savedWorkMs, workOffset);
    content.writeUInt32LE(crc32(content.subarray(workOffset)));
    return content;
  }

  #prepareFolder(): void {
    if (this.#isPrepared) return;
    this.#isPrepared = true;
    const { folder, filesMax } = this.#options;
    fs.mkdirSync(folder, { recursive: true, mode: 0o700 });
    const names = fs.readdirSync(folder);
    if (names.length <= filesMax) return;
    const newestFirst = names
      .map((name) => path.join(folder, name))
      .map((file) => ({ file, writtenAtMs: fs.statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0 }))
      .sort((left, right) => right.writtenAtMs - left.writtenAtMs);
    for (const { file } of newestFirst.slice(filesMax)) fs.rmSync(file, { force: true });
  }
}

function readIntact(file: string): Buffer | undefined {
  try {
    const content = fs.readFileSync(file);
    const isIntact = content.length > dataOffset && content.readUInt32LE() === crc32(content.subarray(workOffset));
    return isIntact ? content : undefined;
  } catch {
    return undefined;
  }
}

function sleep(delayMs: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, delayMs).unref());
}
