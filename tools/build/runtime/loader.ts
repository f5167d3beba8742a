// dist/loader.js: loads the bundle's chunks, which `chunk-format.ts` has made scripts. V8 can save the compiled functions
// of a script that has run, but Node offers that for no ES module.
import { CodeCache } from "./code-cache.ts";

// An import would evaluate the lazy exports of these modules.
const { existsSync, readFileSync } = process.getBuiltinModule("node:fs");
const { createRequire, getCompileCacheDir } = process.getBuiltinModule("node:module");
const path = process.getBuiltinModule("node:path");
const { Script } = process.getBuiltinModule("node:vm");

const require = createRequire(import.meta.url);
const folderUrl = new URL("./", import.meta.url).href;

/** A chunk's `import.meta`. */
interface ChunkMeta extends ImportMeta {
  /** Later chunks are read from a copy of the bundle, and keep their URLs. */
  readonly loadChunksFrom: (folder: string) => void;
}

/** @returns its exports */
type Chunk = (loader: Loader, meta: ChunkMeta, require: NodeJS.Require) => object;

class Loader {
  readonly #exports = new Map<string, object>();
  readonly #cache: CodeCache | undefined;
  #folder = import.meta.dirname;

  constructor(cache: CodeCache | undefined) {
    this.#cache = cache;
  }

  /** Replaces an import statement. Anything but a chunk is built in or CommonJS. Chunks have no cycles. */
  load(specifier: string): unknown {
    if (!isChunk(specifier)) return process.getBuiltinModule(specifier) ?? require(specifier);
    const exports = this.#exports.get(specifier) ?? this.#evaluate(specifier);
    this.#exports.set(specifier, exports);
    return exports;
  }

  /** Replaces `import()`. */
  import(specifier: string): Promise<unknown> {
    return isChunk(specifier) ? Promise.resolve().then(() => this.load(specifier)) : import(specifier);
  }

  #evaluate(specifier: string): object {
    const filename = import.meta.dirname + specifier.slice(1);
    const source = readFileSync(this.#folder + specifier.slice(1));
    const script = this.#cache?.compile(filename, source) ?? new Script(source.toString(), { filename });
    const meta: ChunkMeta = {
      ...import.meta,
      filename,
      url: folderUrl + specifier.slice(2),
      loadChunksFrom: (folder) => void (this.#folder = folder),
    };
    return (script.runInThisContext() as Chunk)(this, meta, require);
  }
}

let loader: Loader | undefined;

/** A thread has one loader, whose cache belongs to the first entry point. */
export function loaderFor(entry: ImportMeta): Loader {
  return (loader ??= new Loader(openCache(path.basename(entry.filename, ".js"))));
}

/** It is inside Node's cache, so the same variables place it and turn it off. */
function openCache(program: string): CodeCache | undefined {
  const parent = getCompileCacheDir();
  if (parent === undefined) return undefined;
  const shipped = path.join(import.meta.dirname, "compiled");
  const cache = new CodeCache({
    folder: path.join(parent, "chunks"),
    shippedFolder: existsSync(shipped) ? shipped : undefined,
    isPrecompiling: process.env["TRIARCH_PRECOMPILE"] === "1",
    program,
    checkpointsMs: [2_000, 10_000],
    filesMax: 2_000,
    workMs: () => process.threadCpuUsage().user / 1_000,
  });
  process.once("exit", () => cache.flush());
  return cache;
}

function isChunk(specifier: string): boolean {
  return specifier.startsWith("./chunk-");
}
