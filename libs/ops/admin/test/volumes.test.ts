// What `status` says about missing volumes, and when `volume accept-empty` acts.
import t from "tap";
import {
  fileRestoreOf,
  localPath,
  volumeAnnotations,
  volumeDirectory,
  volumeFolder,
  type Node,
  type PersistentVolume,
} from "@triarch/apimachinery";
import type { KubeClient } from "@triarch/client";
import { readVolumes } from "../src/status/volume-problems.ts";
import { planAcceptance, type AcceptanceFacts } from "../src/volumes/acceptance-plan.ts";

const { stateAnnotation, acceptedAnnotation, missingLabel } = volumeDirectory;
const nodeOf = (name: string, report: string, status = "True"): Node => ({
  metadata: { name, annotations: { [localPath.restoredAnnotation]: report, [localPath.rootAnnotation]: `/${name}` } },
  status: { conditions: [{ type: "Ready", status }] },
});
const volumeOf = (annotations = {}, labels = {}): PersistentVolume => ({
  metadata: {
    name: "pv",
    uid: "v",
    labels,
    annotations: {
      [volumeAnnotations.provisionedBy]: localPath.provisioner,
      [volumeAnnotations.selectedNode]: "a",
      ...annotations,
    },
  },
  spec: { claimRef: { namespace: "shop", name: "data" }, hostPath: { path: "/a/pv", type: "DirectoryOrCreate" } },
});
const plan = (node: Node | undefined, facts: Partial<AcceptanceFacts> = {}) =>
  planAcceptance({ volume: volumeOf(), node, target: node, targetName: "a", now: "now", ...facts });
const toB = { target: nodeOf("b", "all"), targetName: "b" };

t.test("only a volume that is known to be missing is given up", async (t) => {
  t.throws(() => plan(nodeOf("a", "all,other=missing")), /reports no missing directory/);
  t.throws(() => plan(nodeOf("a", "all"), { ...toB, target: nodeOf("b", "all,v=missing") }), /reports no missing/);
  t.throws(() => plan(nodeOf("a", "all", "Unknown"), toB), /may still have the claim's data/);
  t.throws(() => plan(nodeOf("a", "")), /reports no missing directory/);
  t.throws(() => plan(undefined), /there is no node a/);
  t.throws(() => plan(undefined, { ...toB, target: nodeOf("b", "all", "False") }), /node b is not ready/);
  t.match(plan(nodeOf("a", "all,v=missing")), { kind: "request" });
});

t.test("a move is one write, and a repeated command adds none", async (t) => {
  const annotations = { [stateAnnotation]: "requested", [acceptedAnnotation]: "now" };
  t.hasStrict(plan(undefined, toB), {
    volume: {
      metadata: { annotations: { ...annotations, [volumeAnnotations.selectedNode]: "b" } },
      spec: {
        hostPath: { path: "/b/pv", type: "DirectoryOrCreate" },
        nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [{ values: ["b"] }] }] } },
      },
    },
  });
  t.same(plan(nodeOf("a", "all,v=missing"), { volume: volumeOf(annotations) }), { kind: "pending" });
  const volume = volumeOf({ ...annotations, [stateAnnotation]: "expected" });
  t.same(plan(nodeOf("a", "all"), { volume }), { kind: "done", acceptedAt: "now" });
  t.throws(() => plan(nodeOf("a", "all"), { volume, ...toB }), /reports no missing directory/);
});

t.test("status prints a command for each claim, up to a limit", async (t) => {
  const problemsOf = async (items: PersistentVolume[]) =>
    (await readVolumes({ list: async () => ({ items, metadata: {} }) } as unknown as KubeClient, Promise.resolve([])))
      .problems;
  const [directory, node] = ["directory", "node"].map((part) => volumeOf({}, { [missingLabel]: part }));
  t.match(await problemsOf([directory!, node!]), [
    {
      message: /shop.data lacks its directory .a.pv on a .an earlier release/,
      remedy: /volume list shop.data.*accept-empty shop.data`$/,
    },
    { message: /node a, which does not exist/, remedy: /volume list shop.data.*accept-empty shop.data --node NODE`$/ },
  ]);
  t.match((await problemsOf(new Array<PersistentVolume>(51).fill(node!))).at(-1), { remedy: /kubectl get pv -l/ });
});

t.test("a moved volume keeps the folder of its class, but not that of its former host", async (t) => {
  const volume = volumeOf({ [volumeFolder.classAnnotation]: "/ssd" });
  t.throws(() => plan(undefined, { ...toB, volume }), /not reported that it can keep volumes in \/ssd/);
  t.hasStrict(plan(undefined, { ...toB, volume, target: nodeOf("b", "all,subfolder=s") }), {
    volume: { spec: { hostPath: { path: "/ssd/s/pv" } } },
  });
  t.strictSame(
    plan(undefined, { ...toB, volume: volumeOf({ [volumeFolder.hostAnnotation]: "/old" }) }),
    plan(undefined, toB),
  );
});

t.test("an acceptance ends a pending restore of files", async (t) => {
  const volume = volumeOf({ "triarch.dev/restore-files": JSON.stringify({ id: "r", source: { kind: "upload" } }) });
  const accepted = plan(nodeOf("a", "all,v=missing"), { volume });
  t.same([accepted.kind, accepted.kind === "request" && fileRestoreOf(accepted.volume)], ["request", undefined]);
});
