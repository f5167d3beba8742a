// The plans for standbys and handovers, against a model of the nodes that can fail at any step.
import t from "tap";
import {
  copyingNodesOf,
  copyReportAnnotation,
  holdingOf,
  isChangingHands,
  localPath,
  localPathNode,
  volumeAnnotations,
  volumeCopies,
  volumeStandby,
  withFileRestore,
  withVolumeAnnotations,
  type Node,
  type PersistentVolume,
  type Pod,
} from "@triarch/apimachinery";
import { seededRng } from "@triarch/base";
import { planHoldings, standbySettingWarnings, type HoldingFacts } from "../src/index.ts";

/** A directory: how many writes it has. */
interface Files {
  count: number;
  generation: number;
  copy?: string;
  atMs?: number;
  finalFor?: string | undefined;
  caughtUpFor?: string | undefined;
  arrivedFor?: string;
  failedFor?: string;
}

class Machine {
  isReady = true;
  isCordoned = false;
  labels: Record<string, string> = {};
  cpu = "4";
  readonly live = new Map<string, Files>();
  readonly standby = new Map<string, Files>();
  readonly aside: Files[] = [];
  readonly marks = new Map<string, object>();
  /** Its last report, which stays while it is down. */
  annotations: Record<string, string> = {};
}

/** One StatefulSet's pod with the volumes `data` and `log`. */
class World {
  readonly machines = new Map(["a", "b", "c"].map((name) => [name, new Machine()]));
  readonly volumes = new Map<string, PersistentVolume>();
  claimAnnotations: Record<string, Record<string, string>> = {};
  podSpec: Partial<Pod["spec"]> = {};
  pod: { node?: string; isEvicted?: boolean; isDeleted?: boolean } = { node: "a" };
  /** The node whose holder record has the pod. */
  runsOn: string | undefined = "a";
  lagMs: number | undefined = 60_000;
  nowMs = 1e12;
  acknowledged = 0;
  promotions = 0;
  #ids = 0;

  constructor() {
    for (const name of ["data", "log"]) {
      const annotations = {
        [volumeAnnotations.provisionedBy]: localPath.provisioner,
        [volumeAnnotations.selectedNode]: "a",
      };
      this.volumes.set(name, {
        metadata: { name, uid: name, annotations },
        spec: { claimRef: { namespace: "n", name }, local: { path: `/${name}` } },
        status: { phase: "Bound" },
      });
      this.on("a").live.set(name, { count: 0, generation: 0 });
    }
    for (const name of this.machines.keys()) this.report(name);
  }

  on(name: string | undefined): Machine {
    return this.machines.get(name ?? "")!;
  }

  get holders(): string {
    return [...new Set([...this.volumes.values()].map(localPathNode))].join();
  }

  holding(name = "data") {
    return holdingOf(this.volumes.get(name)!);
  }

  facts(): HoldingFacts {
    const { node, isEvicted, isDeleted } = this.pod;
    const owner = { apiVersion: "apps/v1", kind: "StatefulSet", name: "db", uid: "db", controller: true };
    const volumes = [...this.volumes.keys()].map((name) => ({ name, persistentVolumeClaim: { claimName: name } }));
    const pod: Pod = {
      metadata: {
        namespace: "n",
        name: "db-0",
        ownerReferences: [owner],
        ...(isDeleted && { deletionTimestamp: "x" }),
      },
      spec: { containers: [], volumes, ...(node && { nodeName: node }), ...this.podSpec },
      status: {
        conditions: isEvicted ? [{ type: "DisruptionTarget", status: "True", reason: "EvictionByEvictionAPI" }] : [],
      },
    };
    const nodeOf = ([name, machine]: [string, Machine]): [string, Node] => [
      name,
      {
        metadata: { name, labels: machine.labels, annotations: machine.annotations },
        spec: { unschedulable: machine.isCordoned },
        status: {
          allocatable: { pods: "9", cpu: machine.cpu },
          conditions: [
            { type: "Ready", status: machine.isReady ? "True" : "Unknown", lastTransitionTime: "2001-09-09T01:46:40Z" },
          ],
        },
      },
    ];
    return {
      volumes: [...this.volumes.values()],
      nodes: new Map([...this.machines].map(nodeOf)),
      classOf: () => undefined,
      claimOf: (key) => ({ metadata: { annotations: this.claimAnnotations[key.slice(2)] ?? {} } }),
      volumeOf: (key) => this.volumes.get(key.slice(2)),
      podsUsing: () => [pod],
      podsOn: (name) => (name === node ? [pod] : []),
      templateOf: () => undefined,
      mayRunOn: (name) => this.runsOn === name,
      lagMs: this.lagMs,
      nowMs: this.nowMs,
      newId: () => `id-${++this.#ids}`,
    };
  }

