import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { addProbes, recorderModule } from "../../tools/coverage/probes.ts";

const program = `const wrap = (text: string) => (mark: string) => ({ text: mark + text });
function describe(count: number): string {
  if (count === 0)
    return "none…";
  else if (count > 9)
    return "many";
  switch (count) {
    case 1:
      return "one";
  }
  for (; count > 2; count--)
    if (count === 5) break;
  return wrap(String(count))("é").text;
}
console.log(describe(0), describe(7));
process.kill(process.pid, "SIGKILL");
`;

t.test("probes leave a program's result alone, and record its lines although it is killed", async (t) => {
  const folder = t.testdir();
  const [hits, main] = [join(folder, "hits"), join(folder, "main.mts")];
  const { code, lines } = addProbes(main, program, 0);
  writeFileSync(hits, new Uint8Array(lines.length));
  writeFileSync(main, recorderModule(hits, lines.length) + code);
  t.has(spawnSync(process.execPath, [main], { encoding: "utf8" }), { stdout: "none… é5\n", signal: "SIGKILL" });
  const recorded = readFileSync(hits);
  t.same(new Set(lines.filter((_, index) => recorded[index] === 0)), new Set([6, 9]));
  t.same(new Set(lines.filter((_, index) => recorded[index] === 1)), new Set([1, 3, 4, 5, 7, 11, 12, 13]));
});
