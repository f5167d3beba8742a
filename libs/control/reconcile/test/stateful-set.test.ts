import t from "tap";
import type { ControllerRevision, StatefulSet, StatefulSetUpdateStrategy } from "@triarch/apimachinery";
import { planStatefulSet } from "@triarch/reconcile";

function revision(name: string): ControllerRevision {
  const template = { metadata: { labels: { app: "db" } }, spec: { containers: [{ name: "db", image: name }] } };
  return { metadata: { name }, revision: 1, data: { spec: { template } } };
}

/** The images of the pods that replace all three, while the rollout has reached only the last one. */
function replacements(updateStrategy: StatefulSetUpdateStrategy): (string | undefined)[] {
  const set: StatefulSet = {
    metadata: { name: "db", namespace: "d", uid: "u" },
    spec: {
      replicas: 3,
      ordinals: { start: 5 },
      podManagementPolicy: "Parallel",
      selector: {},
      template: {},
      updateStrategy,
    },
    status: { replicas: 3, currentReplicas: 2 },
  };
  const { create } = planStatefulSet(set, [], { current: revision("good"), update: revision("bad") }, 0);
  return create.map((pod) => pod.spec?.containers[0]?.image);
}

t.test("without rollingUpdate, a lost pod that the rollout has not reached returns at the old revision", async (t) => {
  t.same(replacements({ type: "RollingUpdate" }), ["good", "good", "bad"]);
  t.same(replacements({ type: "RollingUpdate", rollingUpdate: { partition: 0 } }), ["bad", "bad", "bad"]);
  t.same(replacements({ type: "OnDelete" }), ["bad", "bad", "bad"]);
});
