import t from "tap";
import { localPath, volumeAnnotations, type JsonObject, type ObjectReference } from "@triarch/apimachinery";
import { differenceOf } from "../src/namespace/differences.ts";
import { forCreation, inCreationOrder, skipReasons, type SavedObject } from "../src/namespace/plan.ts";
import { isJobWithStatus, jobNotes, restoredStatus } from "../src/namespace/status-plan.ts";
import { planVolumeStep, type VolumeFacts } from "../src/namespace/volume-plan.ts";
import { metadataField } from "../src/rows/stored-objects.ts";

function saved(kind: string | undefined, name: string, owner?: string, fields: JsonObject = {}): SavedObject {
  const ownerReferences = owner === undefined ? [] : [{ uid: owner, controller: true }];
  return {
    resource: { group: "", resource: "objects", storagePrefix: "", ...(kind && { kind }) },
    object: { metadata: { name, uid: name, ownerReferences }, ...fields },
  };
}
const namesOf = (items: Iterable<SavedObject>) => [...items].map(({ object }) => metadataField(object, "name"));

t.test("data precedes every controller's object, and dependents precede their owners", async (t) => {
  const ordered = [
    saved("Secret", "password", "database"),
    saved("ConfigMap", "release"),
    saved("PersistentVolumeClaim", "unowned"),
    saved("ReplicaSet", "web-1", "web"),
    saved("Deployment", "web", "release"),
    saved(undefined, "cycle", "cycle"),
    saved(undefined, "database", "app"),
    saved(undefined, "app"),
    saved("ResourceQuota", "quota", "app"),
  ];
  t.same(namesOf(inCreationOrder(ordered.toReversed())), namesOf(ordered));
});

t.test("an ephemeral claim is skipped with its pod, whose successor could not use it", async (t) => {
  const pod = saved("Pod", "db-0", "db", { spec: { volumes: [{ name: "tmp", ephemeral: {} }] } });
  const claims = ["db-0-tmp", "data-db-0"].map((name) => saved("PersistentVolumeClaim", name, "db-0"));
  t.same(namesOf(skipReasons([pod, ...claims]).keys()), ["db-0", "db-0-tmp"]);
});

t.test("a pod's generated ResourceClaim is skipped, and any other is created without its devices", async (t) => {
  const status = { allocation: { devices: {} }, reservedFor: [{ name: "web" }] };
  const ownerReferences = [{ kind: "Pod", name: "web", uid: "web", controller: true }];
  const generated = saved("ResourceClaim", "web-gpu", undefined, {
    metadata: { name: "web-gpu", ownerReferences },
    status,
  });
  const shared = saved("ResourceClaim", "shared", undefined, { status });
  t.same(namesOf(skipReasons([generated, shared]).keys()), ["web-gpu"]);
  t.equal(forCreation(shared, [])["status"], undefined);
});

t.test("join tokens and host records are not brought back", async (t) => {
  const types = { token: "bootstrap.kubernetes.io/token", record: "triarch.dev/host", other: "Opaque" };
  const secrets = Object.entries(types).map(([name, type]) => saved("Secret", name, undefined, { type }));
  t.same(namesOf([...skipReasons(secrets).keys()]), ["token", "record"]);
});

t.test("only lost content matters", async (t) => {
  const spec = { replicas: 1, paused: true };
  const item = saved("Deployment", "web", undefined, { spec });
  const matters = (change: JsonObject) => differenceOf(item, { ...item.object, spec: { ...spec, ...change } })?.matters;
  t.strictSame([{}, { replicas: 2 }, { added: 1 }, { paused: false }].map(matters), [undefined, false, false, true]);
  t.equal(differenceOf(saved("ReplicaSet", "pruned", "web"), undefined)?.matters, false);
  t.equal(differenceOf(saved("Secret", "password", "database"), undefined)?.matters, true);
});

t.test("a ServiceAccount's token that was issued again is reported, without its value", async (t) => {
  const item = saved("Secret", "ci", undefined, {
    type: "kubernetes.io/service-account-token",
    data: { token: "b2xk" },
  });
  const withToken = (data: JsonObject) => differenceOf(item, { ...item.object, data });
  t.equal(withToken({ token: "b2xk" }), undefined);
  for (const data of [{ token: "bmV3" }, {}] as JsonObject[])
    t.match(withToken(data), {
      description: /^\.data\.token is new and the saved one no longer works/,
      matters: false,
    });
});

