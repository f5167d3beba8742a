import { readdirSync, readFileSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { CodeCache } from "../../tools/build/runtime/code-cache.ts";

let runs = 0;

/** One run of a program whose only chunk has a function that returns `value`. */
function run(folder: string, { value = 1, workMs = 0, filesMax = 10, shippedFolder = join(folder, "none") } = {}) {
  let usedMs = 0;
  const cache = new CodeCache({
    folder,
    shippedFolder,
    program: "test",
    checkpointsMs: [60_000],
    filesMax,
    workMs: () => usedMs,
  });
  // Each run has another path, which also keeps V8's cache in memory out of it.
  const path = `/installation-${runs++}/chunk-A.js`;
  const script = cache.compile(path, Buffer.from(`({ call() { return [${value}, new Error().stack]; } })`));
  const [result, stack] = (script.runInThisContext() as { call(): [number, string] }).call();
  usedMs = workMs;
  cache.flush();
  return { result, isHit: script.cachedDataRejected === false, hasOwnPath: stack.includes(path) };
}

const onlyFile = (folder: string): string => join(folder, readdirSync(folder).join());

t.test("a chunk's code serves every copy of it, but no other source of its length", async (t) => {
  const folder = t.testdir();
  t.match(run(folder, { workMs: 100 }), { result: 1, isHit: false });
  t.match(run(folder), { result: 1, isHit: true, hasOwnPath: true });
  t.match(run(folder, { value: 2 }), { result: 2, isHit: false });
});

t.test("only a run that has done more work replaces the file, and adds its functions", async (t) => {
  const folder = t.testdir();
  run(folder);
  const file = onlyFile(folder);
  const coldBytes = statSync(file).size;
  run(folder, { workMs: 100 });
  t.ok(statSync(file).size > coldBytes);
  utimesSync(file, 0, 0);
  run(folder, { workMs: 110 });
  t.equal(statSync(file).mtimeMs, 0);
});

t.test("a shipped file is used as it is, unless it is damaged", async (t) => {
  const root = t.testdir({ shipped: {}, own: {} });
  const [shippedFolder, folder] = [join(root, "shipped"), join(root, "own")];
  run(shippedFolder);
  t.match(run(folder, { shippedFolder, workMs: 100 }), { result: 1, isHit: true });
  t.same(readdirSync(folder), []);
  writeFileSync(onlyFile(shippedFolder), "damaged file");
  t.match([run(folder, { shippedFolder }), run(folder, { shippedFolder })], [{ isHit: false }, { isHit: true }]);
});

t.test("a damaged file is replaced", async (t) => {
  const folder = t.testdir();
  run(folder);
  const file = onlyFile(folder);
  const intact = readFileSync(file);
  for (const damaged of ["", intact.subarray(0, 100), Buffer.from(intact).fill(7, 100, 120)]) {
    writeFileSync(file, damaged);
    t.match([run(folder), run(folder)], [{ result: 1, isHit: false }, { isHit: true }]);
  }
});

t.test("a folder that cannot be written only disables the cache", async (t) => {
  t.match(run(join(t.testdir({ file: "" }), "file/cache"), { workMs: 100 }), { result: 1, isHit: false });
});

t.test("a miss removes the oldest files", async (t) => {
  const folder = t.testdir({ a: "", b: "", c: "" });
  utimesSync(join(folder, "b"), 0, 0);
  run(folder, { filesMax: 2 });
  t.match(readdirSync(folder).sort(), [/^a$/, /^c$/, /^test-chunk-A-/]);
});
