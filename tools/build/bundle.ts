// Bundles all programs into one flat folder: an ES module for each entry point, and the chunks that they share.
import { hash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { basename, join, relative } from "node:path";
import { build, type BuildOptions, type OutputFile } from "esbuild";
import { chunkScript, entryModule, type ScriptOf } from "./chunk-format.ts";
import { directImports } from "./direct-imports.ts";
import { commandEntries, loaderEntry, pageEntries, programEntries, testingEntry } from "./entries.ts";
import { deferredModules, lazyBuiltins, lazyLibraries, lazyUndici, pureLibraries } from "./plugins.ts";

/** Bundled CommonJS dependencies still call `require` for Node's modules. */
const requireShim = `const require=process.getBuiltinModule("module").createRequire(import.meta.url);`;
/** A chunk's name is a hash of what esbuild wrote, and must also change with what is made of that. */
const formatBanner = `// format ${hash("sha256", readFileSync(join(import.meta.dirname, "chunk-format.ts"))).slice(0, 8)}`;

/**
 * Writes dist/. Chunks of earlier builds stay, because a running process may still import them.
 * @returns the source files that were bundled, relative to `top`
 */
export async function bundle(top: string): Promise<string[]> {
  const outdir = join(top, "dist");
  const { common, programs, indexes } = buildOptions(top, outdir);
  const results = await Promise.all([
    build({ ...programs, entryPoints: programEntries }),
    build({ ...programs, entryPoints: commandEntries, define: { ...programs.define, "import.meta.main": "false" } }),
    build({ ...common, target: programs.target, entryPoints: { loader: loaderEntry } }),
    build({ ...common, target: programs.target, entryPoints: { testing: testingEntry } }),
    build({
      ...common,
      platform: "browser",
      target: ["chrome123", "firefox120", "safari17.5"],
      entryPoints: [...pageEntries],
      loader: { ".html": "copy", ".svg": "copy" },
      minify: true,
      legalComments: "none",
    }),
  ]);
  const [programFiles = [], commandFiles = [], ...others] = results.map((result) => result.outputFiles);
  const modules = [...programFiles, ...commandFiles];
  checkWorkerEntries([...modules, ...others.flat()]);
  mkdirSync(outdir, { recursive: true });
  for (const { path, contents } of others.flat()) writeAtomically(path, contents);
  writeModules(modules);
  const inputs = results.flatMap((result) => Object.keys(result.metafile.inputs));
  return [...new Set([...inputs, ...[...indexes].map((file) => relative(top, file))])];
}

/** Bundles one more program as plain ES modules. `outdir` must be below `top`, where its native modules resolve. */
export async function bundleProgram(top: string, entryPoint: string, outdir: string): Promise<void> {
  await build({
    ...buildOptions(top, outdir).programs,
    entryPoints: [entryPoint],
    banner: { js: requireShim },
    write: true,
  });
}

function buildOptions(top: string, outdir: string) {
  const indexes = new Set<string>();
  const common = {
    absWorkingDir: top,
    outdir,
    bundle: true,
    platform: "node",
    format: "esm",
    write: false,
    metafile: true,
  } as const;
  const programs = {
    ...common,
    target: "node26",
    splitting: true,
    chunkNames: "chunk-[hash]",
    // V8 keeps the source in memory. Identifiers are not minified, so stack traces need no source maps.
    minifyWhitespace: true,
    lineLimit: 200,
    legalComments: "none",
    banner: { js: formatBanner },
    define: { __dirname: "import.meta.dirname", __filename: "import.meta.filename" },
    external: ["level", "cpu-features", "*.node"],
    logOverride: { "ignored-bare-import": "error" },
    plugins: [
      directImports(top, indexes),
      pureLibraries(top),
      deferredModules,
      lazyBuiltins,
      lazyLibraries(top),
      lazyUndici(top),
    ],
  } satisfies BuildOptions;
  return { common, programs, indexes };
}

/** The entry points come last, so that a program that starts meanwhile finds its chunks. */
function writeModules(files: readonly OutputFile[]): void {
  const chunks = new Map(files.filter(isChunk).map((file) => [`./${basename(file.path)}`, file]));
  const scripts = new Map<string, string>();
  const scriptOf: ScriptOf = (specifier) => {
    const chunk = chunks.get(specifier);
    if (chunk !== undefined && !scripts.has(specifier)) {
      if (!existsSync(chunk.path)) writeAtomically(chunk.path, chunkScript(chunk.path, chunk.text, scriptOf));
      scripts.set(specifier, readFileSync(chunk.path, "utf8"));
    }
    return scripts.get(specifier);
  };
  for (const specifier of chunks.keys()) scriptOf(specifier);
  for (const { path, text } of files.filter((file) => !isChunk(file)))
    writeAtomically(path, entryModule(path, requireShim + text, scriptOf));
}

function isChunk(file: OutputFile): boolean {
  return basename(file.path).startsWith("chunk-");
}

function writeAtomically(path: string, contents: string | Uint8Array): void {
  writeFileSync(`${path}.${process.pid}`, contents);
  renameSync(`${path}.${process.pid}`, path);
}

/** Source code names a worker as `import.meta.url.endsWith(".ts") ? "x.ts" : "./x.js"`; that file must be an entry. */
function checkWorkerEntries(files: readonly OutputFile[]): void {
  const names = new Set(files.map((file) => basename(file.path)));
  for (const file of files) {
    for (const [, name = ""] of file.text.matchAll(/\.ts"\s*:\s*"(?:\.\/)?([\w./-]+\.js)"/g)) {
      if (!names.has(name)) throw new Error(`${name} is started but not bundled: add it to tools/build/entries.ts`);
    }
  }
}
