import { Readable } from "node:stream";
import t from "tap";
import { localPath, volumeAnnotations, withHolding, type Holding, type PersistentVolume } from "@triarch/apimachinery";
import { seededRng } from "@triarch/base";
import { departureGuard } from "../src/copies/standby/departures.ts";
import { frameOf, readFrames, type Offer } from "../src/copies/standby/frames.ts";
import { fateOf, outranks, paceAfter, restMsAfter, unlimitedPace } from "../src/copies/standby/standby-plan.ts";

function volumeOn(node: string, holding: Partial<Holding>): PersistentVolume {
  const annotations = {
    [volumeAnnotations.provisionedBy]: localPath.provisioner,
    [volumeAnnotations.selectedNode]: node,
  };
  return withHolding(
    { metadata: { annotations }, status: { phase: "Bound" } },
    { generation: 1, lineage: "l", ...holding },
  );
}

const from = { node: "own", path: "", affinity: undefined, hostFolder: undefined };
const handoverIn = (phase: "stopping" | "arriving") =>
  ({ id: "h", kind: "drain", phase, from, to: "far", volumes: [] }) as const;
const record = { lineage: "l", generation: 1, copy: { id: "c", atMs: 1, isPoint: true } };

t.test("a node gives up a directory only on the evidence of a later holder, and removes only a spare", async (t) => {
  const fate = (kind: "live" | "standby" | "aside", holding?: Partial<Holding>) =>
    fateOf({ kind, record }, holding && volumeOn("far", holding), "own");
  t.same([fate("live"), fate("aside"), fate("standby")], ["keep", "keep", "retire"], "without a volume");
  t.same(
    [fate("live", { generation: 0 }), fate("live", {}), fate("live", { generation: 2 })],
    ["keep", "keep", "giveUp"],
  );
  t.equal(fate("live", { generation: 2, handover: handoverIn("arriving") }), "keep", "the handover can still go back");
  const discards = ["own"];
  t.same([fate("standby", {}), fate("standby", { discards }), fate("aside", { discards })], ["keep", "remove", "keep"]);
  t.equal(fate("standby", { discards, lineage: "empty" }), "setAside");
  t.equal(fate("standby", { discards, generation: 0 }), "setAside");
});

t.test("neither an empty nor an older volume replaces a whole standby", async (t) => {
  const offer = (lineage: string, generation: number, isPartial = false) =>
    outranks(record, { name: "v", lineage, generation, changes: { isPartial, sizeBytes: 0 } });
  t.same([offer("other", 2), offer("l", 0), offer("l", 1)], [true, true, true]);
  t.same([offer("l", 2), offer("l", 1, true)], [false, false]);
});

t.test("updates keep the lag, and a transfer yields to a queue", async (t) => {
  for (const tookMs of [0, 500, 5_000, 19_000]) t.ok(2 * tookMs + restMsAfter(tookMs, 60_000) < 60_000, `${tookMs} ms`);
  // A link of 10 MB/s with a queue of one second.
  let [pace, queuedBytes] = [paceAfter(unlimitedPace, { tookMs: 20, seenBytesPerMs: 0 }), 0];
  const [delaysMs, rates]: [number[], number[]] = [[], []];
  for (let probe = 0; probe < 200; probe++) {
    const bytesPerMs = Math.min(pace.bytesPerMs, 10_000 + (1e7 - queuedBytes) / 500);
    queuedBytes = Math.max(0, queuedBytes + (bytesPerMs - 10_000) * 500);
    pace = paceAfter(pace, { tookMs: 20 + queuedBytes / 10_000, seenBytesPerMs: bytesPerMs });
    if (probe >= 20) [delaysMs[probe - 20], rates[probe - 20]] = [queuedBytes / 10_000, bytesPerMs];
  }
  t.ok(Math.max(...delaysMs) < 400, "the queue stays short", { delaysMs });
  t.ok(rates.reduce((sum, rate) => sum + rate) / rates.length > 6_000, "and most of the link is used");
});

t.test("frames survive any cut of the stream, and invalid ones are rejected", async (t) => {
  const rng = seededRng(1);
  const offer: Offer = {
    kind: "offer",
    id: "1-a",
    atMs: 1,
    state: "point",
    volumes: [{ name: "v", lineage: "l", generation: 0 }],
  };
  const bytes = Buffer.from(Array.from({ length: 900 }, () => rng.int(256)));
  const stream = Buffer.concat(
    [{ kind: "waiting" } as const, offer, bytes, bytes, { kind: "end" } as const].map(frameOf),
  );
  const read = (...chunks: Buffer[]): Promise<unknown[]> => Readable.from(readFrames(Readable.from(chunks))).toArray();
  const faults = [];
  for (let round = 0; round < 200; round++) {
    const cuts = [0, ...Array.from({ length: rng.int(40) }, () => rng.int(stream.length)).sort((a, b) => a - b)];
    const frames = await read(...cuts.map((at, index) => stream.subarray(at, cuts[index + 1])));
    const isSame = Buffer.concat(frames.filter((frame) => Buffer.isBuffer(frame))).equals(
      Buffer.concat([bytes, bytes]),
    );
    const others = JSON.stringify(frames.filter((frame) => !Buffer.isBuffer(frame)));
    if (!isSame || others !== JSON.stringify(["waiting", offer, "end"])) faults.push(cuts);
  }
  t.same(faults, []);
  await t.rejects(read(frameOf({ ...offer, id: "../x" })), /invalid/);
  await t.rejects(read(Buffer.from([0, 255, 255, 255, 255])), /invalid/);
  await t.rejects(read(frameOf({ kind: "failed", message: "no\nroom" })), /no room/);
});

t.test(
  "an evicted pod stays until its final copy is made, and only briefly for a handover that does not begin",
  async (t) => {
    const state = { nowMs: 0, volume: volumeOn("own", { standby: "far" }) };
    const mustStay = departureGuard({
      clock: { nowMs: () => 0, monotonicMs: () => state.nowMs },
      node: () => ({ metadata: { name: "own" }, spec: { unschedulable: true } }),
      volumeOf: () => state.volume,
    });
    const spec = { containers: [], volumes: [{ name: "v", persistentVolumeClaim: { claimName: "v" } }] };
    const conditions = [{ type: "DisruptionTarget", status: "True", reason: "EvictionByEvictionAPI" }];
    const after = (changes: Partial<typeof state>) => (
      Object.assign(state, changes),
      mustStay({ spec, status: { conditions } })
    );
    t.same([mustStay({ spec }), after({}), after({ nowMs: 6_000 })], [false, true, false]);
    t.equal(after({ volume: volumeOn("own", { handover: handoverIn("stopping") }) }), true);
    t.equal(after({ volume: volumeOn("far", { handover: handoverIn("arriving") }) }), false);
  },
);
