import t from "tap";
import type { PersistentVolume, PersistentVolumeClaim } from "@triarch/apimachinery";
import { seededRng } from "@triarch/base";
import { localClaims, type NodePoolSpec } from "../../src/index.ts";
import { World } from "./world.ts";

/** Its machine m0 has a claim. */
function settled(spec: Omit<NodePoolSpec, "provider">): World {
  const world = new World(spec, seededRng(1));
  world.run(10);
  world.claims.set("m0", ["shop/data-db-0"]);
  return world;
}

const existing = (world: World): string[] => [...world.cloud.keys()].sort();
const remedy = /m0 is kept: .* only copy of shop\/data-db-0; .*`kubectl delete pvc -n shop data-db-0`$/;

t.test("an idle machine stays for the claim of a StatefulSet that was scaled to zero", async (t) => {
  const world = settled({ minSize: 2, maxSize: 3 });
  world.spec = { ...world.spec, minSize: 0 };
  world.idle = "m0";
  world.run(60);
  t.match(world.status, { state: "Ready", desired: 2, message: remedy });
  t.strictSame([existing(world), world.nodes.get("m0")?.isCordoned], [["m0", "m1"], false]);
  world.claims.clear();
  world.run(10);
  t.strictSame(existing(world), ["m1"]);
});

t.test("a smaller or deleted pool removes the other machines, and does not drain this one", async (t) => {
  const world = settled({ size: 3 });
  world.spec = { ...world.spec, size: 1 };
  world.run(30);
  t.strictSame([existing(world), world.status.message], [["m0"], ""]);
  world.isDeleting = true;
  world.run(60);
  t.match(world.status, { state: "Deleting", message: remedy });
  t.strictSame([existing(world), world.nodes.get("m0")?.isCordoned], [["m0"], false]);
  world.claims.clear();
  world.run(10);
  t.strictSame([existing(world), world.status.machines], [[], []]);
});

t.test("a machine that is not ready is replaced and kept, and serves again when it returns", async (t) => {
  const world = settled({ size: 1 });
  world.kill("m0");
  world.run(15);
  world.changeLeader();
  world.run(60);
  t.match(world.status, { state: "Ready", ready: 1, message: remedy });
  t.strictSame(existing(world), ["m0", "m1"]);
  world.kill("m1");
  world.run(30);
  t.strictSame(existing(world), ["m0", "m2"], "it neither pauses the pool nor blocks the next replacement");
  world.nodes.set("m0", { isReady: true, isCordoned: false });
  world.run(10);
  t.strictSame([existing(world), world.status.message], [["m0"], ""]);
});

t.test("neither a deleted Node nor a restore releases it, but the claim's deletion does", async (t) => {
  const world = settled({ size: 2 });
  world.nodes.delete("m0");
  world.run(30);
  world.status = { ...world.status, machines: [] };
  world.run(60);
  t.match(world.status, { state: "Ready", ready: 2, message: remedy });
  t.ok(world.cloud.has("m0"));
  world.claims.clear();
  world.run(3);
  t.strictSame([world.cloud.has("m0"), world.cloud.size], [false, 2]);
});

t.test("a drain is undone when the machine turns out to have a claim", async (t) => {
  const world = settled({ size: 1 });
  world.claims.clear();
  world.drainResult = "a budget forbids it";
  world.spec = { ...world.spec, size: 0 };
  world.run(1);
  t.strictSame(world.names("Draining"), ["m0"]);
  world.claims.set("m0", ["shop/data-db-0"]);
  world.drainResult = "";
  world.run(30);
  t.strictSame([world.names("Ready"), world.nodes.get("m0")?.isCordoned], [["m0"], false]);
});

t.test("the claims that tie a machine", async (t) => {
  const cases = {
    local: [["m0"], {}],
    zonal: [["zone-a"], {}],
    shared: [["m0", "m1"], {}],
    deleted: [["m0"], { deletionTimestamp: "2026-01-01T00:00:00Z" }],
    ephemeral: [
      ["m0"],
      { ownerReferences: [{ apiVersion: "v1", kind: "Pod", name: "p", uid: "p", controller: true }] },
    ],
  } as const;
  const volumeOf = (name: string, values: readonly string[], claim = name): PersistentVolume => ({
    metadata: { name },
    spec: {
      claimRef: { namespace: "shop", name: claim, uid: name },
      nodeAffinity: {
        required: { nodeSelectorTerms: [{ matchExpressions: [{ key: "any", operator: "In", values }] }] },
      },
    },
  });
  const volumes = Object.entries(cases).map(([name, [values]]) => volumeOf(name, values));
  const claims = Object.entries(cases).map(([name, [, more]]): PersistentVolumeClaim => ({
    metadata: { namespace: "shop", name, uid: name, ...more },
    spec: { volumeName: name },
  }));
  const released = [volumeOf("earlier", ["m1"], "local"), volumeOf("orphan", ["m1"])];
  t.strictSame([...localClaims(new Set(["m0", "m1"]), [...volumes, ...released], claims)], [["m0", ["shop/local"]]]);
});

t.test("a list without any machine does not release it, and one with its replacement does", async (t) => {
  const world = settled({ size: 1 });
  world.kill("m0");
  world.run(1);
  world.isListEmpty = true;
  world.run(60);
  t.ok(world.cloud.has("m0"));
  world.isListEmpty = false;
  world.cloud.delete("m0");
  world.run(30);
  t.notMatch(JSON.stringify(world.status), "m0");
});

t.test(
  "a machine whose volumes can move is drained after the others, and deleted only once they have left",
  async (t) => {
    const world = settled({ size: 2 });
    world.movable.add("m0");
    world.spec = { ...world.spec, size: 1 };
    world.run(30);
    t.strictSame(existing(world), ["m0"]);
    world.spec = { ...world.spec, size: 0 };
    world.drainResult = "1 volume remains";
    world.run(30);
    t.strictSame(world.names("Draining"), ["m0"]);
    world.drainResult = "";
    world.run(30);
    t.strictSame(existing(world), ["m0"], "the end of the drain alone does not release it");
    world.claims.clear();
    world.run(10);
    t.strictSame(existing(world), []);
  },
);