t.test("a volume goes back to its own claim only", async (t) => {
  const own = { namespace: "shop", name: "data", uid: "saved" };
  const volumeOf = (claimRef: ObjectReference, persistentVolumeReclaimPolicy = "Retain") => ({
    spec: { claimRef, persistentVolumeReclaimPolicy },
  });
  const annotations = { [volumeAnnotations.bindCompleted]: "yes", [localPath.restoreAnnotation]: "true" };
  const savedClaim = { metadata: { ...own, annotations }, spec: { volumeName: "pv" } };
  const step = (facts: Partial<VolumeFacts>) =>
    planVolumeStep({ savedClaim, savedVolume: volumeOf(own), claim: undefined, volume: undefined, node: {}, ...facts })
      .kind;

  t.equal(step({}), "recreate");
  t.equal(step({ node: undefined }), "gone");
  t.equal(step({ volume: volumeOf({ ...own, uid: "of-the-first-restore" }) }), "reserve");
  t.equal(step({ volume: volumeOf(own, "Delete") }), "wait");
  t.equal(step({ volume: volumeOf({ ...own, namespace: "bank" }) }), "gone");
  t.equal(step({ volume: volumeOf(own), claim: savedClaim }), "none");
  t.equal(step({ savedVolume: undefined }), "gone", "the claim named a volume that was deleted already");
  for (const other of [{ namespace: "bank" }, { name: "other" }, { uid: "earlier" }]) {
    const savedVolume = volumeOf({ ...own, ...other });
    t.same([step({ savedVolume }), step({ savedVolume, volume: savedVolume })], ["gone", "none"]);
  }

  const volume = { ...volumeOf({ ...own, uid: "" }, "Delete"), metadata: { uid: "new", annotations } };
  const after = (report: string) =>
    step({ volume, node: { metadata: { annotations: { [localPath.restoredAnnotation]: report } } } });
  t.same(["old=found", "old=missing,new=found", "new=missing"].map(after), ["wait", "reserve", "reserve"]);

  const provisioned = { ...annotations, [volumeAnnotations.provisionedBy]: localPath.provisioner };
  const local = { ...volume, metadata: { uid: "new", annotations: provisioned } };
  const facts = { savedClaim, savedVolume: { ...local, ...volumeOf(own) }, claim: undefined, volume: local };
  const node = { metadata: { annotations: { [localPath.restoredAnnotation]: "all,new=missing" } } };
  t.match(planVolumeStep({ ...facts, node }), { kind: "reserve", missing: "directory" });
  t.match(planVolumeStep({ ...facts, node, claim: savedClaim }), { kind: "lacking" });
  t.match(planVolumeStep({ ...facts, node: undefined, volume: undefined }), { kind: "recreate" });
  t.match(planVolumeStep({ ...facts, node: undefined }), { kind: "reserve", missing: "node" });
});

t.test("an unfinished Job keeps the outcomes of its pods, and the report says what starts again", async (t) => {
  const job = (status: JsonObject) => saved("Job", "invoices", undefined, { status });
  const outcomes = { succeeded: 2, failed: 1, completedIndexes: "0,1", failedIndexes: "3" };
  const indexed = job({ ...outcomes, active: 1, ready: 1, startTime: "2026-01-01T00:00:00Z" });
  t.strictSame(restoredStatus(indexed), outcomes);
  t.ok(isJobWithStatus(indexed), "it starts no pod before that");
  t.same(jobNotes(indexed), ["continues from 2 succeeded and 1 failed", "the pods that were running start again"]);
  const uncountedTerminatedPods = { succeeded: ["a"], failed: ["b"] };
  t.strictSame(restoredStatus(job({ succeeded: 1, uncountedTerminatedPods })), { succeeded: 2, failed: 1 });
  const doomed = { type: "FailureTarget", status: "True" };
  t.same(restoredStatus(job({ conditions: [{ type: "Suspended", status: "False" }, doomed] }))?.["conditions"], [
    doomed,
  ]);
  t.notOk(isJobWithStatus(job({ active: 1 })));
});
