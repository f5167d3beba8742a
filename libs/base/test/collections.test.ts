import * as fc from "fast-check";
import t from "tap";
import { BoundedMap, Heap } from "../src/index.ts";

t.test("a heap agrees with a sorted array", async (t) => {
  const step = fc.tuple(fc.constantFrom("push", "push", "push", "pop", "delete"), fc.nat(50));
  const agrees = fc.property(fc.array(step, { maxLength: 300, size: "max" }), (steps) => {
    const heap = new Heap<{ rank: number }>((left, right) => left.rank - right.rank);
    const model = new Set<{ rank: number }>();
    return steps.every(([action, rank]) => {
      const item = action === "push" ? { rank } : action === "pop" ? heap.pop() : [...model][rank];
      if (item === undefined) return true;
      if (action === "push") heap.push(item);
      if (action === "delete") heap.delete(item);
      if (!model.delete(item)) model.add(item);
      const [smallest] = [...model].sort((left, right) => left.rank - right.rank);
      return heap.items.length === model.size && heap.peek()?.rank === smallest?.rank;
    });
  });
  await t.resolves(fc.assert(agrees, { seed: 1 }));
});

t.test("a bounded map evicts its first key, and only setNewest reorders", async (t) => {
  const map = new BoundedMap<string, number>(2);
  map.set("a", 1).set("b", 2).set("a", 3).set("c", 4);
  t.strictSame([...map.keys()], ["b", "c"]);
  map.setNewest("b", 5);
  map.set("d", 6);
  t.strictSame(Object.fromEntries(map), { b: 5, d: 6 });
});