  /** @param writesMax the controller manager dies after this many */
  control(writesMax = Infinity): number {
    const { writes, deletions } = planHoldings(this.facts());
    for (const { volume, event } of writes.flat().slice(0, writesMax)) {
      this.volumes.set(volume.metadata!.name!, volume);
      if (event?.reason === "VolumePromoted") this.promotions += 1;
    }
    for (const { isForced } of deletions) this.pod = isForced ? {} : { ...this.pod, isDeleted: true };
    return writes.length;
  }

  request(kind: string, to?: string): void {
    const text = JSON.stringify({ id: `id-${++this.#ids}`, kind, to });
    this.volumes.set(
      "log",
      withVolumeAnnotations(this.volumes.get("log")!, { [volumeStandby.requestAnnotation]: text }),
    );
  }

  /** The scheduler and the pod's kubelet. @returns the counts that a pod has started on */
  runPod(): readonly number[] | undefined {
    const all = [...this.volumes.values()];
    const isUsable = !all.some(isChangingHands) && this.machines.has(this.holders);
    if (
      this.runsOn !== undefined &&
      this.on(this.runsOn).isReady &&
      (this.pod.node !== this.runsOn || this.pod.isDeleted)
    )
      this.runsOn = undefined;
    if (this.pod.isDeleted && this.on(this.pod.node).isReady) this.pod = {};
    const holder = this.on(this.holders);
    if (this.pod.node === undefined && isUsable && holder.isReady && !holder.isCordoned)
      this.pod = { node: this.holders };
    if (this.runsOn !== undefined || !isUsable || this.pod.node !== this.holders || !holder.isReady) return undefined;
    this.runsOn = this.holders;
    return [...this.volumes.keys()].map((name) => holder.live.get(name)?.count ?? NaN);
  }

  /** Also on a node that is cut off. */
  write(): void {
    const files = [...this.volumes.keys()].flatMap(
      (name) => this.machines.get(this.runsOn ?? "")?.live.get(name) ?? [],
    );
    for (const one of files) this.acknowledged = one.count += 1;
  }

  kubelet(name: string, failsToArrive = false): void {
    const machine = this.on(name);
    if (!machine.isReady) return;
    for (const [key, volume] of this.volumes) {
      const { handover, generation = 0, discards, firstCopy } = holdingOf(volume) ?? {};
      if (discards?.includes(name) && !copyingNodesOf(volume).includes(name)) machine.standby.delete(key);
      const [live, standby] = [machine.live.get(key), machine.standby.get(key)];
      const isArriving = handover?.phase === "arriving";
      if (localPathNode(volume) !== name) {
        machine.marks.delete(key);
        if (live === undefined || isArriving || generation <= live.generation || this.runsOn === name) continue;
        machine.live.delete(key);
        if (firstCopy?.endsWith(`-${live.count}`) !== true) machine.aside.push(live);
        else if (standby === undefined) machine.standby.set(key, { ...live, copy: firstCopy, atMs: 1 });
      } else if (!isArriving) {
        if (live !== undefined) live.generation = generation;
        machine.marks.set(key, {
          stoppedFor: handover?.phase === "stopping" && this.runsOn !== name ? handover.id : undefined,
        });
      } else if (live?.arrivedFor !== handover.id) {
        const fits = standby?.copy === handover.copy?.id && standby !== undefined && !(failsToArrive && key === "log");
        machine.marks.set(key, fits ? { arrivedFor: handover.id } : { failedFor: handover.id, failure: "planted" });
        if (!fits) continue;
        if (live !== undefined) machine.aside.push(live);
        machine.live.set(key, { count: standby.count, generation, arrivedFor: handover.id });
        machine.standby.delete(key);
      }
    }
    this.#pull(name);
    this.report(name);
  }

