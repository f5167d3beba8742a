import { posix } from "node:path";
import * as fc from "fast-check";
import t from "tap";
import { confinedNames, confinedPath, PathError } from "@triarch/base";

t.test("an accepted path is below the root, in the form that node:path gives it", async (t) => {
  const names = fc.array(fc.constantFrom("", ".", "..", "...", "..a", "a", "\\", " "), { maxLength: 6 });
  const property = fc.property(names, (parts) => {
    const path = parts.join("/");
    const resolved = posix.resolve("/data/root", path);
    const isBelow = !path.startsWith("/") && !parts.includes("..") && resolved !== "/data/root";
    try {
      return confinedPath("/data/root", path) === resolved && isBelow;
    } catch (error) {
      return error instanceof PathError && !isBelow;
    }
  });
  await t.resolves(fc.assert(property, { seed: 1, numRuns: 2000 }));
});

t.test("each rejection has a code", async (t) => {
  const paths = { absolute: "/a", parent: "a/../b", root: "./", nul: "a\0", tooLong: "é".repeat(128) };
  for (const [code, path] of Object.entries(paths)) t.throws(() => confinedPath("/r", path), { code });
  t.equal(confinedPath("/r", ".", { allowRoot: true }), "/r");
  t.equal(confinedNames("/r", "a", "b"), "/r/a/b");
  for (const name of ["", ".", "..", "a/b"]) t.throws(() => confinedNames("/r", "a", name), { code: "notAName" });
});
