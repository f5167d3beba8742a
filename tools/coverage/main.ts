// Measures which source lines a run of the tests reaches, in a clone of any commit; see test/README.md.
//   node tools/coverage/main.ts instrument CLONE   rewrites that clone's sources
//   node tools/coverage/main.ts report CLONE       prints each package's lines, and lists the missed ones in a file
// V8's own coverage does not fit: it is lost when a test kills a server, and it needs the caches of compiled code off.
import { execFileSync } from "node:child_process";
import { chmodSync, existsSync, globSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { table } from "../bench/figures.ts";
import { addProbes, recorderModule } from "./probes.ts";

interface ProbedFile {
  readonly file: string;
  readonly firstNumber: number;
  readonly lines: readonly number[];
}

const sources = "{apps/*,libs/*,libs/*/*}/src/**/*.ts";
const exclude = ["apps/console/**", "libs/testing/**", "**/*.d.ts"];

const [command, given] = process.argv.slice(2);
if (given === undefined || (command !== "instrument" && command !== "report"))
  throw new Error("usage: node tools/coverage/main.ts instrument|report CLONE");
const clone = resolve(given);
/** The simulated cluster may write only there. */
const folder = join(clone, "node_modules/.cache/simulation/coverage");
const hitsFile = join(folder, "hits");
const probesFile = join(folder, "probes.json");
if (command === "instrument") instrument();
else report();

function instrument(): void {
  if (execFileSync("git", ["-C", clone, "status", "--porcelain"]).length > 0)
    throw new Error(`${clone} has uncommitted changes; use a new clone, because its sources are rewritten`);
  if (!existsSync(join(clone, "node_modules/.triarch-install")))
    throw new Error(`run \`npm run build\` in ${clone} first, because its installation would remove ${folder}`);
  const recorder = join(clone, "coverage-recorder.mjs");
  const prelude = `import { $hits, $hit } from ${JSON.stringify(recorder)};`;
  const probed: ProbedFile[] = [];
  let probes = 0;
  for (const file of globSync(sources, { cwd: clone, exclude }).sort()) {
    const source = readFileSync(join(clone, file), "utf8").replace(/^#!/, "//");
    const { code, lines } = addProbes(file, source, probes);
    if (lines.length === 0) continue;
    writeFileSync(join(clone, file), prelude + code);
    probed.push({ file, firstNumber: probes, lines });
    probes += lines.length;
  }
  mkdirSync(folder, { recursive: true });
  writeFileSync(recorder, recorderModule(hitsFile, probes));
  writeFileSync(probesFile, JSON.stringify(probed));
  writeFileSync(hitsFile, new Uint8Array(probes));
  chmodSync(hitsFile, 0o666); // Some tests run programs as another user.
  console.log(`Now run: TRIARCH_LAB_SHARED=${folder} ${join(clone, ".ci/run")}`);
}

/** A line counts if a statement begins on it, and is reached if any of those has run. */
function report(): void {
  const hits = readFileSync(hitsFile);
  const files = (JSON.parse(readFileSync(probesFile, "utf8")) as ProbedFile[]).map(({ file, firstNumber, lines }) => {
    const all = new Set(lines);
    const reached = new Set(lines.filter((_, index) => hits[firstNumber + index] === 1));
    return {
      file,
      count: all.size,
      missed: [...all].filter((line) => !reached.has(line)).sort((left, right) => left - right),
    };
  });
  const packages = Map.groupBy(files, ({ file }) => file.slice(0, file.indexOf("/src/"))).set("all", files);
  const rows = [...packages].map(([name, own]) => {
    const count = own.reduce((sum, file) => sum + file.count, 0);
    const reached = count - own.flatMap(({ missed }) => missed).length;
    return [name, String(count), String(reached), ((100 * reached) / count).toFixed(2)];
  });
  const missedFile = join(folder, "missed.txt");
  writeFileSync(missedFile, files.flatMap(({ file, missed }) => missed.map((line) => `${file}:${line}\n`)).join(""));
  console.log(`${table(["package", "lines", "reached", "%"], rows)}\nThe other lines are in ${missedFile}.`);
}
