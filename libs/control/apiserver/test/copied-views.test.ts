// A list copies bytes and parses only a part of each object. A get decodes all of it, and both must show the same.
import t from "tap";
import { type JsonObject, listAt, objectAt } from "@triarch/apimachinery";
import { FakeClock } from "@triarch/test-support";
import { cart, carts, definitions, mergePatch, startShop } from "./support/shop.ts";
import { startTestServer, type TestClient } from "./support/test-server.ts";

/** A shorter value is never cut. */
const long = (start: string) => `${start}-${"x".repeat(55)}`;
const labels = { [long("app")]: long("web") };
const containers = ["a", "b"].map((name) => ({ name: long(name), image: long(name), args: [long("arg")] }));
const podSpec = {
  containers,
  initContainers: [{ ...containers[0], name: long("sidecar"), restartPolicy: "Always" }],
  nodeSelector: labels,
  readinessGates: [{ conditionType: `a.test/${long("gate")}` }],
};
const template = { metadata: { labels }, spec: podSpec };
const workload = { spec: { selector: { matchLabels: labels }, template } };
const job = { template: { spec: { ...podSpec, restartPolicy: "Never" } } };
const data = { a: "QUFB".repeat(100), b: "QUFB" };
const namespace = "namespaces/default";
const objects = {
  [`/api/v1/${namespace}/pods`]: { spec: { ...podSpec, nodeName: long("node") } },
  [`/api/v1/${namespace}/secrets`]: { type: `a.test/${long("type")}`, data },
  [`/api/v1/${namespace}/configmaps`]: { data, binaryData: { c: data.a } },
  "/api/v1/nodes": { status: { images: [{ names: [long("image")] }], nodeInfo: { osImage: long("os") } } },
  [`/apis/apps/v1/${namespace}/deployments`]: workload,
  [`/apis/apps/v1/${namespace}/replicasets`]: workload,
  [`/apis/apps/v1/${namespace}/daemonsets`]: workload,
  [`/apis/apps/v1/${namespace}/statefulsets`]: workload,
  [`/apis/batch/v1/${namespace}/jobs`]: { spec: job },
  [`/apis/batch/v1/${namespace}/cronjobs`]: { spec: { schedule: "* * * * *", jobTemplate: { spec: job } } },
};

async function views(call: TestClient, path: string, name: string) {
  const read = async (url: string, as: string) =>
    (await call("GET", url, undefined, { accept: `application/json;as=${as};g=meta.k8s.io;v=v1` })).body;
  const [listed, single] = [`${path}?fieldSelector=metadata.name=${name}`, `${path}/${name}`];
  return {
    copied: [
      listAt(await read(listed, "Table"), "rows"),
      listAt(await read(listed, "PartialObjectMetadataList"), "items"),
    ],
    decoded: [listAt(await read(single, "Table"), "rows"), [await read(single, "PartialObjectMetadata")]],
  };
}

t.test("the rows and the metadata of built-in kinds", async (t) => {
  const server = await startTestServer({ clock: new FakeClock(Date.now()) });
  t.teardown(() => server.close());
  const metadata = { name: "one", annotations: { note: long("note") } };
  for (const [path, object] of Object.entries(objects))
    t.match(await server.call("POST", path, { metadata, ...object }), { statusCode: 201 }, path);
  const finishedAt = "2026-01-01T00:00:00Z";
  const statusOf = (name: string, state: JsonObject) => {
    const lastState = { terminated: { exitCode: 1, reason: long("earlier"), finishedAt } };
    return {
      name: long(name),
      image: long(name),
      imageID: "",
      ready: true,
      started: true,
      restartCount: 2,
      state,
      lastState,
    };
  };
  const status = {
    initContainerStatuses: [statusOf("sidecar", { running: {} })],
    containerStatuses: [statusOf("a", { waiting: { reason: long("reason") } }), statusOf("b", { running: {} })],
  };
  t.match(await server.call("PATCH", `/api/v1/${namespace}/pods/one/status`, { status }, mergePatch), {
    statusCode: 200,
  });
  for (const path of Object.keys(objects)) {
    const { copied, decoded } = await views(server.call, path, "one");
    t.equal(copied[0]?.length, 1);
    t.strictSame(copied, decoded, path);
  }
});

t.test("a custom resource that was sent as it is stored gets a later default", async (t) => {
  const call = await startShop(t);
  await call("POST", carts, cart("one", {}));
  const { copied, decoded } = await views(call, definitions, "carts.shop.example.com");
  t.strictSame(copied, decoded);
  const specs = async () => [
    listAt((await call("GET", carts)).body, "items")[0],
    (await call("GET", `${carts}/one`)).body,
  ];
  const before = await specs();
  t.strictSame(await specs(), before);
  const path = "/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/added";
  const patch = [{ op: "add", path, value: { type: "string", default: "later" } }];
  const jsonPatch = { "content-type": "application/json-patch+json" };
  t.match(await call("PATCH", `${definitions}/carts.shop.example.com`, patch, jsonPatch), { statusCode: 200 });
  await call("GET", definitions);
  for (const object of [...(await specs()), ...(await specs())])
    t.equal(objectAt(object as JsonObject, "spec")?.["added"], "later");
});
