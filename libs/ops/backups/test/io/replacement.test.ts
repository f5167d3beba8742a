import { existsSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { commitReplacement, finishReplacement, replacementPaths } from "@triarch/backups";
import { systemPlatform as platform } from "@triarch/platform";

t.test("a replacement moves nothing outside its directory", async (t) => {
  const parent = t.testdir({ neighbour: "kept", root: { own: "kept" } });
  const root = join(parent, "root");
  const { staged, journal } = replacementPaths(root);
  await mkdir(staged, { recursive: true });
  const valid = { keptIn: "before", remove: ["own"], install: [] };
  for (const change of [{ remove: ["own", "../neighbour"] }, { install: ["."] }, { keptIn: "../elsewhere" }]) {
    await t.rejects(commitReplacement(root, { ...valid, ...change }, { platform }), { name: "PathError" });
    await writeFile(journal, JSON.stringify({ formatVersion: 1, ...valid, ...change }));
    await t.rejects(finishReplacement(root, { platform }), { name: "PathError" });
  }
  t.ok(existsSync(join(parent, "neighbour")) && existsSync(join(root, "own")));
});