  #pull(name: string): void {
    const all = [...this.volumes.values()];
    const holder = this.machines.get(this.holders);
    if (!holder?.isReady || !all.every((volume) => copyingNodesOf(volume).includes(name))) return;
    for (const [key, volume] of this.volumes) {
      const [{ handover } = { handover: undefined }, live] = [holdingOf(volume), holder.live.get(key)!];
      const isFinal =
        handover !== undefined && JSON.stringify(holder.marks.get(key)).includes(`"stoppedFor":"${handover.id}"`);
      const marks = { caughtUpFor: handover?.id, finalFor: isFinal ? handover.id : undefined };
      const copy = `copy-${live.count}`;
      this.on(name).standby.set(key, {
        count: live.count,
        generation: live.generation,
        copy,
        atMs: this.nowMs,
        ...marks,
      });
    }
  }

  report(name: string): void {
    const { live, standby, marks } = this.on(name);
    const own = [...this.volumes].filter(([, volume]) => localPathNode(volume) === name);
    const held = own.map(([key]) => [
      key,
      { uid: key, kind: "pooled", lineage: "l", generation: live.get(key)?.generation, ...marks.get(key) },
    ]);
    const copies = [...standby].map(([volume, files]) => ({ volume, kind: "standby", lineage: "l", ...files }));
    this.on(name).annotations = {
      [volumeCopies.reportAnnotation]: JSON.stringify(Object.fromEntries(held)),
      [copyReportAnnotation]: JSON.stringify({ copies }),
    };
  }

  settle(): this {
    for (let round = 0; round < 14; round++) {
      this.control();
      for (const name of this.machines.keys()) this.kubelet(name);
      this.runPod();
    }
    return this;
  }

  evict(): this {
    this.on(this.pod.node).isCordoned = true;
    this.pod = { ...this.pod, isEvicted: true, isDeleted: true };
    return this;
  }
}

t.test("the standby is where the pod could run, in another zone if there is one", async (t) => {
  const zone = "topology.kubernetes.io/zone";
  const standbyIn = (prepare: (world: World) => unknown) => {
    const world = new World();
    prepare(world);
    const { standby, obstacle } = world.settle().holding() ?? {};
    t.equal(world.control(), 0, "it settles");
    return [standby, obstacle?.message];
  };
  t.same(
    standbyIn(() => undefined),
    ["b", undefined],
  );
  t.same(
    standbyIn((world) => (world.on("c").labels = { [zone]: "far" })),
    ["c", undefined],
  );
  t.same(
    standbyIn((world) => (world.on("b").isCordoned = true)),
    ["c", undefined],
  );
  t.same(
    standbyIn((world) => (world.lagMs = undefined)),
    [undefined, undefined],
  );
  t.same(
    standbyIn((world) => ["b", "c"].map((name) => world.machines.delete(name))),
    [undefined, "no other node can keep volumes"],
  );
  t.same(
    standbyIn((world) => (world.podSpec = { nodeSelector: { disk: "fast" } })),
    [undefined, "no other node can run its pods: n/db-0 does not select or tolerate b"],
  );
  t.same(
    standbyIn((world) => (world.claimAnnotations = { log: { [volumeStandby.lagAnnotation]: " Never" } })),
    ["b", "n/log shares its pods, and has no standby"],
  );
});

