import { appendFileSync, rmSync, statSync } from "node:fs";
import { basename, join } from "node:path";
import t from "tap";
import { systemPlatform } from "@triarch/platform";
import { DirectorySize } from "../src/directory-size.ts";

t.test("a finished table is measured once, and every other file each time", async (t) => {
  const tables = Array.from({ length: 100 }, (_, i) => [`${999_950 + i}.ldb`, "ten bytes."] as const);
  const directory = t.testdir({ ...Object.fromEntries(tables), "000007.log": "log" });
  const measured: string[] = [];
  const size = new DirectorySize(
    systemPlatform,
    directory,
    async (path) => (measured.push(basename(path)), statSync(path).size),
  );
  t.equal(await size.measure(), 1003);
  appendFileSync(join(directory, "000007.log"), "12");
  appendFileSync(join(directory, "1000049.ldb"), "345");
  rmSync(join(directory, "999950.ldb"));
  measured.length = 0;
  t.equal(await size.measure(), 998);
  t.same(measured.sort(), ["000007.log", "1000046.ldb", "1000047.ldb", "1000048.ldb", "1000049.ldb"]);
});
