// Rewritten modules behave as the ES modules that they were.
import { join } from "node:path";
import { buildSync } from "esbuild";
import t, { type Test } from "tap";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { chunkScript, entryModule } from "../../tools/build/chunk-format.ts";
import { loaderEntry } from "../../tools/build/entries.ts";
import { top } from "../../tools/test/suites.ts";

/** @param chunks each after those that it imports @returns what the entry point prints */
async function run(t: Test, chunks: Readonly<Record<string, string>>, entry: string): Promise<string> {
  const scripts: Record<string, string> = {};
  const scriptOf = (specifier: string) => scripts[specifier.replace("./", "")];
  for (const [name, code] of Object.entries(chunks)) scripts[name] = chunkScript(name, code, scriptOf);
  const main = entryModule("main.js", entry, scriptOf);
  const folder = t.testdir({ ...scripts, copy: scripts, "main.js": main, "package.json": '{"type":"module"}' });
  buildSync({ entryPoints: [join(top, loaderEntry)], outdir: folder, bundle: true, format: "esm" });
  return (
    await runCommand(process.execPath, ["main.js"], { cwd: folder, env: { NODE_COMPILE_CACHE: "" }, platform })
  ).trim();
}

t.test("imports are hoisted, and a chunk runs once", async (t) => {
  const chunks = {
    "chunk-A.js": `console.log("é");var a=base(import.meta.url)+path.sep+all.sep;
      import path,{basename as base}from"node:path";import*as all from"node:path";if(false){await a}export{a as name};`,
    "chunk-B.js": `import{name}from"./chunk-A.js";export default name+(function(){return this})();`,
  };
  const entry = `import"./chunk-A.js";console.log((await import("./chunk-B.js")).default,(await import("node:path")).sep)`;
  t.equal(await run(t, chunks, entry), "é\nchunk-A.js//undefined /");
});

t.test("importers see an export change", async (t) => {
  const chunks = {
    "chunk-A.js": `var a,b;var init=()=>{({b}={b:a=1});return++a};export{a,b,init};`,
    "chunk-B.js": `import{a as first,b}from"./chunk-A.js";var read=()=>[first,b];export{read};`,
  };
  const entry = `import{read}from"./chunk-B.js";const all=await import("./chunk-A.js");console.log([all.init(),read(),all.a].join())`;
  t.equal(await run(t, chunks, entry), "2,2,1,2");
});

t.test("chunks are read from a copy after the originals are gone", async (t) => {
  const chunks = { "chunk-A.js": `import.meta.loadChunksFrom("copy");`, "chunk-B.js": `console.log("loaded")` };
  const entry = `import"./chunk-A.js";import{rmSync}from"node:fs";rmSync("chunk-B.js");await import("./chunk-B.js")`;
  t.equal(await run(t, chunks, entry), "loaded");
});

t.test("a top-level await fails the build", async (t) => {
  t.throws(() => chunkScript("chunk-A.js", "await main();", () => undefined), SyntaxError);
});
