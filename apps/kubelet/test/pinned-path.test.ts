import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, mkdtemp, readdir, readlink, realpath, rename, rm, stat, symlink, chmod } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t, { type Test } from "tap";
import { systemPlatform } from "@triarch/platform";
import { pinInside } from "../src/volumes/pinned-path.ts";

const skip = process.platform === "linux" ? false : "needs Linux";

async function folders(t: Test) {
  const root = await realpath(await mkdtemp(join(tmpdir(), "pinned-")));
  t.teardown(() => rm(root, { recursive: true }));
  const [volume, outside] = [join(root, "volume"), join(root, "volume-2")];
  await Promise.all([mkdir(volume), mkdir(outside)]);
  const resolve = async (subPath: string): Promise<string> => {
    await using file = await pinInside(systemPlatform, volume, subPath, true);
    return await readlink(file.path);
  };
  return { volume, outside, resolve };
}

t.test("paths stay inside the volume", { skip }, async (t) => {
  const { volume, outside, resolve } = await folders(t);
  await chmod(volume, 0o2777);
  t.equal(await resolve("a/./b/"), join(volume, "a/b"));
  t.equal((await stat(join(volume, "a/b"))).mode & 0o7777, 0o2777, "new directories have the volume's mode");
  const links = { in: "a/b", absolute: outside, up: "../volume-2", dangling: join(outside, "none"), parent: ".." };
  for (const [name, target] of Object.entries(links)) await symlink(target, join(volume, name));
  t.equal(await resolve("in/c"), join(volume, "a/b/c"));
  for (const path of ["absolute", "absolute/x", "up/x", "dangling", "dangling/x", "parent", "a/../../x", "/etc"]) {
    await t.rejects(resolve(path), { name: "ConfigError" }, path);
  }
  t.same(await readdir(outside), []);
});

t.test("a pinned path ignores a later swap", { skip }, async (t) => {
  const { volume, outside } = await folders(t);
  await using file = await pinInside(systemPlatform, volume, "a", true);
  await rename(join(volume, "a"), join(volume, "b"));
  await symlink(outside, join(volume, "a"));
  t.equal(await readlink(file.path), join(volume, "b"));
});

t.test("a concurrent swap never leads outside", { skip }, async (t) => {
  const { volume, outside, resolve } = await folders(t);
  await mkdir(join(volume, "directory"));
  await symlink(outside, join(volume, "link"));
  const swaps = `const { renameSync, rmSync } = require("node:fs"); console.log("begun");
    for (const end = Date.now() + 60000; Date.now() < end; ) for (const name of ["directory", "link"])
      try { renameSync(name, "a"); renameSync("a", name); } catch { try { rmSync("a", { recursive: true }); } catch {} }`;
  const swapper = spawn(process.execPath, ["-e", swaps], { cwd: volume });
  await once(swapper.stdout, "data");
  const results: string[] = [];
  for (let round = 0; round < 500; round++) results.push(await resolve("a/x").catch(() => volume));
  swapper.kill();
  await once(swapper, "exit");
  t.same(
    results.filter((path) => path !== volume && !path.startsWith(`${volume}/`)),
    [],
  );
  t.same(await readdir(outside), []);
});
