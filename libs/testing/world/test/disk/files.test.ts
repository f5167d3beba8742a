// The same random operations on the real file system and on the simulated one must have the same outcomes.
import { constants, type Stats } from "node:fs";
import { buffer } from "node:stream/consumers";
import { pathToFileURL } from "node:url";
import { crc32 } from "node:zlib";
import t from "tap";
import { seededRng, type Rng } from "@triarch/base";
import { systemPlatform, type Files } from "@triarch/platform";
import { Machine, outcomeOf, pick, temporaryDirectory } from "./support.ts";

const { O_CREAT, O_DIRECTORY, O_EXCL, O_NOFOLLOW, O_RDWR } = constants;
const flags = ["r", "r+", "w", "w+", "wx", "a", "a+", O_RDWR | O_CREAT | O_EXCL, O_NOFOLLOW, O_DIRECTORY];

interface Step {
  readonly files: Files;
  readonly rng: Rng;
  readonly path: string;
  readonly other: string;
}

/** Node builds these from several system calls, so only the code of an error is compared. */
const composite: Record<string, (step: Step) => Promise<unknown>> = {
  mkdirRecursive: ({ files, path }) => files.mkdir(path, { recursive: true, mode: 0o750 }),
  rm: ({ files, path, rng }) => files.rm(path, { recursive: rng.int(2) === 0, force: rng.int(2) === 0 }),
  async handle({ files, path, rng }) {
    await using file = await files.open(path, pick(rng, flags), 0o640);
    const actions: (() => Promise<unknown>)[] = [
      async () => (await file.write(bytes(rng))).bytesWritten,
      async () => (await file.write(Buffer.alloc(5000, rng.int(2)), 10, 4500, rng.int(9000))).bytesWritten,
      async () => (await file.write("text", rng.int(9000))).bytesWritten,
      async () => crc32((await file.read(Buffer.alloc(6000), 5, 5000, rng.int(9000))).buffer),
      async () => crc32((await file.read({ buffer: Buffer.alloc(100) })).buffer),
      async () => crc32(await file.readFile()),
      async () => summary(await file.stat()),
      () => file.appendFile(bytes(rng)),
      () => file.truncate(rng.int(9000)),
      () => file.datasync(),
      () => file.close(),
    ];
    const outcomes = [];
    for (let count = 0; count < 6; count++) outcomes.push(await outcomeOf(pick(rng, actions)()));
    return outcomes;
  },
};

const simple: Record<string, (step: Step) => Promise<unknown>> = {
  access: ({ files, path }) => files.access(path, constants.X_OK),
  appendFile: ({ files, path, rng }) => files.appendFile(path, bytes(rng)),
  chmod: ({ files, path, rng }) => files.chmod(path, pick(rng, [0o700, 0o755])),
  copyFile: ({ files, path, other }) => files.copyFile(path, other),
  exists: async ({ files, path }) => files.existsSync(path),
  link: ({ files, path, other }) => files.link(path, other),
  lstat: async ({ files, path }) => summary(await files.lstat(path)),
  mkdir: ({ files, path }) => files.mkdir(path),
  readdir: async ({ files, path }) => (await files.readdir(path)).sort(),
  readFile: async ({ files, path }) => crc32(await files.readFile(pathToFileURL(path))),
  readlink: ({ files, path }) => files.readlink(path),
  realpath: ({ files, path }) => files.realpath(path),
  rename: ({ files, path, other }) => files.rename(path, other),
  rmdir: ({ files, path }) => files.rmdir(path),
  stat: async ({ files, path }) => summary(await files.stat(path)),
  stream: async ({ files, path }) =>
    crc32(await buffer(files.createReadStream(path, { start: 3, end: 6000, highWaterMark: 2500 }))),
  symlink: ({ files, path, rng }) => files.symlink(relativePath(rng), path),
  truncate: ({ files, path, rng }) => files.truncate(path, rng.int(9000)),
  unlink: ({ files, path }) => files.unlink(path),
  writeChunks: ({ files, path, rng }) => files.writeFile(path, [bytes(rng), "end"], { flag: "wx", mode: 0o600 }),
  writeFile: ({ files, path, rng }) => files.writeFile(path, bytes(rng)),
};

