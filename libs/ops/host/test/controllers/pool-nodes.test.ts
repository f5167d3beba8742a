import t from "tap";
import { cloudTaintKey, type Taint } from "@triarch/apimachinery";
import { machineLabels, type NodePool } from "@triarch/plans";
import { factsOf } from "../../src/controllers/pools/pool-nodes.ts";

t.test("a machine has not joined its pool until its cloud has initialized it", async (t) => {
  const pool = { metadata: { name: "p" }, spec: {} } as NodePool;
  const isPrepared = (...taints: Taint[]): boolean =>
    factsOf({ metadata: { labels: machineLabels(pool, undefined) }, spec: { taints } }, pool, undefined).isPrepared;
  t.strictSame([isPrepared(), isPrepared({ key: cloudTaintKey, effect: "NoSchedule" })], [true, false]);
});
