// A changed CustomResourceDefinition rebuilds only its own part of the OpenAPI documents, in short stages.
import t from "tap";
import {
  customResources,
  finishStages,
  openApiDocument,
  openApiIndex,
  openApiV2Document,
  openApiV2InStages,
  type ResourceInfo,
} from "@triarch/api";
import type { JsonObject } from "@triarch/apimachinery";
import { waitFor } from "@triarch/test-support";
import { startTestServer } from "./support/test-server.ts";

function definition(plural: string, schema: JsonObject, metadata: JsonObject = {}): JsonObject {
  const names = { plural, singular: plural.slice(0, -1), kind: `A${plural}`, listKind: `A${plural}List` };
  return {
    metadata: { name: `${plural}.example.com`, ...metadata },
    spec: {
      group: "example.com",
      scope: "Namespaced",
      names,
      versions: [{ name: "v1", served: true, storage: true, schema: { openAPIV3Schema: schema } }],
    },
    status: { acceptedNames: names, conditions: [{ type: "Established", status: "True" }] },
  };
}

const objectOf = (properties: JsonObject): JsonObject => ({ type: "object", properties });
const wide = (count: number, child: JsonObject): JsonObject =>
  objectOf(Object.fromEntries(Array.from({ length: count }, (_, index) => [`field${index}`, child])));
const large = wide(50, wide(50, { type: "string", description: "é".repeat(200) }));
const served = (plural: string, schema: JsonObject, metadata: JsonObject): readonly ResourceInfo[] =>
  customResources(definition(plural, schema, { uid: plural, ...metadata }));

t.test("what a change rebuilds", async (t) => {
  const carts = served("carts", large, { generation: 1 });
  const first = [...carts, ...served("items", objectOf({}), { generation: 1 })];
  const stageCount = [...openApiV2InStages(first)].length;
  t.ok(stageCount > 2_500, "each schema node is a stage");
  const [v2, v3] = [openApiV2Document(first), openApiDocument("apis/example.com/v1", first)];

  const labelled = [...served("carts", large, { generation: 1, labels: { a: "b" } }), ...first.slice(1)];
  t.equal(openApiV2Document(labelled), v2, "a label rebuilds nothing");
  t.equal(openApiDocument("apis/example.com/v1", labelled), v3);

  const changed = [...carts, ...served("items", objectOf({ price: { type: "integer" } }), { generation: 2 })];
  const [nextV2, nextV3] = [finishStages(openApiV2InStages(changed)), openApiDocument("apis/example.com/v1", changed)];
  for (const [name, before = [], after = []] of [
    ["v2", v2.jsonParts, nextV2.jsonParts],
    ["protobuf", v2.messageParts, nextV2.messageParts],
    ["v3", v3?.jsonParts, nextV3?.jsonParts],
  ] as const) {
    const reused = new Set(before.map(({ buffer, byteOffset }) => (byteOffset < 2 ? buffer : undefined)));
    const isNew = (part: Uint8Array): boolean => !before.includes(part) && !reused.has(part.buffer);
    const newBytes = after.filter(isNew).reduce((sum, part) => sum + part.length, 0);
    t.ok(newBytes > 0 && newBytes < 50_000, `${name}: ${newBytes} new bytes`);
  }
  t.match(nextV2.text, '"price":{"type":"integer"}');
  t.not(nextV2.hash, v2.hash);
  t.not(nextV3?.hash, v3?.hash);
  t.notMatch(openApiV2Document(carts).text, "Aitems", "a deleted definition leaves");
});

t.test("the index names a custom document's hash, which follows its spec and not its generation", async (t) => {
  const hashes = [objectOf({}), objectOf({ price: { type: "integer" } })].map((schema) => {
    const added = served("crates", schema, { generation: 2 });
    const { hash } = openApiDocument("apis/example.com/v1", added) ?? {};
    t.match(openApiIndex(added), { paths: { "apis/example.com/v1": { serverRelativeURL: `?hash=${hash}` } } });
    return hash;
  });
  t.not(hashes[0], hashes[1]);
});

t.test("v3 has no empty collection that Go would omit", async (t) => {
  const added = served("boxes", { ...objectOf({ spec: objectOf({}) }), required: [] }, { generation: 1 });
  for (const path of Object.keys(openApiIndex(added)["paths"] as JsonObject)) {
    t.notMatch(openApiDocument(path, added)?.text, /":\[\]|"properties":\{\}/, path);
  }
});

t.test("over HTTP", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  const path = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
  t.equal((await call("POST", path, definition("carts", large))).statusCode, 201);
  await waitFor(async () => (await call("GET", "/apis/example.com/v1")).statusCode === 200, { what: "it is served" });
  // The first 8 bytes of the SHA-256 of "example.com/v1/Acarts".
  t.match((await call("GET", "/apis/example.com/v1")).body, { resources: [{ storageVersionHash: "CbhrsAxKawA=" }] });
  const before = await call("GET", "/openapi/v2");
  t.match(before.body, { definitions: { "com.example.v1.Acarts": large } });

  const patch = [{ op: "add", path: "/spec/versions/0/schema/openAPIV3Schema/description", value: "new" }];
  await call("PATCH", `${path}/carts.example.com`, patch, { "content-type": "application/json-patch+json" });
  await waitFor(async () => (await call("GET", "/openapi/v2")).headers["etag"] !== before.headers["etag"], {
    what: "v2 changes",
  });
  t.match((await call("GET", "/openapi/v3/apis/example.com/v1")).body, {
    components: { schemas: { "com.example.v1.Acarts": { ...large, description: "new" } } },
  });
});
