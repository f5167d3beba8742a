import t from "tap";
import type { Node, PersistentVolumeSpec, Pod, PodSpec } from "@triarch/apimachinery";
import {
  exclusiveClaims,
  formatPermit,
  guardRecordOf,
  hasDefaultToleration,
  mobilityOf,
  parsePermit,
  permission,
  failoverCondition,
  isFailoverBlocked,
  planCondition,
  planFlappingTaint,
  withGuardRecord,
} from "../src/index.ts";

const unreachable = { key: "node.kubernetes.io/unreachable", operator: "Exists", effect: "NoExecute" } as const;
const podOf = (kind: string | undefined, spec: Partial<PodSpec> = {}): Pod => ({
  metadata: {
    namespace: "a",
    ownerReferences: kind ? [{ apiVersion: "v1", kind, name: "o", uid: "u", controller: true }] : [],
  },
  spec: { nodeName: "n1", containers: [], tolerations: [{ ...unreachable, tolerationSeconds: 300 }], ...spec },
});

t.test("which pods move, and how", async (t) => {
  const volumes = [{ name: "v", persistentVolumeClaim: { claimName: "c" } }];
  const withVolume = (spec: PersistentVolumeSpec) => mobilityOf(podOf("ReplicaSet", { volumes }), () => ({ spec }));
  const affinity = (value: string) => ({
    required: { nodeSelectorTerms: [{ matchExpressions: [{ key: "k", operator: "In" as const, values: [value] }] }] },
  });
  const none = () => undefined;
  t.same(
    ["ReplicaSet", "Job", "StatefulSet", "DaemonSet", "Node", undefined].map((kind) => mobilityOf(podOf(kind), none)),
    ["replaced", "replaced", "fenced", "tolerant", "tolerant", "unowned"],
  );
  t.equal(mobilityOf(podOf("StatefulSet", { tolerations: [{ operator: "Exists" }] }), none), "tolerant");
  t.equal(mobilityOf(podOf("StatefulSet", { volumes: [{ name: "v", hostPath: { path: "/d" } }] }), none), "local");
  t.equal(mobilityOf(podOf("ReplicaSet", { volumes }), none), "fenced", "an unknown volume");
  const withDevices = (source: object) =>
    mobilityOf(podOf("ReplicaSet", { resourceClaims: [{ name: "gpu", ...source }] }), none);
  t.same(
    [withDevices({ resourceClaimName: "c" }), withDevices({ resourceClaimTemplateName: "t" })],
    ["fenced", "replaced"],
  );
  t.equal(withVolume({ accessModes: ["ReadWriteOnce"], nodeAffinity: affinity("zone-a") }), "fenced");
  t.equal(withVolume({ accessModes: ["ReadWriteOnce"], nodeAffinity: affinity("n1") }), "local");
  t.equal(withVolume({ accessModes: ["ReadWriteOnce"], hostPath: { path: "/d" } }), "local");
  t.equal(withVolume({ accessModes: ["ReadWriteMany"] }), "replaced");
  t.equal(withVolume({ accessModes: ["ReadOnlyMany"] }), "replaced");
});

t.test("a hostPath decides whether a pod can move, and not whether it may run twice", async (t) => {
  const mounting = (readOnly: boolean, path = "/srv/media") =>
    podOf("ReplicaSet", {
      volumes: [
        { name: "v", persistentVolumeClaim: { claimName: "c" } },
        { name: "h", hostPath: { path } },
      ],
      containers: [{ name: "c", volumeMounts: [{ name: "h", mountPath: "/h", readOnly }] }],
    });
  const volume = (spec: PersistentVolumeSpec) => () => ({ spec });
  const single = volume({ accessModes: ["ReadWriteOnce"] });
  t.same([mobilityOf(mounting(true), single), mobilityOf(mounting(false), single)], ["fenced", "local"]);
  t.same(
    ["/etc/localtime", "/var/run/agent", "/run/media/disk", "/system"].map((path) =>
      mobilityOf(mounting(false, path), single),
    ),
    ["fenced", "fenced", "local", "local"],
  );
  t.same(exclusiveClaims(mounting(false), single), ["a/c"]);
  t.same(exclusiveClaims(mounting(false), volume({ accessModes: ["ReadWriteMany"] })), []);
  t.same(exclusiveClaims(mounting(false), volume({ accessModes: ["ReadWriteOnce"], local: { path: "/d" } })), []);
  t.same(exclusiveClaims(mounting(true), volume({ accessModes: ["ReadWriteOnce"], hostPath: { path: "/d" } })), [
    "a/c",
  ]);
});

