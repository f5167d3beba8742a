import t from "tap";
import { seededRng } from "@triarch/base";
import { isMachineName, machinePrefix, specProblem, type NodePoolSpec } from "../../src/index.ts";
import { World } from "./world.ts";

function settled(spec: Omit<NodePoolSpec, "provider">): World {
  const world = new World(spec, seededRng(1));
  world.run(10);
  return world;
}

t.test("machines are spread over the zones", async (t) => {
  const { machines } = settled({ size: 5, zones: ["a", "b", "c"] }).status;
  t.strictSame(machines.map(({ zone }) => zone).sort(), ["a", "a", "b", "b", "c"]);
});

t.test("a node that returns within replaceAfter is kept", async (t) => {
  const world = settled({ size: 3 });
  world.kill("m0");
  world.run(4);
  world.nodes.get("m0")!.isReady = true;
  world.run(10);
  t.strictSame(world.names("Ready"), ["m0", "m1", "m2"]);
});

t.test("a change of leader restarts the wait", async (t) => {
  const world = settled({ size: 3 });
  world.kill("m0");
  world.run(4);
  world.changeLeader();
  world.run(4);
  t.strictSame(world.names("NotReady"), ["m0"]);
  world.run(10);
  t.strictSame(world.names("Ready"), ["m1", "m2", "m3"]);
});

t.test("a cordoned node is in maintenance, and is not replaced", async (t) => {
  const world = settled({ size: 3 });
  world.nodes.set("m0", { isReady: false, isCordoned: true });
  world.run(30);
  t.strictSame(world.names("NotReady"), ["m0"]);
});

t.test("nothing happens while most nodes look dead", async (t) => {
  const world = settled({ size: 3 });
  world.kill("m0");
  world.kill("m1");
  world.spec = { ...world.spec, size: 5 };
  world.run(60);
  t.match(world.status, { state: "Paused", message: /^2 of the pool's 3 nodes are not ready/ });
  t.strictSame([...world.cloud.keys()].sort(), ["m0", "m1", "m2"]);

  const other = settled({ size: 1 });
  for (const name of ["x", "y"]) other.nodes.set(name, { isReady: false, isCordoned: false });
  other.run(1);
  t.match(other.status.message, /^2 of the cluster's 3 nodes/);
});

t.test("machines that the provider has lost are replaced, however many", async (t) => {
  const world = settled({ size: 3 });
  for (const name of world.names("Ready")) world.kill(name);
  world.cloud.clear();
  world.run(30);
  t.strictSame(world.names("Ready"), ["m3", "m4", "m5"]);
});

t.test("an idle machine that cannot be drained serves again", async (t) => {
  const world = settled({ minSize: 2, maxSize: 3 });
  world.spec = { ...world.spec, minSize: 1 };
  world.drainResult = "a budget forbids it";
  world.idle = "m1";
  world.run(1);
  t.match(world.status, { desired: 1, message: "m1 is Draining: a budget forbids it" });
  world.idle = undefined;
  world.run(11);
  t.match(world.status, { desired: 2, ready: 2, state: "Ready" });
  t.equal(world.nodes.get("m1")?.isCordoned, false);
});

t.test("a smaller size waits for the drain without a limit", async (t) => {
  const world = settled({ size: 3 });
  world.drainResult = "a budget forbids it";
  world.spec = { ...world.spec, size: 1 };
  world.run(120);
  t.strictSame([world.names("Draining").length, world.cloud.size], [1, 3]);
});

t.test("a provider that always fails is called at a bounded rate", async (t) => {
  const world = new World({ size: 3 }, seededRng(1));
  world.flakiness = 1;
  let created = 0;
  for (let step = 0; step < 360; step++) created += world.step().created.length;
  t.equal(created, 4, "while deletes fail too, no more than the size and one replacement");
  t.equal(world.status.state, "Failing");
});

t.test("names and labels", async (t) => {
  const prefix = machinePrefix("a", "0123ab");
  t.ok(isMachineName("a-0123ab-x7k2p", prefix));
  for (const name of ["a-ffffff-x7k2p", "a-0123ab-0123ab-x7k2p", "a-0123ab-", "database"])
    t.notOk(isMachineName(name, prefix), name);
  const provider = { type: "local" } as const;
  t.match(specProblem({ provider, labels: { "a b": "c" } }), /^spec\.labels: "a b"/);
  t.match(specProblem({ provider, taints: [{ key: "a", value: "b,c=d", effect: "NoSchedule" }] }), /^spec\.taints/);
  t.match(specProblem({ provider, labels: { "triarch.dev/pool": "other" } }), /sets triarch.dev\/pool itself/);
  t.equal(specProblem({ provider, labels: { "node-role.kubernetes.io/web": "" } }), undefined);
});
