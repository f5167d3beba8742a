import { rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { systemPlatform } from "@triarch/platform";
import { readPolledFile } from "../src/index.ts";

t.test("a file is read again only if it is new or has changed", async (t) => {
  let nowMs = Date.now();
  const clock = { ...systemPlatform.clock, nowMs: () => nowMs };
  const file = join(t.testdir({ key: "one" }), "key");
  const platform = { ...systemPlatform, clock, files: { ...systemPlatform.files } };
  const reads = t.capture(platform.files, "readFile", systemPlatform.files.readFile);
  const readTwice = async () => [
    await readPolledFile(platform, file),
    await readPolledFile(platform, file),
    reads().length,
  ];
  t.same(await readTwice(), ["one", "one", 2], "another write could still get the same timestamp");
  nowMs += 3_600_000;
  t.same(await readTwice(), ["one", "one", 1]);
  await writeFile(`${file}.new`, "two");
  await rename(`${file}.new`, file);
  t.same(await readTwice(), ["two", "two", 1]);
  await writeFile(file, "three");
  t.same(await readTwice(), ["three", "three", 1]);
  await rm(file);
  await t.rejects(readPolledFile(platform, file), { code: "ENOENT" });
});
