import t from "tap";
import { seededRng } from "@triarch/base";
import { emptyKeyring, mergeKeyrings, type Keyring } from "../src/index.ts";

t.test("servers agree on the newest rotation and the newest recovery key, in any order", async (t) => {
  const rng = seededRng(44);
  const random = (): Keyring => {
    const version = rng.int(4);
    const recovery = { version, recipient: `age${rng.int(2)}`, isExported: version > 1 };
    const rotation = { id: `${rng.int(2)}`, keys: [], phase: "trust" } as const;
    return { ...emptyKeyring, serial: rng.int(3), rotation, ...(version > 0 && { recovery }) };
  };
  const violations = [];
  for (let round = 0; round < 2_000; round++) {
    const all = [random(), random(), random()];
    const merged = all.reduce(mergeKeyrings);
    const hasNewest =
      merged.serial === Math.max(...all.map(({ serial }) => serial)) &&
      (merged.recovery?.version ?? 0) === Math.max(...all.map(({ recovery }) => recovery?.version ?? 0));
    if (!hasNewest || JSON.stringify(merged) !== JSON.stringify(all.reduceRight(mergeKeyrings))) violations.push(all);
  }
  t.strictSame(violations.slice(0, 1), []);
});
