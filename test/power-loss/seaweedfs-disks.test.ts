// The SeaweedFS recipe starts only on a file system that syncs each write to its files, the earlier ones included.
import { mkdir, readdir, truncate, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t, { type Test } from "tap";
import { assertDefined } from "@triarch/base";
import { hasCommand, runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { runProgram } from "../support/command.ts";
import { enterOwnNetwork } from "../support/own-network.ts";
import { needsLoopDisks } from "./disks.ts";
import { commandOf, initContainers } from "./seaweedfs-recipe.ts";

const withoutDisks = await needsLoopDisks();
if (withoutDisks === false) enterOwnNetwork([], { hasOwnMounts: true });
const run = (file: string, ...args: string[]) => runCommand(file, args, { platform });
const rejection = { exitCode: 1, stdout: /cannot make writes synchronous.*ext4 or XFS/ };

async function needs(type: string): Promise<string | false> {
  return withoutDisks || (!(await hasCommand(`mkfs.${type}`, { platform })) && `there is no mkfs.${type}`);
}

/** Runs the init container on a claim that the recipe's earlier version has used, and then adds a file. */
async function initialise(t: Test, type: string, programs: Readonly<Record<string, string>> = {}) {
  const folder = t.testdir({ claim: {}, bin: {}, image: "" });
  const [claim, image] = [join(folder, "claim"), join(folder, "image")];
  for (const [name, script] of Object.entries(programs))
    await writeFile(join(folder, "bin", name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  if (type !== "tmpfs") await truncate(image, 320 * 2 ** 20).then(() => run(`mkfs.${type}`, "-q", image));
  await run("mount", "-t", type, image, claim);
  await using _mount = { [Symbol.asyncDispose]: async () => void (await run("umount", claim)) };
  const volume = join(claim, "volume");
  await mkdir(volume);
  await writeFile(join(volume, "1.dat"), "earlier");
  const container = assertDefined(initContainers[0], "the recipe has an init container");
  const result = await runProgram("env", await commandOf(container, { name: "weed-0", claim, programs: folder }));
  await writeFile(join(volume, "2.dat"), "later");
  const { stdout } = await runProgram("lsattr", ["1.dat", "2.dat"], { cwd: volume });
  return { result, files: await readdir(volume), synchronous: stdout.match(/(?<=^\S*S\S* +)\S+$/gm) };
}

for (const type of ["ext4", "xfs"])
  t.test(`on ${type}, earlier and later files are synchronous`, { skip: await needs(type) }, async (t) => {
    const { result, files, synchronous } = await initialise(t, type);
    t.match(result, { exitCode: 0 });
    t.strictSame({ files: files.sort(), synchronous }, { files: ["1.dat", "2.dat"], synchronous: ["1.dat", "2.dat"] });
  });

t.test("it rejects btrfs, whose new files lack the attribute", { skip: await needs("btrfs") }, async (t) => {
  t.match((await initialise(t, "btrfs")).result, rejection);
});

t.test("it rejects a file system without the attribute", { skip: withoutDisks }, async (t) => {
  t.match((await initialise(t, "tmpfs")).result, rejection);
});

for (const program of ["chattr", "lsattr"])
  t.test(`it notices that ${program} has failed silently`, { skip: withoutDisks }, async (t) => {
    t.match((await initialise(t, "ext4", { [program]: "exit 0" })).result, rejection);
  });
