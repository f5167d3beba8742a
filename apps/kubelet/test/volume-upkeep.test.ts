// How soon a volume's size follows its files.
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { systemPlatform } from "@triarch/platform";
import { FakeClock, waitFor } from "@triarch/test-support";
import { plainHome } from "@triarch/volumes";
import type { CopiesContext } from "../src/copies/copies-context.ts";
import { KeptVolume } from "../src/copies/kept-volume.ts";
import { Upkeep } from "../src/copies/upkeep.ts";

t.test("a new volume's first files show in its size within half a minute", async (t) => {
  const clock = new FakeClock();
  const kept = new KeptVolume({ metadata: { name: "v" } });
  kept.home = plainHome(t.testdir({ v: {} }), "v");
  const upkeep = new Upkeep({
    platform: { ...systemPlatform, clock },
    logger: { warn: (details: unknown) => t.fail(JSON.stringify(details)) },
    kept: new Map([["v", kept]]),
    pools: { get: () => undefined, roots: () => [], obstacles: new Map() },
    changed: () => undefined,
  } as unknown as CopiesContext);
  const measured = (bytesMin: number) =>
    waitFor(() => (kept.usedBytes ?? -1) >= bytesMin || void upkeep.advance(false), { what: `${bytesMin} bytes` });

  await measured(0);
  t.ok(kept.usedBytes! < 2 ** 20);
  writeFileSync(join(kept.home.data, "table"), randomBytes(2 * 2 ** 20));
  clock.advance(30_000);
  await measured(2 * 2 ** 20);
  t.ok(kept.usedBytes! < 3 * 2 ** 20);
});