t.test("a toleration is the user's if it differs from the default, or is in the template", async (t) => {
  t.ok(hasDefaultToleration(podOf("ReplicaSet")));
  t.notOk(hasDefaultToleration(podOf("ReplicaSet", { tolerations: [{ ...unreachable, tolerationSeconds: 120 }] })));
  t.notOk(hasDefaultToleration(podOf("ReplicaSet"), [{ ...unreachable, tolerationSeconds: 300 }]));
});

t.test("a permit holds only in its own boot, and until its time", async (t) => {
  const permit = parsePermit(formatPermit({ bootId: "b", standing: "committed", untilMs: 10 }));
  t.same(
    [9, 10].map((uptimeMs) => permission(permit, { bootId: "b", uptimeMs })),
    ["run", "stop"],
  );
  t.equal(permission(permit, { bootId: "c", uptimeMs: 0 }), "wait");
  t.equal(parsePermit('{"formatVersion":1,"boo'), undefined);
  t.equal(parsePermit('{"formatVersion":2}'), undefined);
});

t.test("a node cannot speak for another, or store a record that stalls the controller", async (t) => {
  const record = { node: "n1", run: "r", renewal: 1, port: 1 };
  const read = (change: object) =>
    guardRecordOf(
      withGuardRecord({ metadata: { namespace: "kube-system", name: "triarch-guard-n1" } }, { ...record, ...change }),
    );
  t.same(read({}), record);
  for (const change of [
    { node: "n2" },
    { run: "r".repeat(65) },
    { renewal: "1" },
    { port: 70_000 },
    { commitment: null },
    { commitment: { leaseMs: -1 } },
    { obstacle: {} },
    { released: {} },
    { released: ["x"] },
    { tokens: "x" },
    { ports: null },
    { callers: [1] },
    { local: { count: "many" } },
  ])
    t.equal(read(change), undefined, JSON.stringify(change));
});

t.test("a node that is lost twice is avoided until it has stayed for ten minutes", async (t) => {
  const outcome = { reason: "Fenced", unproven: [], local: [] } as const;
  let node: Node = {};
  const step = (minute: number, isLost: boolean) => {
    const taints = planFlappingTaint(node, isLost, minute * 60_000) ?? node.spec?.taints ?? [];
    const conditions =
      planCondition(node, isLost ? outcome : undefined, minute * 60_000) ?? node.status?.conditions ?? [];
    node = { spec: { taints }, status: { conditions: conditions.filter((each) => !("$patch" in each)) } } as Node;
    return `${taints.length} ${node.status?.conditions?.[0]?.reason}`;
  };
  t.same(
    [step(0, true), step(1, false), step(5, true), step(6, false), step(15, false), step(17, false), step(18, true)],
    ["0 Fenced", "0 Returned", "1 Fenced", "1 Returned", "1 Returned", "0 undefined", "0 Fenced"],
  );
});

t.test("a failover is blocked only while the out-of-service taint would help", async (t) => {
  const nodeAfter = (outcome: object): Node => {
    const full = { reason: "NoProof", why: "", unproven: [], local: [], ...outcome } as const;
    return { status: { conditions: planCondition({}, full, 0) } } as Node;
  };
  t.notOk(isFailoverBlocked(nodeAfter({ local: ["a/b"], tied: ["a/c"] })));
  t.notOk(isFailoverBlocked(nodeAfter({ reason: "Fenced", unproven: ["a/b"] })));
  t.ok(isFailoverBlocked(nodeAfter({ reason: "Off", blocking: ["a/b"] })));
  const blocked = nodeAfter({ unproven: ["a/b"] });
  t.ok(isFailoverBlocked(blocked));
  t.ok(isFailoverBlocked({ status: { conditions: [failoverCondition(blocked)!] } }), "as 0.6.0 reports it");
  t.match(planCondition(blocked, undefined, 1), [{ reason: "Returned" }, { $patch: "delete" }]);
});
