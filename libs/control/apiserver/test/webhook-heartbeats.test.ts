import t from "tap";
import { isComponentLease } from "../src/admission/webhooks/heartbeats.ts";

t.test("only the components' own Leases bypass admission webhooks", async (t) => {
  const user = { name: "system:node:n1", groups: ["system:nodes"] };
  const bypasses = (change: object) =>
    isComponentLease({
      resource: { group: "coordination.k8s.io" },
      namespace: "kube-system",
      user,
      ...change,
    } as never);
  t.ok(bypasses({}) && bypasses({ user: { name: "system:kube-scheduler", groups: [] } }));
  for (const change of [
    { resource: { group: "" } },
    { namespace: "shop" },
    { user: { ...user, groups: [] } },
    { user: { ...user, name: "tenant" } },
  ])
    t.notOk(bypasses(change), JSON.stringify(change));
});
