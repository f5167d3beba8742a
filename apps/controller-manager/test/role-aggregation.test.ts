// An aggregated ClusterRole has the rules of the roles that it selects.
import t from "tap";
import type { ClusterRole, PolicyRule } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { pollMs, withVirtualCluster } from "./support/virtual-cluster.ts";

t.setTimeout(60_000);

t.test("rules follow the roles that the selectors choose", (t) =>
  withVirtualCluster({}, async ({ client, time }) => {
    const ref = resourceRefs.clusterRoles;
    const rulesOnce = async (name: string, count: number): Promise<readonly PolicyRule[]> => {
      for (;;) {
        // No rules are written as null.
        const rules = (await client.get<ClusterRole>(ref, { name })).rules ?? [];
        if (rules.length === count) return rules;
        await time.sleep(pollMs);
      }
    };
    const rule = { verbs: ["get"], apiGroups: ["example.com"], resources: ["carts"] };
    const labels = { "example.com/carts": "true" };
    await client.create<ClusterRole>(ref, {
      metadata: { name: "all" },
      aggregationRule: { clusterRoleSelectors: [{ matchLabels: labels }] },
      rules: [],
    });
    await client.create<ClusterRole>(ref, { metadata: { name: "part", labels }, rules: [rule] });
    t.same(await rulesOnce("all", 1), [rule]);
    await client.delete(ref, { name: "part" });
    t.same(await rulesOnce("all", 0), []);
  }),
);
