import { readdirSync, realpathSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { systemPlatform } from "@triarch/platform";
import { deleteData } from "../src/commands/delete-data.ts";

t.test("a linked data directory is emptied, and the target of a link inside it is named", async (t) => {
  const folder = t.testdir({
    data: t.fixture("symlink", "disk"),
    disk: { pki: { "ca.key": "" }, store: t.fixture("symlink", "../ssd") },
    ssd: { member: {} },
  });
  t.same(await deleteData(systemPlatform, join(folder, "data")), [realpathSync(join(folder, "ssd"))]);
  t.same([readdirSync(join(folder, "disk")), readdirSync(join(folder, "ssd"))], [[], ["member"]]);
});
