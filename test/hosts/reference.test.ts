import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { systemPlatform } from "@triarch/platform";
import { readConfig } from "../../libs/control/apiserver/src/server/config.ts";
import { configurationReference, referenceFile } from "../../tools/reference/configuration.ts";
import { serverKeys } from "../../tools/reference/server-keys.ts";

t.test("docs/reference/configuration.md is current", async (t) => {
  t.equal(
    await readFile(referenceFile, "utf8"),
    configurationReference(),
    "run: node tools/reference/configuration.ts",
  );
});

t.test("the reference has every section that a server accepts", async (t) => {
  const file = join(t.testdir(), "server.yaml");
  await writeFile(file, "unknown: 1");
  const message = await readConfig(systemPlatform, file).then(() => "", String);
  const accepted = /\bname(, \w+)+/.exec(message)?.[0].split(", ").sort();
  t.same([...new Set(Object.keys(serverKeys).map((key) => key.split(".")[0]))].sort(), accepted);
});
