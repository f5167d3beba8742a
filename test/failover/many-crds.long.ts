// The garbage collector watches every resource. Hundreds of watches to one master must not starve its other requests.
import { writeFile } from "node:fs/promises";
import t from "tap";
import { TestCluster } from "../support/cluster.ts";
import { until } from "../support/until.ts";

const definitionCount = 500;
const timeoutMs = 180_000;
t.setTimeout(600_000);
t.plan(3);

function definition(index: number): object {
  const group = `group${index % 10}.example.com`;
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `kind${index}s.${group}` },
    spec: {
      group,
      scope: "Namespaced",
      names: { kind: `Kind${index}`, plural: `kind${index}s` },
      versions: [{ name: "v1", served: true, storage: true, schema: { openAPIV3Schema: { type: "object" } } }],
    },
  };
}

const cluster = await TestCluster.create({ runtime: "hollow", basePort: 24_600, masters: 1, workers: 0 });
t.teardown(() => cluster.destroy());
await cluster.up(["--no-example"]);

async function create(items: readonly object[]): Promise<string> {
  await writeFile(cluster.file("items.json"), JSON.stringify({ apiVersion: "v1", kind: "List", items }));
  return cluster.mustKubectl(["create", "--validate=false", "-f", cluster.file("items.json")], { timeoutMs });
}

await create(Array.from({ length: definitionCount }, (_, index) => definition(index)));
const ownerReferences = [{ apiVersion: "v1", kind: "ConfigMap", name: "missing", uid: "missing" }];
const orphan = { apiVersion: "group9.example.com/v1", kind: "Kind499", metadata: { name: "orphan", ownerReferences } };
await until("the last definition to be served", timeoutMs, () => create([orphan]));
await t.resolves(
  until("garbage collection", timeoutMs, async () =>
    (await cluster.mustKubectl(["get", "kind499s", "-o", "name"])) === "" ? true : undefined,
  ),
  "the garbage collector reaches the last resource",
);

const renewTime = (): Promise<string> =>
  cluster.mustKubectl([
    "get",
    "lease",
    "-n",
    "kube-system",
    "kube-controller-manager",
    "-o",
    "jsonpath={.spec.renewTime}",
  ]);
const before = await renewTime();
await t.resolves(
  until("a renewal", timeoutMs, async () => ((await renewTime()) === before ? undefined : true)),
  "the Lease is renewed",
);
t.same(
  (await cluster.status()).processes.filter(({ restarts }) => restarts > 0),
  [],
  "nothing restarted",
);
