import t from "tap";
import {
  fileRestoreOf,
  localPathNode,
  volumeCopies,
  withFileRestore,
  withVolumeAnnotations,
  type Node,
  type PersistentVolume,
  type Pod,
  type PodSpec,
} from "@triarch/apimachinery";
import { seededRng } from "@triarch/base";
import {
  claimNamesOf,
  directoryMarks,
  localPathClass,
  localPathVolume,
  planBackupInterval,
  planGrowth,
  planRestoreEnd,
  planVolumeMoves,
  planVolumeReturn,
  volumeWarnings,
} from "../src/index.ts";
import { nodesSettleMs, type MoveFacts } from "../src/volume-moves.ts";

const hostname = "kubernetes.io/hostname";
const nowMs = Date.UTC(2030, 0, 1);

function node(name: string, { labels = {}, report = {}, ready = "True", spec = {}, readyForMs = 60_000 } = {}): Node {
  const annotations = { [volumeCopies.reportAnnotation]: JSON.stringify(report) };
  const lastTransitionTime = new Date(nowMs - readyForMs).toISOString();
  return {
    metadata: { name, labels: { [hostname]: name, ...labels }, annotations },
    spec,
    status: { conditions: [{ type: "Ready", status: ready, lastTransitionTime }] },
  };
}

function bound(claim: string, on: string): PersistentVolume {
  const volume = localPathVolume({ metadata: { namespace: "n", name: claim, uid: claim } }, localPathClass, node(on));
  return { ...volume, metadata: { ...volume.metadata, uid: claim }, status: { phase: "Bound" } };
}

const awaiting = (claim: string, on: string): PersistentVolume =>
  withFileRestore(bound(claim, on), { id: "r", source: { kind: "backup", repository: `n/${claim}/pvc-${claim}` } });

function pod(claims: readonly string[], spec: Partial<PodSpec> = {}): Pod {
  const volumes = claims.map((claimName) => ({ name: claimName, persistentVolumeClaim: { claimName } }));
  return { metadata: { namespace: "n", labels: { app: "db" } }, spec: { containers: [], volumes, ...spec } };
}

function moves(facts: Partial<MoveFacts>, pods: readonly Pod[] = []) {
  const podsUsing = (key: string) => pods.filter((user) => claimNamesOf(user).includes(key.slice(2)));
  return planVolumeMoves({ volumes: [], nodes: [], classes: [], podsUsing, nowMs, ...facts });
}

const targets = (...given: Parameters<typeof moves>) =>
  Object.fromEntries(moves(...given).map(({ volume }) => [volume.spec?.claimRef?.name ?? "", localPathNode(volume)]));

t.test("only a volume that awaits a backup leaves a Node, and only one that does not exist", async (t) => {
  const upload = withFileRestore(bound("c", "gone"), { id: "r", source: { kind: "upload" } });
  const volumes = [awaiting("a", "gone"), awaiting("b", "down"), upload, bound("d", "gone")];
  const nodes = [node("down", { ready: "Unknown" }), node("x")];
  t.strictSame(targets({ volumes, nodes }), { a: "x" });
  const moved = moves({ volumes, nodes })[0]?.volume;
  t.match(moved, { metadata: { annotations: { "triarch.dev/directory": "expected" } } });
  t.same(moved?.spec?.nodeAffinity, bound("a", "x").spec?.nodeAffinity);
});

t.test("the new node fits the pods and the class", async (t) => {
  const volumes = [awaiting("a", "gone")];
  const taints = [{ key: "gpu", effect: "NoSchedule" }];
  const hollow = { ...node("hollow"), metadata: { name: "hollow" } };
  const unfit = [hollow, node("cordoned", { spec: { unschedulable: true } }), node("tainted", { spec: { taints } })];
  t.strictSame(targets({ volumes, nodes: unfit }), {});
  const tolerant = pod(["a"], { tolerations: [{ key: "gpu", operator: "Exists" }] });
  t.strictSame(targets({ volumes, nodes: unfit }, [tolerant]), { a: "tainted" });
  const nodes = [node("x"), node("y", { labels: { disk: "ssd" } })];
  t.strictSame(targets({ volumes, nodes }, [pod(["a"], { nodeSelector: { disk: "ssd" } })]), { a: "y" });
  const allowedTopologies = [{ matchLabelExpressions: [{ key: "disk", values: ["ssd"] }] }];
  t.strictSame(targets({ volumes, nodes, classes: [{ ...localPathClass, allowedTopologies }] }), { a: "y" });
  t.strictSame(targets({ volumes: [...volumes, bound("b", "y")], nodes }, [pod(["a", "b"])]), { a: "y" });
});

t.test("replicas that may not share a node wait for another", async (t) => {
  const term = { topologyKey: hostname, labelSelector: { matchLabels: { app: "db" } } };
  const affinity = { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term] } };
  const facts = { volumes: [awaiting("a", "s1"), awaiting("b", "s2")], nodes: [node("x")] };
  t.strictSame(targets(facts, [pod(["a"], { affinity }), pod(["b"], { affinity })]), { a: "x" });
  t.strictSame(targets(facts), { a: "x", b: "x" });
  t.strictSame(targets({ ...facts, nodes: [node("x", { readyForMs: nodesSettleMs / 2 })] }), { a: "x" });
});