function bytes(rng: Rng): Buffer {
  return Buffer.alloc(1 + rng.int(9000), String(rng.next()));
}

function relativePath(rng: Rng): string {
  return Array.from({ length: pick(rng, [1, 1, 2, 2, 3]) }, () => pick(rng, ["a", "b", "c"])).join("/");
}

function summary(stats: Stats): unknown[] {
  return stats.isDirectory() ? [stats.mode] : [stats.mode, stats.size, stats.nlink, stats.isFile()];
}

async function randomTrace(files: Files, root: string, seed: number): Promise<string[]> {
  const trace = [];
  await files.mkdir(root, { recursive: true });
  for (let index = 0; index < 200; index++) {
    const rng = seededRng(seed * 1000 + index);
    const [name, operation] = pick(rng, Object.entries(rng.int(4) === 0 ? composite : simple));
    const step = { files, rng, path: `${root}/${relativePath(rng)}`, other: `${root}/${relativePath(rng)}` };
    const outcome = await operation(step).catch((error: NodeJS.ErrnoException) =>
      name in composite ? error.code : [error.code, error.errno, error.syscall, error.path, error.message],
    );
    trace.push(JSON.stringify([name, step.path, step.other, outcome]));
  }
  return trace;
}

async function treeTrace(files: Files, root: string): Promise<unknown[]> {
  await files.mkdir(`${root}/from/sub`, { recursive: true, mode: 0o700 });
  await files.writeFile(`${root}/from/sub/file`, "content", { mode: 0o600, flush: true });
  await files.writeFile(`${root}/from/LOCK`, "");
  await files.symlink("sub/file", `${root}/from/link`);
  const filter = (path: string): boolean => !path.endsWith("LOCK");
  const trace = [
    await outcomeOf(files.cp(`${root}/from`, `${root}/new/plain`, { recursive: true })),
    await outcomeOf(files.cp(`${root}/from`, `${root}/flat`, { recursive: true, dereference: true, filter })),
    await outcomeOf(files.cp(`${root}/from`, `${root}/none`)),
    await outcomeOf(files.cp(`${root}/from`, `${root}/from/sub/inner`, { recursive: true })),
    await outcomeOf(files.cp(`${root}/from`, `${root}/from/LOCK`, { recursive: true })),
    await files.readlink(`${root}/new/plain/link`),
    files.statSync(`${root}/none`, { throwIfNoEntry: false }),
    (await files.stat(`${root}/flat/link`, { bigint: true })).size,
    (await files.readdir(root, { recursive: true }))
      .sort()
      .map((path) => [path, summary(files.lstatSync(`${root}/${path}`))]),
    (await files.readdir(root, { recursive: true, withFileTypes: true }))
      .map((entry) => `${entry.parentPath} ${entry.name} ${entry.isFile()}`)
      .sort(),
  ];
  for await (const entry of await files.opendir(`${root}/from/sub`)) trace.push(entry.name);
  return trace;
}

process.umask(0o022);

t.test("random operations have the outcomes that they have on the real file system", async (t) => {
  await using directory = await temporaryDirectory();
  for (let seed = 1; seed <= 13; seed++) {
    const root = `${directory.path}/${seed}`;
    const machine = new Machine(seed);
    const real = await randomTrace(systemPlatform.files, root, seed);
    const simulated = await machine.run(randomTrace(machine.start().files, root, seed));
    const index = real.findIndex((line, at) => line !== simulated[at]);
    t.equal(simulated[index], real[index], `seed ${seed}`);
  }
});

t.test("trees are copied and listed as on the real file system", async (t) => {
  await using directory = await temporaryDirectory();
  const machine = new Machine();
  const simulated = await machine.run(treeTrace(machine.start().files, directory.path));
  t.strictSame(simulated, await treeTrace(systemPlatform.files, directory.path));
});

t.test("an option that is not simulated is rejected", async (t) => {
  const machine = new Machine();
  await t.rejects(machine.run(machine.start().files.rm("/tmp", { maxRetries: 1 })), /the option maxRetries/);
});
