// `npm run simulate:hosts -- [COUNT] [FIRST]` runs that many seeds. With a COUNT of 1 it prints the run's trace.
import { simulate } from "./simulate.ts";

const [count = 10_000, first = 1] = process.argv.slice(2, 4).map(Number);
let failed = 0;
for (let seed = first; seed < first + count; seed++) {
  const { violation, trace = [] } = simulate(seed) ?? {};
  if (violation === undefined) continue;
  failed += 1;
  process.stdout.write([...(count === 1 ? trace : []), violation, ""].join("\n"));
}
process.stdout.write(`${count - failed} passed, ${failed} failed\n`);
process.exitCode = failed > 0 ? 1 : 0;
