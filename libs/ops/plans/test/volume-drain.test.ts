// The invariants of `planVolumeDrain`, and which machines of a pool a drain can empty.
import t from "tap";
import {
  copyReportAnnotation,
  handoverRequestOf,
  localPath,
  localPathNode,
  volumeAnnotations,
  withHolding,
  type CopyReport,
  type Holding,
  type Node,
  type PersistentVolume,
  type Pod,
} from "@triarch/apimachinery";
import { machineClaims, nodesByName, releaseRemedy, withHandoverRequest, withVolumesMoved } from "../src/index.ts";
import { planVolumeDrain, type DrainFacts } from "../src/volumes/drain-plan.ts";

const nowMs = Date.UTC(2027, 0, 1);
const copy: CopyReport = { volume: "pv", kind: "standby", lineage: "l", copy: "c", atMs: nowMs - 5_000 };
const noRoom = { code: "noRoom", message: "w2 has too little cpu left for its pods" } as const;
const done = { id: "auto-1", kind: "drain", state: "done", atMs: nowMs - 1_000, message: "" } as const;

function volumeOn(node: string, holding: Partial<Holding> = {}): PersistentVolume {
  const annotations = {
    [volumeAnnotations.provisionedBy]: localPath.provisioner,
    [volumeAnnotations.selectedNode]: node,
  };
  const spec = { claimRef: { namespace: "shop", name: "data", uid: "data" } };
  const volume = { metadata: { name: "pv", annotations }, spec, status: { phase: "Bound" } };
  return withHolding(volume, { generation: 0, lineage: "l", lagMs: 60_000, standby: "w2", ...holding });
}

function nodeWith(name: string, copies: readonly CopyReport[] = [], ready = "True"): Node {
  const annotations = { [copyReportAnnotation]: JSON.stringify({ copies }) };
  return { metadata: { name, annotations }, status: { conditions: [{ type: "Ready", status: ready }] } };
}

function podOn(nodeName: string, { ready = "True", metadata = {} } = {}): Pod {
  return {
    metadata: { namespace: "shop", name: "db-0", ...metadata },
    spec: { nodeName, containers: [], volumes: [{ name: "data", persistentVolumeClaim: { claimName: "data" } }] },
    status: { conditions: [{ type: "Ready", status: ready }] },
  };
}

const withCopies = (...copies: CopyReport[]) => ({ nodes: nodesByName([nodeWith("w1"), nodeWith("w2", copies)]) });
const holding = (changes: Partial<Holding>) => ({ volumes: [volumeOn("w1", changes)] });
const plan = (facts: Partial<DrainFacts> = {}) =>
  planVolumeDrain({
    node: "w1",
    ...withCopies(copy),
    ...holding({}),
    pods: [podOn("w1")],
    nowMs,
    isSettled: true,
    seen: new Map(),
    ...facts,
  });
const summary = (facts: Partial<DrainFacts> = {}): string => {
  const { held, awaited } = plan(facts);
  return [...held, ...awaited]
    .map(({ subject, message, isBlocked }) => `${isBlocked ? "! " : ""}${subject}: ${message}`)
    .join("\n");
};

t.test("D1: a pod is evicted only when its volumes can follow", async (t) => {
  t.equal(summary(), "");
  t.match(summary({ isSettled: false }), /^shop.db-0: checking/);
  t.match(summary(holding({ obstacle: noRoom })), /^! shop.db-0: shop.data cannot move, because w2 has too.*make room/);
  t.match(summary(withCopies()), /^shop.db-0: .*first copy to w2 is not whole.*volume move/);
  t.match(summary(withCopies({ ...copy, lineage: "earlier" })), /not whole/);
  t.match(summary(withCopies({ ...copy, atMs: nowMs - 180_000 })), /3m behind/);
  t.match(summary(withCopies({ ...copy, problem: "the disk is full" })), /the disk is full/);
  t.match(
    summary({ nodes: nodesByName([nodeWith("w1"), nodeWith("w2", [copy], "Unknown")]) }),
    /w2, which is not ready/,
  );
});

t.test("without standbys, and with the operator's word, pods are evicted as kubectl does", async (t) => {
  const plain = holding({ standby: undefined, obstacle: { code: "plain", message: "it is a plain directory" } });
  t.match(summary(plain), /^! .*plain/);
  t.equal(summary({ ...plain, acceptsDowntime: true }), "");
  t.equal(summary({ ...plain, nodes: nodesByName([nodeWith("w1"), { metadata: { name: "hollow" } }]) }), "");
  t.equal(summary({ ...plain, nodes: nodesByName([nodeWith("w1", [], "Unknown"), nodeWith("w2")]) }), "");
  t.equal(summary({ ...holding({ lagMs: undefined, standby: undefined }), isSettled: false }), "");
  t.equal(summary(holding({ lagMs: undefined, standby: undefined, isOptedOut: true })), "");
});

