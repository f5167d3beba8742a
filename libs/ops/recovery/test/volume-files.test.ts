// Which files a restore of objects requests.
import t from "tap";
import {
  fileRestore,
  fileRestoreOf,
  localPath,
  localPathNode,
  savedRecordOf,
  volumeAnnotations,
  volumeCopies,
  type Node,
  type PersistentVolume,
} from "@triarch/apimachinery";
import { utf8, utf8Text } from "@triarch/base";
import { copyEditors } from "../src/copy/copy-rows.ts";
import { planFiles } from "../src/namespace/files-plan.ts";
import { FileRequests, type FileRequestOptions } from "../src/rows/file-requests.ts";
import { EditingReview } from "../src/rows/row-edits.ts";
import { inCopyOrder, type VolumeCopy } from "../src/volumes/copy-choice.ts";
import { restoreStateOf } from "../src/volumes/follow-restore.ts";

const savedAtMs = Date.UTC(2030, 0, 1);

function volume(name: string, phase = "Bound"): PersistentVolume {
  const annotations = {
    [volumeAnnotations.provisionedBy]: localPath.provisioner,
    [volumeAnnotations.selectedNode]: "s1",
    [volumeCopies.savedAnnotation]: JSON.stringify({ atMs: savedAtMs, currentAtMs: savedAtMs }),
    [fileRestore.requestAnnotation]: JSON.stringify({ id: "past", source: { kind: "upload" } }),
    "triarch.dev/directory": "requested",
  };
  const spec = { claimRef: { namespace: "shop", name }, persistentVolumeReclaimPolicy: "Delete" };
  return {
    apiVersion: "v1",
    kind: "PersistentVolume",
    metadata: { name, uid: name, annotations },
    spec,
    status: { phase },
  };
}

const node: Node = {
  apiVersion: "v1",
  kind: "Node",
  metadata: { name: "s1", annotations: { [volumeCopies.reportAnnotation]: "{}" } },
  status: { addresses: [{ type: "InternalIP", address: "192.0.2.1" }] },
};

async function restored(options: Partial<FileRequestOptions>) {
  const editor = new FileRequests({ id: "new", asOf: "latest", isCopy: false, ...options });
  const editors = [...(options.isCopy ? copyEditors : []), editor];
  const review = new EditingReview({ visit: () => undefined, finish: () => new Set() }, editors, undefined);
  const lease = {
    apiVersion: "coordination.k8s.io/v1",
    kind: "Lease",
    metadata: { name: "kube-scheduler" },
    spec: { renewTime: "2030-01-02T00:00:00.000000Z" },
  };
  for (const [key, object] of Object.entries({
    "persistentvolumes/a": volume("a"),
    "persistentvolumes/b": volume("b", "Released"),
    "minions/s1": node,
    "leases/kube-system/kube-scheduler": lease,
  }))
    review.visit(`/registry/${key}`, utf8(JSON.stringify(object)));
  await review.finish();
  const read = (key: string): unknown => JSON.parse(utf8Text(review.replacements().get(`/registry/${key}`)!));
  const [bound, released] = ["a", "b"].map((name) => read(`persistentvolumes/${name}`) as PersistentVolume);
  return { bound: bound!, released: released!, node: read("minions/s1") as Node, text: editor.lines.join("\n") };
}

t.test("a rebuild requests only missing files, and drops the requests of the past", async (t) => {
  const { bound, released, node, text } = await restored({ asOf: 5 });
  const source = { kind: "backup", repository: "shop/a/a" };
  t.same(fileRestoreOf(bound), { id: "new", source: { ...source, asOfMs: 5 }, path: undefined, onlyIfMissing: true });
  t.same([localPathNode(bound), bound.metadata?.annotations?.["triarch.dev/directory"]], ["s1", "expected"]);
  t.equal(fileRestoreOf(released), undefined);
  t.same(node.metadata?.annotations, {}, "no volume moves to a machine that may be lost");
  t.match(text, /survived are kept[^]*shop.a on s1: saved at 2030-01-01/);
  t.notMatch(JSON.stringify(fileRestoreOf((await restored({})).bound)), "asOfMs");
  t.match(fileRestoreOf((await restored({ asOf: "snapshot" })).bound), { source: { asOfMs: Date.UTC(2030, 0, 2) } });
});

t.test("a copy's volumes are on none of the original's nodes", async (t) => {
  const { bound, released, node } = await restored({ isCopy: true });
  t.same([localPathNode(bound), savedRecordOf(bound)], ["s1.of-the-original", undefined]);
  t.match(JSON.stringify(bound.spec?.nodeAffinity), "triarch.dev/original-volumes", "until it is moved");
  t.same([released.spec?.persistentVolumeReclaimPolicy, node.status], ["Retain", {}]);
});

t.test("a namespace restore takes the nearest copy of the claim's own volume", async (t) => {
  const point = (atMs: number): VolumeCopy => ({ kind: "point", volume: "a", atMs });
  const saved = (atMs: number, of = "a"): VolumeCopy => ({
    kind: "saved",
    volume: of,
    repository: `shop/a/${of}`,
    atMs,
    snapshot: "",
    isPoint: true,
    sizeBytes: 1,
  });
  const copies = inCopyOrder([saved(10), saved(20), point(20), point(30), saved(35, "later"), saved(40)]);
  const plan = (asOfMs?: number, unknown = {}) =>
    planFiles({ volume: volume("a"), node, asOfMs, known: { copies, location: "", replaced: undefined, unknown } });
  t.match(
    [19, 20, 39, undefined].map((asOfMs) => plan(asOfMs)),
    [saved(10), point(20), point(30), saved(40)].map((copy) => ({ copy })),
  );
  t.match(plan(9), { kind: "none", reason: "its oldest copy is later" });
  t.match(plan(40, { saved: "the bucket is down" }), { kind: "none", reason: "the bucket is down" });
});

t.test("a follower sees that its request was replaced, or that no node works on it", async (t) => {
  t.same(restoreStateOf(volume("a"), node, "mine"), { kind: "withdrawn" });
  t.match(restoreStateOf(volume("a"), node, "past"), { isBlocked: true, detail: "s1, which is not ready" });
  t.match(restoreStateOf(volume("a"), undefined, "past"), { isBlocked: true, detail: "a ready node" });
});
