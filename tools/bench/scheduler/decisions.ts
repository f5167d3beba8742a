// The CPU cost of one decision and its cache update as the cluster fills, without I/O.
import { seededRng } from "@triarch/base";
import { ClusterCache, emptyListers, Planner } from "@triarch/scheduling";
import { benchNode, benchTemplate } from "./workloads.ts";

/** Microseconds per pod at 3 and at 30 bound pods per node. */
export function measureDecisions(nodes: number, isConstrained: boolean): Record<string, number> {
  const cache = new ClusterCache();
  for (let i = 0; i < nodes; i++) cache.setNode(benchNode(i));
  const planner = new Planner(cache, emptyListers, seededRng(1));
  let bound = 0;
  const fillTo = (count: number): void => {
    for (; bound < count; bound++) {
      const pod = benchTemplate(isConstrained ? bound % 100 : 0, isConstrained);
      const plan = planner.plan(String(bound), pod);
      if (plan.kind !== "node") throw new Error(plan.message);
      cache.setPod(String(bound), pod, plan.nodeName);
    }
  };
  const figures: Record<string, number> = {};
  for (const count of [3 * nodes, 30 * nodes]) {
    fillTo(count);
    const before = process.cpuUsage();
    fillTo(count + nodes);
    const { user, system } = process.cpuUsage(before);
    figures[`${isConstrained ? "constrained" : "plain"} decision at ${count} pods, µs`] = (user + system) / nodes;
  }
  return figures;
}