t.test("D2: the drain waits for the handover and for the successor", async (t) => {
  const { seen } = plan();
  const ended = { ...podOn("w1", { metadata: { deletionTimestamp: "now" } }), status: { phase: "Succeeded" } };
  for (const pod of [ended, podOn("")]) t.match(summary({ seen, pods: [pod] }), /^shop.data: waiting for its volume/);
  const from = { node: "w1", path: "", affinity: undefined, hostFolder: undefined };
  const handover = { id: "x", kind: "drain", phase: "arriving", from, to: "w2", volumes: ["pv"] } as const;
  const arriving = { volumes: [volumeOn("w2", { handover })], pods: [] };
  for (const acceptsDowntime of [false, true]) t.match(summary({ ...arriving, acceptsDowntime }), /moving to w2/);
  const left = { volumes: [volumeOn("w2", { outcome: done, keepers: ["w1"] })] };
  const starting = { ...left, pods: [podOn("w2", { ready: "False" })] };
  t.match(summary({ ...left, seen, pods: [] }), /has no pod yet/);
  t.match(summary({ ...starting, seen, nowMs: nowMs + 3_600_000 }), /db-0 is not ready yet/);
  t.match(summary(starting), /not ready yet/, "also for a new leader");
  t.equal(summary({ ...starting, nowMs: nowMs + 3_600_000 }), "", "an old drain does not count");
  t.equal(
    summary({ ...starting, seen: plan({ pods: [podOn("w1", { ready: "False" })] }).seen }),
    "",
    "it was not ready before",
  );
  t.equal(summary({ ...left, seen, pods: [podOn("w2")] }), "");
});

t.test("D3: before a removal, nothing may stay", async (t) => {
  const removal = { movesAllVolumes: true, pods: [] };
  t.same([summary({ pods: [] }), plan({ pods: [] }).moves], ["", []], "maintenance leaves an unused volume");
  t.equal(plan(removal).moves.length, 1);
  const requested = withHandoverRequest(volumeOn("w1"), { id: "drain-1", kind: "move" });
  t.ok(handoverRequestOf(requested));
  t.same(
    [summary({ ...removal, volumes: [requested] }), plan({ ...removal, volumes: [requested] }).moves],
    ["shop/data: a move is requested", []],
  );
  const failed = {
    ...removal,
    ...holding({ outcome: { ...done, id: "drain-1", state: "failed", message: "w2 is cordoned" } }),
  };
  t.match(summary(failed), /^! shop.data: it has not moved, because w2 is cordoned/);
  t.equal(plan({ ...failed, nowMs: nowMs + 120_000 }).moves.length, 1, "it is tried again");
  t.match(
    summary({ movesAllVolumes: true, ...holding({ lagMs: undefined, isOptedOut: true }) }),
    /^! shop.db-0: .*no standby/,
  );
  const lost = nodesByName([nodeWith("w1", [], "Unknown"), nodeWith("w2", [copy, { ...copy, kind: "aside" }])]);
  t.match(summary({ ...removal, nodes: lost }), /^! shop.data: .*volume promote --from w1/);
  t.match(summary({ ...removal, nodes: lost, node: "w2" }).split("\n"), [
    /^! the set-aside files of shop.data: .*volume discard shop.data/,
    /^! the standby of shop.data: .*volume promote shop.data/,
  ]);
  t.equal(summary({ ...removal, node: "w2" }), "", "a spare standby is made again elsewhere");
});

t.test("a pool may drain a machine whose volumes can all move", async (t) => {
  const claim = { metadata: { namespace: "shop", name: "data", uid: "data" } };
  const of = (volume: PersistentVolume, ...nodes: Node[]) =>
    machineClaims(new Set(["w1", "w2"]), nodesByName(nodes), [volume], [claim]);
  const [holder, standby] = [nodeWith("w1"), nodeWith("w2", [copy])];
  t.same(of(volumeOn("w1"), holder, standby), { claims: new Map([["w1", ["shop/data"]]]), movable: new Set(["w1"]) });
  t.equal(of(volumeOn("w1"), holder, nodeWith("w2")).movable.size, 0);
  t.equal(of(volumeOn("w1", { lagMs: undefined }), holder, standby).movable.size, 0);
  t.equal(of(volumeOn("w1"), nodeWith("w1", [{ ...copy, kind: "aside" }]), standby).movable.size, 0);
  const cordoned = { ...holder, spec: { unschedulable: true } };
  t.equal(of(volumeOn("w1", { obstacle: noRoom }), cordoned, standby).movable.size, 1, "its drain waits");
  const { claims, movable } = of(volumeOn("w1"), nodeWith("w1", [], "Unknown"), standby);
  t.same([claims.get("w2"), movable.size], [["the standby of shop/data"], 0]);
  t.notMatch(releaseRemedy(["the standby of shop/data", "the set-aside files of shop/data"]), "delete pvc");
  t.same(withVolumesMoved([volumeOn("w1")], nodesByName([standby]), new Set(["w1"])).map(localPathNode), ["w2"]);
});