t.test("former nodes stay together and apart, also if the moves are interrupted", async (t) => {
  for (let seed = 1; seed <= 200; seed++) {
    const rng = seededRng(seed);
    const shuffled = <T>(items: readonly T[]): T[] =>
      items
        .map((item) => ({ item, rank: rng.next() }))
        .toSorted((left, right) => left.rank - right.rank)
        .map(({ item }) => item);
    const nodes = Array.from({ length: 1 + rng.int(5) }, (_, index) => node(`new${index}`));
    const volumes = Array.from({ length: 1 + rng.int(12) }, (_, index) => awaiting(`c${index}`, `old${rng.int(4)}`));
    const planned = moves({ volumes, nodes });
    const done = planned.slice(0, rng.int(planned.length));
    const stored = volumes.map(
      (volume) => done.find((move) => move.volume.metadata?.name === volume.metadata?.name)?.volume ?? volume,
    );
    const all = [...done, ...moves({ volumes: shuffled(stored), nodes: shuffled(nodes) })];
    const count = (of: (move: (typeof all)[number]) => unknown): number => new Set(all.map(of)).size;
    const formerCount = count(({ from }) => from);
    t.same(
      [
        all.length,
        count(({ from, volume }) => `${from} ${localPathNode(volume)}`),
        count(({ volume }) => localPathNode(volume)),
      ],
      [volumes.length, formerCount, Math.min(formerCount, nodes.length)],
      `seed ${seed}`,
    );
  }
});

t.test("a volume that got no files returns to a former node that comes back", async (t) => {
  const after = (state: string, directories: string, ready = "True") => {
    const volume = withVolumeAnnotations(bound("a", "x"), {
      "triarch.dev/former-node": "old",
      "triarch.dev/restored-files": JSON.stringify({ id: "r", state }),
    });
    const own = { metadata: { name: "x", annotations: { "triarch.dev/restored-volumes": directories } } };
    return planVolumeReturn(volume, (name) => ({ x: own, old: node("old", { ready }) })[name]);
  };
  const returned = after("failed", "all,a=missing") ?? {};
  t.match([localPathNode(returned), fileRestoreOf(returned)], ["old", { onlyIfMissing: true }]);
  t.equal(after("failed", "all"), undefined, "it has files of its own");
  t.equal(after("done", "all,a=missing"), undefined);
  t.equal(after("failed", "all,a=missing", "Unknown"), undefined);
});

t.test("only a final report on this request, for this volume, ends it", async (t) => {
  const volume = awaiting("a", "x");
  const after = (restore: object, uid = "a") =>
    planRestoreEnd(volume, node("x", { report: { "pvc-a": { uid, restore } } }));
  t.match(after({ id: "r", state: "done", ofMs: nowMs })?.event, {
    type: "Normal",
    message: "of 2030-01-01T00:00:00Z",
  });
  t.match(after({ id: "r", state: "failed", message: "no copy" })?.event, { type: "Warning", message: "no copy" });
  t.equal(after({ id: "r", state: "survived" })?.outcome.state, "survived");
  t.equal(after({ id: "r", state: "working" }), undefined);
  t.equal(after({ id: "earlier", state: "done" }), undefined);
  t.equal(after({ id: "r", state: "done" }, "earlier"), undefined);
});

t.test("an empty volume is not advised while the files are on their way", async (t) => {
  const warningsOf = (volume: PersistentVolume) => volumeWarnings(volume, undefined, directoryMarks(volume, undefined));
  t.match(warningsOf(bound("a", "gone")), [{ reason: "VolumeMissing", message: /volume restore n.a.*accept-empty/ }]);
  t.match(warningsOf(awaiting("a", "gone")), [{ message: /^(?!.*accept-empty).*are being restored/ }]);
  const invalid = withVolumeAnnotations(bound("a", "gone"), { "triarch.dev/restore-files": "{}" });
  t.match(warningsOf(invalid), [{ reason: "RestoreRequestInvalid" }, { message: "accept-empty" }]);
});

t.test("an invalid interval is no opt-out", async (t) => {
  const every = (text?: string) => ({
    metadata: { annotations: text === undefined ? {} : { [volumeCopies.intervalAnnotation]: text } },
  });
  const plan = (own?: string, ofClass?: string) =>
    planBackupInterval(every(own), { ...localPathClass, ...every(ofClass) });
  t.same(
    [plan("6h", "never"), plan(undefined, "never"), plan()].map(({ interval }) => interval),
    ["6h", "never", undefined],
  );
  for (const text of ["", "0", "1m", "daily", "false"])
    t.same([plan(text, "never").interval, plan(text, "never").event?.type], [undefined, "Warning"], text);
});

t.test("a volume grows before its claim shows it, and never shrinks", async (t) => {
  const step = (request: string, capacity: string, shown: string) =>
    planGrowth(
      { spec: { capacity: { storage: capacity } } },
      {
        spec: { resources: { requests: { storage: request } } },
        status: { phase: "Bound", capacity: { storage: shown } },
      },
    );
  t.same(step("2Gi", "1Gi", "1Gi"), { kind: "volume", storage: "2Gi" });
  t.same(step("2Gi", "2048Mi", "1Gi"), { kind: "claim", storage: "2048Mi" });
  t.same([step("2Gi", "2Gi", "2Gi"), step("1Gi", "2Gi", "2Gi")], [undefined, undefined]);
});
