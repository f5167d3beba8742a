// Closed loops of creates and gets, on 1 or 64 connections spread over the masters. Schedulers and controller managers
// are stopped, as in the measurements behind the targets. Rounds alternate with puts to etcd and with the same requests
// to kube-apiserver.
import { median, progress, short } from "../figures.ts";
import { withFolder } from "../etcd/clusters.ts";
import type { LoadFigures } from "../load.ts";
import type { ApiFixture, CpuUse } from "./fixture.ts";
import type { FigureTarget, Figure } from "./figure.ts";
import { configMap, podManifest } from "./manifests.ts";
import { Peer } from "./peer.ts";
import { numberMark, type LoopOrder, type LoopResult, type RequestShape } from "./protocol.ts";
import { scaledTarget, Calibration } from "./calibration.ts";

export interface LoopCase {
  readonly what: string;
  readonly connections: number;
  /** The metric that the target applies to, which is reported first. */
  readonly of: "perSecond" | "p50Ms";
  readonly target: FigureTarget;
  readonly request: RequestShape;
  /** The number of existing objects that a get loop cycles through. Absent for creates, which use new numbers. */
  readonly held?: number;
  readonly namespace: string;
  /** The path of the objects to delete afterwards. */
  readonly collection: string;
}

const configMaps = "/api/v1/namespaces/bench-maps/configmaps";
const pods = "/api/v1/namespaces/bench-pods/pods";
const heldMaps = 1_000;
/** The warm-up sends the same requests on 64 connections, so that V8 has optimized them as in a long-running master. */
const warmUpMs = 8_000;
const warmUpConnections = 64;
/** More than one loop sends, and small enough that all numbers fit the digits of `numberMark`. */
const numbersPerLoop = 200_000;

const mapsOf = { namespace: "bench-maps", collection: configMaps };
const createMap: RequestShape = { method: "POST", path: configMaps, body: configMap(`map-${numberMark}`, 1_000) };
const createPod: RequestShape = { method: "POST", path: pods, body: podManifest() };
const getMap: RequestShape = { method: "GET", path: `${configMaps}/map-${numberMark}` };
const atLeast = (value: number): FigureTarget => ({ bound: "at least", value });
const atMost = (value: number): FigureTarget => ({ bound: "at most", value });

export const loopCases: readonly LoopCase[] = [
  {
    what: "create ConfigMap 1 kB, 64 connections",
    connections: 64,
    of: "perSecond",
    target: atLeast(3_000),
    request: createMap,
    ...mapsOf,
  },
  {
    what: "create ConfigMap 1 kB, 1 connection",
    connections: 1,
    of: "p50Ms",
    target: atMost(1.5),
    request: createMap,
    ...mapsOf,
  },
  {
    what: "create Pod 2.5 kB, 64 connections",
    connections: 64,
    of: "perSecond",
    target: atLeast(2_000),
    request: createPod,
    namespace: "bench-pods",
    collection: pods,
  },
  {
    what: "get ConfigMap 1 kB, 64 connections",
    connections: 64,
    of: "perSecond",
    target: atLeast(12_000),
    request: getMap,
    held: heldMaps,
    ...mapsOf,
  },
  {
    what: "get ConfigMap 1 kB, 1 connection",
    connections: 1,
    of: "p50Ms",
    target: atMost(0.4),
    request: getMap,
    held: heldMaps,
    ...mapsOf,
  },
];

interface LoopOptions {
  readonly rounds: number;
  readonly seconds: number;
}

export async function measureLoops(
  fixture: ApiFixture,
  loops: readonly LoopCase[],
  options: LoopOptions,
): Promise<Figure[]> {
  for (const namespace of new Set(loops.map((loop) => loop.namespace))) await fixture.makeNamespace(namespace);
  await fixture.leaveMastersAlone();
  return withFolder(async (dir) => {
    const calibration = await Calibration.start(dir);
    try {
      const figures: Figure[] = [];
      for (const loop of loops) {
        const peer = await Peer.start(dir, loop.namespace);
        figures.push(await measureLoop(fixture, { calibration, peer }, loop, options).finally(() => peer?.close()));
      }
      return figures;
    } finally {
      await calibration?.close();
    }
  });
}

