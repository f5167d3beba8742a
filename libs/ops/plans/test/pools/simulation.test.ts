import assert from "node:assert/strict";
import t from "tap";
import { seededRng } from "@triarch/base";
import { isSetAside, type PoolMachine } from "../../src/index.ts";
import { World } from "./world.ts";

const isCounted = (machine: PoolMachine) => ["Ready", "NotReady"].includes(machine.phase) && !isSetAside(machine);

function checkedStep(world: World): void {
  const before = world.status.machines;
  const holders = [...world.claims.keys()].filter((name) => world.cloud.has(name));
  const { status, created } = world.step();
  for (const name of holders)
    assert.ok(world.cloud.has(name) && !world.names("Draining").includes(name), `I5: ${name}`);
  const { replacementsMax } = world.policy;
  const recorded = status.machines.map(({ name }) => name);
  for (const name of world.cloud.keys()) assert.ok(recorded.includes(name), `I1: ${name} has no record`);
  if (created.length > 0)
    assert.ok(
      recorded.length <=
        status.desired + replacementsMax + Math.min(status.desired, status.machines.filter(isSetAside).length),
      "I2",
    );
  const givenUp = status.machines.filter(
    ({ name, message }) => message === "it is dead" && before.some((old) => old.name === name && isCounted(old)),
  );
  if (givenUp.length > 0) assert.ok(status.desired - status.machines.filter(isCounted).length <= replacementsMax, "I3");
  const ending = (machines: typeof before) => machines.filter(({ phase }) => /Deleting|Draining/.test(phase)).length;
  if (status.state === "Paused") assert.deepEqual([created, ending(status.machines)], [[], ending(before)], "I4");
}

function simulate(seed: number): void {
  const rng = seededRng(seed);
  const world = new World({ size: 1 + rng.int(6), maxReplacements: 1 + rng.int(2), zones: ["a", "b"] }, rng);
  world.flakiness = rng.next() * 0.6;
  for (let step = 0; step < 400; step++) {
    const names = [...world.nodes.keys()];
    const name = names[rng.int(names.length || 1)] ?? "";
    const event = rng.int(120);
    if (event === 0) world.kill(name);
    if (event === 1) world.nodes.delete(name);
    if (event === 2) world.changeLeader();
    if (event === 3) world.spec = { ...world.spec, size: rng.int(7) };
    if (event === 4 && rng.int(4) === 0) world.status = { ...world.status, machines: [] }; // a restore
    if (event === 5 && world.cloud.delete(name)) world.kill(name);
    if (event >= 6 && event <= 7 && world.names("Ready").includes(name)) world.claims.set(name, [`shop/${name}`]);
    if (event === 8) world.claims.delete(name);
    checkedStep(world);
  }
  world.claims.clear();
  world.flakiness = 0;
  for (let step = 0; step < 400; step++) {
    // As the status advises.
    if (world.status.state === "Paused")
      for (const [name, node] of world.nodes) if (!node.isReady) world.nodes.delete(name);
    checkedStep(world);
  }
  assert.equal(world.status.state, "Ready", world.status.message);
  assert.deepEqual([...world.cloud.keys()].sort(), world.names("Ready").sort());
  assert.equal(world.cloud.size, world.spec.size);

  world.isDeleting = true;
  world.flakiness = 0.3;
  world.run(30);
  assert.deepEqual([world.cloud.size, world.status.machines], [0, []], "a deleted pool leaves nothing");
}

t.test("a pool survives failing providers, lost leaders, restores and deaths, and leaks no machine", async (t) => {
  for (let seed = 1; seed <= 150; seed++) t.doesNotThrow(() => simulate(seed), `seed ${seed}`);
});