t.test("a lost standby is made again, and the old one is discarded only after that", async (t) => {
  const world = new World().settle();
  world.on("b").isReady = false;
  t.equal(world.settle().holding()?.standby, "b", "a reboot changes nothing");
  world.nowMs += 301_000;
  world.control();
  world.on("b").isReady = true;
  world.control();
  t.match(world.holding(), { standby: "c", discards: undefined });
  t.same([world.settle().on("b").standby.size, world.on("c").standby.size], [0, 2]);
});

t.test("an evicted pod's volumes follow it, unless it could not start there", async (t) => {
  const world = new World().settle();
  world.write();
  t.match([world.evict().settle().holders, world.runsOn, world.holding()], ["b", "b", { standby: "a", generation: 1 }]);
  const crowded = new World().settle();
  crowded.podSpec = { containers: [{ name: "db", resources: { requests: { cpu: "2" } } }] };
  for (const name of ["b", "c"]) crowded.on(name).cpu = "1";
  t.match([crowded.evict().settle().holders, crowded.holding()?.obstacle?.code], ["a", "noRoom"]);
  crowded.on("c").cpu = "2";
  t.equal(crowded.settle().runsOn, "c");
});

t.test("a promotion waits for evidence, and needs an operator unless the claims allow it", async (t) => {
  const lose = (within: string | undefined, afterMs: number) => {
    const world = new World();
    for (const name of ["data", "log"])
      world.claimAnnotations[name] = within ? { [volumeStandby.promotionAnnotation]: within } : {};
    world.settle().on("a").isReady = false;
    t.equal(world.settle().holders, "a");
    world.request("promotion");
    t.match(world.settle().holding("log")?.outcome, { state: "failed", message: /confirm-off a/ });
    Object.assign(world, { runsOn: undefined, nowMs: world.nowMs + afterMs });
    return world.settle();
  };
  t.equal(lose("2m", 100_000).runsOn, "b");
  t.equal(lose("2m", 121_000).holders, "a");
  const world = lose(undefined, 1_000);
  t.equal(world.holders, "a");
  world.request("promotion");
  t.equal(world.settle().runsOn, "b");
});

t.test("a volume returns to a later holder that the store has forgotten, but to no stranger", async (t) => {
  const holdersAfterReportOf = (name: string) => {
    const world = new World().settle();
    const copies = [...world.volumes.keys()].map((volume) => ({ volume, kind: "former", generation: 1 }));
    world.on(name).annotations[copyReportAnnotation] = JSON.stringify({ copies });
    world.on("a").annotations[localPath.restoredAnnotation] = "all,data=missing,log=missing";
    world.control();
    return world.holders;
  };
  t.same([holdersAfterReportOf("b"), holdersAfterReportOf("c")], ["b", "a"]);
});

t.test("the holder that the store names can vouch for the node to which it has handed the volume", async (t) => {
  const holdersAfterWordOf = (name: string) => {
    const world = new World().settle();
    const reportOf = (fields: object) =>
      JSON.stringify({ copies: [...world.volumes.keys()].map((volume) => ({ volume, generation: 1, ...fields })) });
    world.on("c").annotations[copyReportAnnotation] = reportOf({ kind: "former" });
    world.on(name).annotations[copyReportAnnotation] = reportOf({ kind: "standby", holder: "c" });
    world.on("a").annotations[localPath.restoredAnnotation] = "all,data=missing,log=missing";
    world.control();
    return world.holders;
  };
  t.same([holdersAfterWordOf("a"), holdersAfterWordOf("b")], ["c", "a"]);
});