async function measureLoop(
  fixture: ApiFixture,
  { calibration, peer }: { readonly calibration: Calibration | undefined; readonly peer: Peer | undefined },
  loop: LoopCase,
  { rounds, seconds }: LoopOptions,
): Promise<Figure> {
  try {
    for (const side of peer === undefined ? [fixture] : [peer, fixture]) {
      await fillFor(side, loop);
      const warmUp = orderOf(fixture, loop, { round: 0, durationMs: warmUpMs });
      await side.load.run({ ...warmUp, connections: warmUpConnections });
    }
    const done: Round[] = [];
    for (let round = 0; round < rounds; round++) {
      const order = orderOf(fixture, loop, { round, durationMs: seconds * 1_000 });
      const before = await fixture.cpuUse();
      const result = await fixture.load.run(order);
      const cpu = difference(before, await fixture.cpuUse());
      progress(`${loop.what}, round ${round + 1}/${rounds}: ${short(ratePerSecond(result))}/s`);
      const ofPeer = await peer?.load.run(order);
      if (ofPeer !== undefined) progress(`  beside it kube-apiserver: ${short(ratePerSecond(ofPeer))}/s`);
      done.push({ result, ofPeer, cpu, etcd: await calibration?.measure(loop.connections, seconds * 1_000) });
    }
    return figureOf(loop, done);
  } finally {
    await fixture.send("DELETE", loop.collection);
  }
}

interface Round {
  readonly result: LoopResult;
  readonly ofPeer: LoopResult | undefined;
  readonly cpu: CpuUse;
  readonly etcd: LoadFigures | undefined;
}

/** Creates the objects that a loop reads. */
async function fillFor(fixture: Pick<ApiFixture, "load">, { held }: LoopCase): Promise<void> {
  if (held !== undefined) await fill(fixture, createMap, held);
}

/** Creates `requests` objects, numbered from `firstNumber`. */
export function fill(
  fixture: Pick<ApiFixture, "load">,
  request: RequestShape,
  requests: number,
  firstNumber = 0,
): Promise<LoopResult> {
  const common = { kind: "loop", connections: 64, firstMaster: 0, expectedStatus: 201 } as const;
  return fixture.load.run({ ...common, request, requests, firstNumber });
}

/** A single connection uses a different master in each round, because followers forward to the leader. */
function orderOf(
  fixture: ApiFixture,
  { request, connections, held }: LoopCase,
  { round, durationMs }: { readonly round: number; readonly durationMs: number },
): LoopOrder {
  const common = { kind: "loop", request, connections, durationMs, firstMaster: round } as const;
  return held === undefined
    ? { ...common, firstNumber: fixture.claimNumbers(numbersPerLoop), expectedStatus: 201 }
    : { ...common, firstNumber: 0, numbers: held, expectedStatus: 200 };
}

function figureOf({ what, of, target: wanted }: LoopCase, done: readonly Round[]): Figure {
  const at = (pick: (round: Round) => number): number => median(done.map(pick));
  const microsOf = (part: keyof CpuUse): number => at(({ cpu, result }) => (cpu[part] * 1_000) / result.count);
  const rate = at(({ result }) => ratePerSecond(result));
  const p50Ms = at(({ result }) => result.p50Ms);
  const here = done.flatMap(({ etcd }) => (etcd === undefined ? [] : [scaledTarget(wanted, etcd)]));
  const target = here.length === 0 ? wanted : { ...wanted, here: median(here) };
  return {
    what,
    target,
    ...(of === "perSecond" ? { value: rate, unit: "/s" } : { value: p50Ms, unit: " ms" }),
    beside: {
      ...besidePeer(of, done),
      ...(of === "perSecond" ? { "p50 ms": p50Ms } : { "per s": rate }),
      "p99 ms": at(({ result }) => result.p99Ms),
      "CPU us a request: load": at(({ result }) => (result.cpuMs * 1_000) / result.count),
      api: microsOf("api"),
      store: microsOf("store"),
      rest: microsOf("rest"),
      components: microsOf("components"),
    },
  };
}

/** The ratio is the median of the per-round ratios, because both sides of a round ran under similar machine load. */
function besidePeer(of: LoopCase["of"], done: readonly Round[]): Figure["beside"] {
  const valueOf = (result: LoopResult): number => (of === "perSecond" ? ratePerSecond(result) : result.p50Ms);
  const pairs = done.flatMap(({ result, ofPeer }) =>
    ofPeer === undefined ? [] : [{ ours: valueOf(result), theirs: valueOf(ofPeer) }],
  );
  if (pairs.length === 0) return {};
  return {
    "kube-apiserver": median(pairs.map(({ theirs }) => theirs)),
    ratio: median(pairs.map(({ ours, theirs }) => ours / theirs)),
  };
}

const ratePerSecond = ({ count, elapsedMs }: LoopResult): number => (count * 1_000) / elapsedMs;

const difference = (before: CpuUse, after: CpuUse): CpuUse => ({
  api: after.api - before.api,
  store: after.store - before.store,
  rest: after.rest - before.rest,
  components: after.components - before.components,
});
