// The archives that `triarch volume restore` sends and unpacks, with the real tar.
import { execFileSync } from "node:child_process";
import { link, lstat, mkdir, readdir, readFile, readlink, symlink, truncate, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Readable } from "node:stream";
import t from "tap";
import { systemPlatform as platform } from "@triarch/platform";
import { unpackArchive } from "../src/volumes/restore-to-dir.ts";
import { archiveOf } from "../src/volumes/upload-files.ts";

const { signal } = new AbortController();
const skip = process.platform !== "linux" && "it needs GNU tar";

t.test("a folder or a file arrives as `data`, with its links and holes", { skip }, async (t) => {
  const root = t.testdir({
    "a, b": { ".hidden": "h", "-n\\t": "x".repeat(200_000), sparse: "" },
    folder: {},
    file: {},
  });
  const source = join(root, "a, b");
  await symlink("./.hidden", join(source, "soft"));
  await link(join(source, ".hidden"), join(source, "hard"));
  await truncate(join(source, "sparse"), 2 ** 26);
  await unpackArchive(platform, archiveOf(platform, { source, isFolder: true }, signal), join(root, "folder"), signal);
  const data = join(root, "folder/data");
  t.same(await readdir(data), await readdir(source));
  const [hard, sparse] = [await lstat(join(data, "hard")), await lstat(join(data, "sparse"))];
  t.same([await readlink(join(data, "soft")), hard.nlink, sparse.size, sparse.blocks], ["./.hidden", 2, 2 ** 26, 0]);
  const file = { source: join(source, "-n\\t"), isFolder: false };
  await unpackArchive(platform, archiveOf(platform, file, signal), join(root, "file"), signal);
  t.equal((await readFile(join(root, "file/data"))).length, 200_000);
});

t.test("an archive that lacks a file is not finished", { skip }, async (t) => {
  const chunks: Buffer[] = [];
  const source = join(t.testdir(), "absent");
  await t.rejects(
    async () => {
      for await (const chunk of archiveOf(platform, { source, isFolder: false }, signal)) chunks.push(chunk);
    },
    { name: "OperationError", message: /cannot read .*absent/ },
  );
  t.same(chunks, []);
});

t.test("no member of an archive is written outside the target", { skip }, async (t) => {
  const root = t.testdir({ source: { file: "changed" }, outside: { kept: "kept" } });
  const [source, outside] = [join(root, "source"), join(root, "outside")];
  await symlink(outside, join(source, "absolute"));
  await symlink("../../outside", join(source, "relative"));
  /** Each member as `SOURCE=NAME`. */
  const cases = [
    ["file=data/../../outside/kept"],
    [`file=${outside}/kept`],
    ["absolute=data/link", "file=data/link/kept"],
    ["relative=data/link", "file=data/link/new"],
    ["absolute=data", "file=data/kept"],
  ];
  for (const [index, members] of cases.entries()) {
    const pairs = members.map((member) => member.split("="));
    const names = pairs.map(([from, to]) => `--transform=s,^${from}$,${to},S`);
    const archive = execFileSync("tar", ["-cPf-", "-C", source, ...names, ...pairs.map(([from = ""]) => from)]);
    const target = join(root, `target${index}`);
    await mkdir(target);
    await t.rejects(unpackArchive(platform, Readable.from([archive]), target, signal), /cannot unpack/, members.join());
    t.same([await readdir(outside), await readFile(join(outside, "kept"), "utf8")], [["kept"], "kept"]);
  }
});

t.test("a transfer that breaks off is an error", { skip }, async (t) => {
  const root = t.testdir({ data: {}, target: {} });
  await writeFile(join(root, "data/file"), "x");
  async function* broken(): AsyncGenerator<Buffer> {
    yield execFileSync("tar", ["-cf-", "-C", root, "data"]).subarray(0, 512);
    throw new Error("reset");
  }
  await t.rejects(unpackArchive(platform, broken(), join(root, "target"), signal), /reset/);
});
