// Release 0.2.0 stored objects with more values than the main thread handles. They must stay usable.
import { documentSize, documentValuesMax, type JsonObject, listAt, objectAt } from "@triarch/apimachinery";
import { utf8 } from "@triarch/base";
import t from "tap";
import { startTestServer, until } from "./support/test-server.ts";

t.setTimeout(120_000);
const server = await startTestServer();
t.teardown(() => server.close());
const mergePatch = { "content-type": "application/merge-patch+json" };
const keys = Array.from({ length: 55_000 }, (_, i) => i.toString(36));
const data = Object.fromEntries(keys.map((key) => [key, ""]));

function stored(apiVersion: string, kind: string, field: string): JsonObject {
  const fieldsV1 = { [`f:${field}`]: Object.fromEntries(keys.map((key) => [`f:${key}`, {}])) };
  const managedFields = [{ manager: "old", operation: "Update", apiVersion, fieldsType: "FieldsV1", fieldsV1 }];
  const metadata = { name: "big", namespace: "default", uid: "u", finalizers: ["a.test/hold"], managedFields };
  return { apiVersion, kind, metadata, [field]: data };
}

const schema = { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } };
await server.call("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
  metadata: { name: "things.a.test" },
  spec: {
    group: "a.test",
    scope: "Namespaced",
    names: { plural: "things", kind: "Thing" },
    versions: [{ name: "v1", served: true, storage: true, schema }],
  },
});

const cases = [
  ["/api/v1/namespaces/default/configmaps", "/registry/configmaps", stored("v1", "ConfigMap", "data")],
  ["/apis/a.test/v1/namespaces/default/things", "/registry/a.test/things", stored("a.test/v1", "Thing", "spec")],
] as const;

for (const [collection, prefix, object] of cases) {
  t.test(`${collection}: read, list, patch, update and delete`, async (t) => {
    const path = `${collection}/big`;
    await server.store.put({
      key: `${prefix}/default/big`,
      expectedModRevision: 0,
      value: utf8(JSON.stringify(object)),
    });
    await until("it is served", async () => (await server.call("GET", path)).statusCode === 200);
    t.ok(documentSize((await server.call("GET", path)).body).values > documentValuesMax);
    const accept = "application/vnd.kubernetes.protobuf, application/json";
    t.equal((await server.call("GET", path, undefined, { accept })).statusCode, 200);
    const list = await server.call("GET", `${collection}?fieldSelector=metadata.name=big`);
    t.equal(listAt(list.body, "items").length, 1);
    const patch = async (metadata: JsonObject): Promise<number> =>
      (await server.call("PATCH", path, { metadata }, mergePatch)).statusCode;
    t.equal(await patch({ labels: { a: "b" } }), 200);
    const { body } = await server.call("GET", path);
    t.equal(
      (await server.call("PUT", path, { ...body, metadata: { ...objectAt(body, "metadata"), labels: {} } })).statusCode,
      200,
    );
    t.equal((await server.call("DELETE", path)).statusCode, 200);
    t.equal(await patch({ finalizers: null }), 200);
    t.equal((await server.call("GET", path)).statusCode, 404);
  });
}
