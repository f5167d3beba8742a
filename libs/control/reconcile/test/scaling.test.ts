import t from "tap";
import type { HorizontalPodAutoscalerBehavior, Pod } from "@triarch/apimachinery";
import {
  defaultEvictionLimits,
  limitScaling,
  planDeployment,
  proposeFromPods,
  revisionAnnotation,
  zoneEvictionRate,
  type ScalingRequest,
} from "@triarch/reconcile";

/** The replicas for a 50% target, given each pod's utilization. */
function propose(...usages: (number | "missing" | "pending")[]): number {
  const pods = usages.map((usage, i): Pod => ({
    metadata: { name: String(i) },
    spec: { containers: [{ name: "c", resources: { requests: { memory: "100" } } }] },
    status: { phase: usage === "pending" ? "Pending" : "Running" },
  }));
  const samples = new Map(
    usages.flatMap((usage, i) =>
      typeof usage === "number" ? [[String(i), { milli: usage * 1_000, windowStartMs: 0 }] as const] : [],
    ),
  );
  const workload = { replicas: pods.length, pods, tolerance: { up: 0.1, down: 0.1 }, nowMs: 0 };
  return proposeFromPods(workload, {
    resource: "memory",
    samples,
    target: { type: "Utilization", averageUtilization: 50 },
  }).replicas;
}

t.test("replicas from utilization", async (t) => {
  t.equal(propose(100, 100), 4);
  t.equal(propose(54, 54), 2, "within the tolerance");
  t.equal(propose(10, 10, 10, 10), 1);
  t.equal(propose(10, 10, 10, "missing"), 3, "a missing pod counts as fully used");
  t.equal(propose(70, "pending", "pending"), 3, "starting pods will take the load");
  t.throws(() => propose("pending"), /did not receive metrics/);
});

t.test("behaviours", async (t) => {
  const limit = (behavior: HorizontalPodAutoscalerBehavior, request: Partial<ScalingRequest>) =>
    limitScaling(
      { scaleTargetRef: { kind: "Deployment", name: "d" }, minReplicas: 2, maxReplicas: 50, behavior },
      {
        current: 10,
        proposed: 99,
        recommendations: [],
        changes: [],
        defaultDownWindowMs: 300_000,
        nowMs: 30_000,
        ...request,
      },
    ).replicas;
  const policies = [
    { type: "Pods", value: 4, periodSeconds: 60 },
    { type: "Percent", value: 15, periodSeconds: 60 },
  ];
  const earlier = [{ atMs: 0, replicas: 3 }];
  t.equal(limit({}, {}), 20);
  t.equal(limit({}, { current: 40 }), 50);
  t.equal(limit({ scaleUp: { policies } }, {}), 14);
  t.equal(limit({ scaleUp: { policies } }, { changes: earlier }), 11);
  t.equal(limit({ scaleDown: { policies, selectPolicy: "Min" } }, { proposed: 1 }), 8);
  t.equal(limit({ scaleDown: { selectPolicy: "Disabled" } }, { proposed: 1 }), 10);
  t.equal(limit({}, { proposed: 1, recommendations: earlier }), 3);
  t.equal(limit({}, { proposed: 1, recommendations: earlier, nowMs: 301_000 }), 2);
  t.equal(limit({ scaleUp: { stabilizationWindowSeconds: 60 } }, { recommendations: earlier }), 10);
});

t.test("eviction rates of a zone", async (t) => {
  const rate = (ready: number, notReady: number) => zoneEvictionRate({ ready, notReady }, defaultEvictionLimits);
  t.same([rate(1, 2), rate(2, 3), rate(20, 40), rate(0, 5)], [0.1, 0, 0.01, 0.1]);
});

t.test("Deployment revisions keep int64 precision", async (t) => {
  const ownerReferences = [{ apiVersion: "apps/v1", kind: "Deployment", name: "d", uid: "d", controller: true }];
  const old = {
    metadata: { ownerReferences, annotations: { [revisionAnnotation]: "3546343826724305832" } },
    spec: { selector: {} },
  };
  const deployment = { metadata: { uid: "d" }, spec: { selector: {}, template: { spec: { containers: [] } } } };
  t.strictSame(planDeployment(deployment, [old], { ms: 0, text: "" }).actions[0], {
    kind: "setRevision",
    revision: "3546343826724305833",
  });
});
