// A few rounds of fuzzing with a fixed seed, and proof that the fuzzer finds planted faults. fuzz.long.ts runs more.
import t from "tap";
import { utf8Text } from "@triarch/base";
import { Fuzzer } from "./fuzzer.ts";
import { loadTargets } from "./load-targets.ts";
import type { FuzzTarget } from "./target.ts";

const seed = 1;
const roundsDefault = 4;
/** Fewer where a round costs ten times as much, and more where later rounds reach further branches of the parser. */
const roundsOf: Readonly<Record<string, number>> = {
  "api-yaml": 2,
  "supervisor CSR": 2,
  "api-managed-fields": 10,
  "spdy-frames": 16,
  "etcd-gateway-json": 40,
  "peer-payloads": 40,
  "supervisor join": 40,
};
/** For the growth checks of random slices. Those that a target lists have the full size. */
const repeatedBytesMax = 128 * 1024;
/** For each target, so that a stall fails the target that has it. */
const timeout = 120_000;
t.setTimeout(400_000);

async function findingsOf(run: (text: string) => unknown) {
  const planted: FuzzTarget = {
    name: "planted",
    seeds: ["a,b,c,d"],
    dictionary: ["!", ","],
    inputBytesMax: 200_000,
    run: (input) => run(utf8Text(input)),
    isRejection: (error) => error instanceof SyntaxError,
  };
  const fuzzer = new Fuzzer(planted, seed);
  for (let round = 0; round < 20 && fuzzer.findings.length === 0; round++) await fuzzer.round();
  return fuzzer.findings.map(({ kind }) => kind);
}

t.test(
  "the fuzzer finds a planted crash and planted quadratic cost, and accepts a rejection",
  { timeout },
  async (t) => {
    const failOn = (error: Error) => (text: string) => {
      if (text.includes("!,")) throw error;
    };
    t.strictSame(await findingsOf(failOn(new TypeError("planted"))), ["crash"]);
    t.strictSame(await findingsOf(failOn(new SyntaxError("bad input"))), []);
    const quadratic = (text: string) => text.split(",").filter((_, __, items) => items.lastIndexOf("absent") >= 0);
    t.strictSame(await findingsOf(quadratic), ["growth"]);
  },
);

t.test("mutated inputs stay small, and timers run between rounds", async (t) => {
  const sizesBytes: number[] = [];
  const run = (input: Uint8Array) => sizesBytes.push(input.length);
  const acceptsAll = { name: "any", seeds: ["a".repeat(1_000)], inputBytesMax: 1 << 24, run, isRejection: () => false };
  const fuzzer = new Fuzzer(acceptsAll, seed);
  const timeLimit = AbortSignal.timeout(1);
  for (let round = 0; round < 15; round++) await fuzzer.round();
  const largeCount = sizesBytes.filter((sizeBytes) => sizeBytes > 100_000).length;
  t.ok(largeCount < sizesBytes.length / 20, `only those of the growth checks are large: ${largeCount}`);
  t.ok(timeLimit.aborted);
});

for (const target of await loadTargets()) {
  t.test(target.name, { timeout }, async (t) => {
    for (const input of target.seeds) await target.run(new Uint8Array(Buffer.from(input)));
    const fuzzer = new Fuzzer(target, seed);
    await fuzzer.start();
    const rounds = roundsOf[target.name] ?? roundsDefault;
    for (let round = 0; round < rounds; round++) await fuzzer.round(repeatedBytesMax);
    t.strictSame(
      fuzzer.findings.map(({ description }) => description),
      [],
      `replay with: npm run fuzz -- --seed ${seed} --only "${target.name}"`,
    );
  });
}
