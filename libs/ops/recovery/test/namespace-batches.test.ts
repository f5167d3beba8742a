import t from "tap";
import { Batches, independentRuns } from "../src/namespace/batches.ts";
import { labelOf, type SavedObject } from "../src/namespace/plan.ts";

function saved(kind: string, name: string, ...owners: string[]): SavedObject {
  const metadata = { name, uid: name, ownerReferences: owners.map((uid) => ({ uid })) };
  const resource = { group: "", resource: `${kind.toLowerCase()}s`, kind } as SavedObject["resource"];
  return { resource, object: { metadata } };
}

t.test("only objects of one kind whose order cannot matter share a run", async (t) => {
  const planned = [
    ...[saved("Secret", "owned", "a"), saved("Secret", "shared", "c", "d"), saved("Secret", "s")],
    ...["a", "b", "c", "d"].map((name) => saved("ConfigMap", name)),
    ...["x", "y"].map((name) => saved("Service", name)),
  ];
  const names = independentRuns(planned, planned).map((run) => run.map((item) => labelOf(item).split("/")[1]).join());
  t.same(names, ["owned", "shared", "s", "a,b", "c", "d", "x", "y"]);
});

t.test("outcomes keep their order, also those of a batch in which one fails", async (t) => {
  const labels: string[] = [];
  const batches = new Batches(({ label }) => labels.push(label), undefined);
  const run = ["slow", "failing", "quick"].map((name) => saved("ConfigMap", name));
  const working = batches.run([run, [saved("ConfigMap", "later")]], async (item) => {
    if (item === run[1]) throw new Error("no quorum");
    if (item === run[0]) await new Promise(setImmediate);
    batches.report({ label: labelOf(item), action: "created", notes: [] });
  });
  await t.rejects(working, /no quorum/);
  t.same(labels, ["configmaps/slow", "configmaps/quick"]);
});
