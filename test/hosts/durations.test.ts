// The NodePool schema admits exactly the durations that the pool controller reads as within its range.
import * as fc from "fast-check";
import t from "tap";
import { openCluster } from "@triarch/cluster-api";
import { parseDurationMs } from "@triarch/base";
import { systemPlatform as platform } from "@triarch/platform";
import { TestCluster } from "../support/cluster.ts";
import { until } from "../support/until.ts";

t.setTimeout(200_000);
const cluster = await TestCluster.create({ runtime: "hollow", basePort: 20_200, masters: 1, workers: 0 });
t.teardown(() => cluster.destroy());
await cluster.up();

t.test("durations as Kubernetes prints them", async (t) => {
  const client = await (await openCluster({ dataDir: cluster.dataDir }, { platform })).connect("test");
  t.teardown(() => client.close());
  const ref = { group: "triarch.dev", version: "v1alpha1", resource: "nodepools", kind: "NodePool", namespaced: false };
  const create = (replaceAfter: string) =>
    client.create(
      ref,
      { metadata: { name: "pool" }, spec: { size: 0, provider: { type: "local" }, replaceAfter } },
      { dryRun: true },
    );
  await until("the NodePool resource", 20_000, () => create("5m"));
  for (const text of ["5m0s", "1h0m0s", "1.5h", "1d", "2d3h", "1s", "24d", "1500ms", "5s1h", "9999m9999m9999m"])
    await t.resolves(create(text), text);
  for (const text of ["", "0s", "999ms", "24d1s", "5", "-5m", "5 m", "1,5h", "5M", "soon", "9999999d"])
    await t.rejects(create(text), /must be a duration from 1s to 24d/, JSON.stringify(text));

  const quarters = fc.option(fc.nat(120), { freq: 2 });
  const units = [
    ["d", 86_400_000],
    ["h", 3_600_000],
    ["m", 60_000],
    ["s", 1_000],
  ] as const;
  const agrees = fc.property(fc.tuple(quarters, quarters, quarters, quarters), async (counts) => {
    const text = units.map(([unit], i) => (counts[i] === null ? "" : `${counts[i]! / 4}${unit}`)).join("");
    const ms = units.reduce((sum, [, unitMs], i) => sum + ((counts[i] ?? 0) / 4) * unitMs, 0);
    fc.pre(text !== "" && text.length <= 20);
    const isAdmitted = await create(text).then(
      () => true,
      () => false,
    );
    return parseDurationMs(text) === ms && isAdmitted === (ms >= 1_000 && ms <= 24 * 86_400_000);
  });
  await t.resolves(fc.assert(agrees, { seed: 1 }));
});
