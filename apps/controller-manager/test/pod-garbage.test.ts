// --terminated-pod-gc-threshold
import t from "tap";
import type { Pod } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { withVirtualCluster } from "./support/virtual-cluster.ts";

const namespace = "default";
const cases = [
  { threshold: 1, kept: ["pending", "succeeded"] },
  { threshold: 0, kept: ["evicted", "pending", "succeeded"] },
];

for (const { threshold, kept } of cases) {
  t.test(`a threshold of ${threshold}`, async (t) => {
    const controllerOptions = { terminatedPodGcThreshold: threshold };
    await withVirtualCluster({ controllerOptions }, async ({ client, time, until }) => {
      const account = { namespace, name: "default" };
      await until(() => client.get(resourceRefs.serviceAccounts, account).then(Boolean, () => false));
      const statuses = {
        succeeded: { phase: "Succeeded" },
        evicted: { phase: "Failed", reason: "Evicted" },
        pending: {},
      };
      for (const [name, status] of Object.entries(statuses)) {
        const spec = { schedulerName: "none", nodeSelector: { no: "node" }, containers: [{ name: "c", image: "i" }] };
        await client.create<Pod>(resourceRefs.pods, { metadata: { namespace, name }, spec });
        await client.patch(
          resourceRefs.pods,
          { namespace, name },
          { status },
          { type: "merge", subresource: "status" },
        );
      }
      await time.sleep(45_000);
      const { items } = await client.list<Pod>(resourceRefs.pods, { namespace });
      t.same(
        items.map(({ metadata }) => metadata?.name),
        kept,
      );
    });
  });
}