t.test("only right after a restore does a later holder get a volume whose directory is not missing", async (t) => {
  const holdersAfter = (onlyIfMissing: boolean | undefined) => {
    const world = new World().settle();
    const copies = [...world.volumes.keys()].map((volume) => ({ volume, kind: "former", generation: 1 }));
    world.on("b").annotations[copyReportAnnotation] = JSON.stringify({ copies });
    world.on("a").isReady = false;
    for (const [name, volume] of onlyIfMissing === undefined ? [] : world.volumes) {
      const source = { kind: "backup", repository: `n/${name}/${name}` } as const;
      world.volumes.set(
        name,
        withFileRestore(volume, { id: "restore", source, ...(onlyIfMissing && { onlyIfMissing }) }),
      );
    }
    world.control();
    return world.holders;
  };
  t.same([true, false, undefined].map(holdersAfter), ["b", "a", "a"]);
});

t.test("a volume that got other files begins a generation, also without a standby", async (t) => {
  const world = Object.assign(new World(), { lagMs: undefined }).settle();
  t.match(world.holding(), { generation: 0, lineage: "l", standby: undefined });
  const { annotations } = world.on("a");
  annotations[volumeCopies.reportAnnotation] = annotations[volumeCopies.reportAnnotation]!.replaceAll('"l"', '"m"');
  world.control();
  t.same([world.control(), world.holding()?.generation], [0, 1]);
});

t.test("an annotation that has no effect is reported", async (t) => {
  const world = new World();
  world.claimAnnotations = {
    data: { [volumeStandby.lagAnnotation]: "5s", [volumeStandby.promotionAnnotation]: "yes" },
  };
  t.match(standbySettingWarnings(world.facts(), world.volumes.get("data")!), [
    { message: /"5s"/ },
    { message: /"yes"/ },
  ]);
  t.match(world.settle().holding(), { lagMs: 60_000, promoteWithinMs: undefined });
});

t.test(
  "whatever interrupts them, handovers keep one holder and one moment, and only a promotion loses writes",
  async (t) => {
    const faults: unknown[] = [];
    const outcomes = new Set<string>();
    for (let seed = 1; seed <= 100; seed++) {
      const [rng, world] = [seededRng(seed), new World().settle()];
      const some = () => ["a", "b", "c"][rng.int(3)]!;
      const runPod = () => {
        const [data, log] = world.runPod() ?? [];
        if (data === undefined) return;
        if (data !== log || (data !== world.acknowledged && world.promotions === 0)) faults.push({ seed, data, log });
        Object.assign(world, { acknowledged: data, promotions: 0 });
      };
      const accidents = [
        () => world.request("move", some()),
        () => world.request("promotion"),
        () => world.pod.node !== undefined && world.evict(),
        () => (world.on(some()).isReady = false),
        () => world.runsOn !== undefined && !world.on(world.runsOn).isReady && (world.runsOn = undefined),
        () => world.kubelet(some(), true),
        ...[1, 2, 3].map(() => () => Object.assign(world.on(some()), { isReady: true, isCordoned: false })),
      ];
      const steps = [
        () => world.control(1),
        () => world.kubelet(some()),
        () => world.kubelet(some()),
        () => world.write(),
        runPod,
      ];
      for (let step = 0; step < 300; step++) {
        const all = rng.int(10) === 0 ? accidents : steps;
        all[rng.int(all.length)]!();
        world.nowMs += 1_000;
        const { kind, state } = world.holding()?.outcome ?? {};
        outcomes.add(`${kind} ${state}`);
      }
      for (const machine of world.machines.values()) Object.assign(machine, { isReady: true, isCordoned: false });
      for (let round = 0; round < 20; round++) {
        world.control();
        for (const name of world.machines.keys()) world.kubelet(name);
        runPod();
      }
      if (world.runsOn !== world.holders || world.control() > 0) faults.push({ seed, stuck: world.holding() });
    }
    t.same(faults.slice(0, 3), []);
    t.equal(outcomes.size, 7, "each kind has ended in both ways");
  },
);
