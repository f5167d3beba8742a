// A replacement in which `store` is a link to another file system, interrupted after each rename.
import { existsSync, statSync } from "node:fs";
import { mkdir, mkdtempDisposable, readdir, readFile, rename, symlink, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import t, { type Test } from "tap";
import { systemPlatform } from "@triarch/platform";
import { commitReplacement, finishReplacement, keptFolders, replacementPaths } from "../../src/index.ts";

const memory = "/dev/shm";
const hasOtherDisk = existsSync(memory) && statSync(memory).dev !== statSync(import.meta.dirname).dev;
const skip = !hasOtherDisk && `needs ${memory} as a second file system`;
const replacement = { keptIn: "before", install: ["store/member", "host.json"], remove: [] };

let renamesLeft = Infinity;
const crashingRename: typeof rename = async (from, to) => {
  await rename(from, to);
  if (--renamesLeft === 0) throw new Error("crash");
};
const crashing = { platform: { ...systemPlatform, files: { ...systemPlatform.files, rename: crashingRename } } };

async function write(file: string, content: string): Promise<void> {
  await mkdir(dirname(file), { recursive: true });
  await writeFile(file, content);
}

async function prepare(t: Test) {
  const root = t.testdir({ "host.json": "old" });
  const disk = await mkdtempDisposable(join(memory, "triarch-test-"));
  t.teardown(() => disk.remove());
  await symlink(disk.path, join(root, "store"));
  await write(join(root, "store/member/db"), "old");
  await write(join(root, "store/member/owner.json"), "old");
  const { staged, journal } = replacementPaths(root);
  for (const path of ["store/member/db", "host.json"]) await write(join(staged, path), "new");
  return { root, journal };
}

function contentOf(root: string, ...paths: string[]): Promise<string[]> {
  return Promise.all(paths.map((path) => readFile(join(root, path), "utf8")));
}

async function expectReplaced(t: Test, root: string): Promise<void> {
  const content = await contentOf(root, "store/member/db", "host.json", "store/before/member/db", "before/host.json");
  t.same(content, ["new", "new", "old", "old"]);
  t.same(
    [await readdir(join(root, "store")), await readdir(join(root, "store/member"))],
    [["before", "member"], ["db"]],
  );
  t.same(keptFolders(root, replacement, { platform: systemPlatform }), [
    join(root, "before"),
    join(root, "store/before"),
  ]);
}

for (const step of [1, 2, 3, 4, 5, 6]) {
  t.test(`a crash after rename ${step}`, { skip }, async (t) => {
    const { root } = await prepare(t);
    renamesLeft = step;
    await t.rejects(commitReplacement(root, replacement, crashing), { message: "crash" });
    if (await finishReplacement(root, crashing)) return expectReplaced(t, root);
    t.same([step, await contentOf(root, "store/member/db", "host.json")], [1, ["old", "old"]], "not committed");
  });
}

for (const step of [1, 2, 3, 4]) {
  t.test(`a journal of 0.2.0 that is stuck on EXDEV, with a crash after rename ${step}`, { skip }, async (t) => {
    const { root, journal } = await prepare(t);
    await writeFile(journal, JSON.stringify({ formatVersion: 1, ...replacement }));
    await mkdir(join(root, "before/store"), { recursive: true });
    await rename(join(root, "host.json"), join(root, "before/host.json"));
    renamesLeft = step;
    await t.rejects(finishReplacement(root, crashing), { message: "crash" });
    t.equal(await finishReplacement(root, crashing), true);
    await expectReplaced(t, root);
  });
}

t.test("the replacement waits for a disk that is missing after a crash", { skip }, async (t) => {
  const { root } = await prepare(t);
  renamesLeft = 2;
  await t.rejects(commitReplacement(root, replacement, crashing), { message: "crash" });
  await rename(join(root, "store"), join(root, "unmounted"));
  await t.rejects(finishReplacement(root, crashing), /mount its disk/);
  await rename(join(root, "unmounted"), join(root, "store"));
  await finishReplacement(root, crashing);
  await expectReplaced(t, root);
});
