// Release 0.2.0 stored objects with more values than the main thread handles. They must stay usable.
import { documentSize, documentValuesMax, type JsonObject, listAt, objectAt } from "@triarch/apimachinery";
import { utf8 } from "@triarch/base";
import type { Test } from "tap";
import { waitFor } from "@triarch/test-support";
import { startTestServer, type TestServer } from "./test-server.ts";

export interface OversizedObject {
  readonly collection: string;
  readonly keyPrefix: string;
  readonly apiVersion: string;
  readonly kind: string;
  /** The fields beside the metadata. */
  readonly content: JsonObject;
  /** The managed fields of `content`. */
  readonly fieldsV1: JsonObject;
}

/** A custom resource that accepts any content. */
export const things = {
  collection: "/apis/a.test/v1/namespaces/default/things",
  keyPrefix: "/registry/a.test/things",
  apiVersion: "a.test/v1",
  kind: "Thing",
};

const mergePatch = { "content-type": "application/merge-patch+json" };

export async function testOversizedObjects(t: Test, objects: readonly OversizedObject[]): Promise<void> {
  const server = await startTestServer();
  t.teardown(() => server.close());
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

  for (const object of objects)
    t.test(`${object.collection}: read, list, patch, update and delete`, (t) => checkVerbs(t, server, object));
}

async function checkVerbs(t: Test, server: TestServer, oversized: OversizedObject): Promise<void> {
  const { collection, keyPrefix, apiVersion, kind, content, fieldsV1 } = oversized;
  const managedFields = [{ manager: "old", operation: "Update", apiVersion, fieldsType: "FieldsV1", fieldsV1 }];
  const metadata = { name: "big", namespace: "default", uid: "u", finalizers: ["a.test/hold"], managedFields };
  const object = { apiVersion, kind, metadata, ...content };
  const path = `${collection}/big`;
  await server.store.put({
    key: `${keyPrefix}/default/big`,
    expectedModRevision: 0,
    value: utf8(JSON.stringify(object)),
  });
  await waitFor(async () => (await server.call("GET", path)).statusCode === 200, { what: "it is served" });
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
}
