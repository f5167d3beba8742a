// CustomResourceDefinitions: defaulting, field validation, watches and discovery.
import type { JsonObject } from "@triarch/apimachinery";
import { patchTypes } from "./api-client.ts";
import { nameOf, updateLatest, versionOf } from "./objects.ts";
import { aggregatedType, isDiscovered } from "./discovered.ts";
import { conformance } from "./conformance.ts";
import { anySchema, define, definitions, type Definition, type DefinitionOptions, undefine } from "./definitions.ts";
import type { WatchStream } from "./watch-stream.ts";
import { until } from "../support/until.ts";

// The deletion of a definition takes two seconds.
const test = await conformance({ jobs: 8 });
const waitMs = 30_000;
const word = (namespace: string, i = 0): string => `noxu${namespace.replace(/\D/g, "")}x${i}`;

test("definitions are listed and deleted by label", async (t, api, namespace) => {
  const labels = { "list-test": namespace };
  const all: Definition[] = [];
  for (let i = 0; i < 10; i++) all.push(await define(api, word(namespace, i), { labels }));
  const other = await define(api, word(namespace, 10));
  const selected = `${definitions}?labelSelector=list-test%3D${namespace}`;
  const found = await api.list(selected);
  const specs = (objects: readonly JsonObject[]): unknown =>
    Object.fromEntries(objects.map((object) => [nameOf(object), object["spec"]]));
  t.equal(found.length, 10);
  t.same(specs(found), specs(all.map(({ object }) => object)), "each as it was made");
  await api.delete(selected);
  await api.untilCount(selected, 0);
  t.hasStrict(await api.get(other.path), { metadata: { name: other.name } }, "the other one stays");
  await undefine(t, api, other);
});

test("a definition's status is read, updated and patched", async (t, api, namespace) => {
  const definition = await define(api, word(namespace));
  const conditions = [{ type: "NamesAccepted" }, { type: "Established", status: "True" }];
  t.hasStrict(definition.object, { status: { conditions } });
  const path = `${definition.path}/status`;
  t.same((await api.get(path))["spec"], definition.object["spec"]);
  // This is how Go clients serialize a condition that has only a message.
  const condition = { type: "", status: "", lastTransitionTime: null, message: "updated" };
  const updated = await updateLatest(api, path, path, (current) => {
    const now = current["status"] as { readonly conditions: readonly JsonObject[] };
    return { ...current, status: { ...now, conditions: [...now.conditions, condition] } };
  });
  const saying = (object: JsonObject, text: string): readonly JsonObject[] =>
    (object["status"] as { readonly conditions: readonly JsonObject[] }).conditions.filter(
      ({ message }) => message === text,
    );
  t.strictSame(saying(updated, "updated"), [condition], "an update is there, with nothing added");
  const patch = [{ op: "add", path: "/status/conditions", value: [{ message: "patched" }] }];
  const patched = await api.patch(path, patch, "json");
  t.strictSame(saying(patched, "patched"), [{ ...condition, message: "patched" }], "and a patch");
  await undefine(t, api, definition);
});

test("defaults apply to requests and to stored objects", async (t, api, namespace) => {
  const text = { type: "string" };
  const definition = await define(api, word(namespace), { schema: { ...anySchema, properties: { a: text, b: text } } });
  const create = (name: string): Promise<JsonObject> =>
    api.create(definition.collection, { apiVersion: definition.apiVersion, kind: definition.kind, metadata: { name } });
  const first = await create("cr-1");
  t.notOk("a" in first);
  const at = (field: string): string => `/spec/versions/0/schema/openAPIV3Schema/properties/${field}/default`;
  await api.patch(definition.path, [{ op: "add", path: at("a"), value: "A" }], "json");
  const read = (name: string, field: string): Promise<JsonObject> =>
    api.untilObject(`${definition.collection}/${name}`, (object) => field in object);
  t.hasStrict(await read("cr-1", "a"), { a: "A" }, "what is stored without it is read with the default");
  const second = await create("cr-2");
  t.hasStrict(second, { a: "A" }, "what is made gets it too");
  const moved = [
    { op: "remove", path: at("a") },
    { op: "add", path: at("b"), value: "B" },
  ];
  await api.patch(definition.path, moved, "json");
  t.hasStrict(await read("cr-2", "b"), { a: "A", b: "B" }, "a default that was stored stays");
  t.ok(versionOf(second) > versionOf(first), "versions grow");
  await undefine(t, api, definition);
});

test("custom resources are watched by name", async (t, api, namespace) => {
  const definition = await define(api, word(namespace));
  const names = ["name1", "name2"] as const;
  const watches = new Map<string, WatchStream>();
  for (const name of names) {
    watches.set(name, await api.watch(definition.collection, { fieldSelector: `metadata.name=${name}` }));
  }
  /** Each watch's next event must be for its own object, which shows that it did not receive the other's events. */
  const see = async (name: string, type: string): Promise<JsonObject | undefined> => {
    const event = await watches.get(name)?.next();
    t.hasStrict(event, { type, object: { metadata: { name } } }, `${name} ${type}`);
    return event?.object;
  };
  const make = async (name: string): Promise<void> => {
    const object = { apiVersion: definition.apiVersion, kind: definition.kind, content: { key: "value" } };
    const made = await api.create(definition.collection, { ...object, metadata: { name } });
    t.match(made, { ...object, metadata: { uid: /./ } });
    t.strictSame(await see(name, "ADDED"), made, "as the write returned it");
  };
  for (const name of names) await make(name);
  for (const name of names) {
    await api.patch(`${definition.collection}/${name}`, [{ op: "add", path: "/dummy", value: "test" }], "json");
    await see(name, "MODIFIED");
  }
  for (const name of names) {
    await api.delete(`${definition.collection}/${name}`);
    await see(name, "DELETED");
  }
  // The first watch must not have received the second object's deletion either.
  await make(names[0]);
  for (const watch of watches.values()) watch.close();
  await undefine(t, api, definition);
});

const aggregated = { accept: aggregatedType };

test("definitions and their resources are in discovery", async (t, api, namespace) => {
  const own = { resource: "customresourcedefinitions", kind: "CustomResourceDefinition", namespaced: false };
  await isDiscovered(t, api, { apiVersion: "apiextensions.k8s.io/v1", ...own });
  const group = `group-${namespace}.example.com`;
  const definition = await define(api, word(namespace), {
    group,
    kind: word(namespace),
    versions: ["v1"],
    namespaced: true,
  });
  const found = await until("it in the document of all groups", waitMs, async () => {
    const { items } = (await api.call("GET", "/apis", undefined, aggregated)).body as {
      readonly items: readonly JsonObject[];
    };
    return items.find((item) => nameOf(item) === group);
  });
  const resources = [{ resource: definition.plural, scope: "Namespaced", responseKind: { kind: definition.kind } }];
  t.hasStrict(found, { versions: [{ version: "v1", freshness: "Current", resources }] });
  await undefine(t, api, definition);
});

const port = {
  type: "object",
  required: ["containerPort", "protocol"],
  properties: {
    containerPort: { type: "integer", format: "int32" },
    hostPort: { type: "integer", format: "int32" },
    hostIP: { type: "string" },
    name: { type: "string" },
    protocol: { type: "string" },
  },
};
const ports = {
  type: "array",
  items: port,
  "x-kubernetes-list-type": "map",
  "x-kubernetes-list-map-keys": ["containerPort", "protocol"],
};
const cronSpec = { type: "string", pattern: "^(\\d+|\\*)(/\\d+)?(\\s+(\\d+|\\*)(/\\d+)?){4}$" };
const specSchema = (more: JsonObject = {}, properties: JsonObject = {}): JsonObject => ({
  type: "object",
  properties: {
    spec: { type: "object", properties: { foo: { type: "string" }, cronSpec, ports, ...properties }, ...more },
  },
});
const preserving = { "x-kubernetes-preserve-unknown-fields": true };
const embedded = {
  type: "object",
  "x-kubernetes-embedded-resource": true,
  properties: {
    metadata: { type: "object", properties: { name: { type: "string" } } },
    spec: { type: "object" },
  },
};
const rest = ['  cronSpec: "* * * * */5"', "  ports:", "  - name: x", "    containerPort: 80", "    protocol: TCP"];

/** Applies these lines with strict field validation. @param expected the error, or undefined if they are accepted */
function testApply(name: string, options: DefinitionOptions, lines: readonly string[], expected?: RegExp): void {
  test(`a strict apply with ${name}`, async (t, api, namespace) => {
    const definition = await define(api, word(namespace), { versions: ["v1beta1", "v1"], ...options });
    // The empty first line counts in the line numbers of errors.
    const text = ["", `apiVersion: ${definition.apiVersion}`, `kind: ${definition.kind}`, ...lines, ...rest].join("\n");
    const path = `${definition.collection}/mytest?fieldManager=field_validation_mgr&fieldValidation=Strict`;
    const res = await api.call("PATCH", path, text, { "content-type": patchTypes.apply });
    if (expected === undefined) t.hasStrict(res, { code: 201, body: { metadata: { name: "mytest" } } });
    else t.match([res.code >= 400, res.text], [true, expected]);
    await undefine(t, api, definition);
  });
}
const named = ["metadata:", "  name: mytest"];

testApply("valid fields", { schema: specSchema() }, [...named, "spec:", "  foo: foo1"]);
testApply("unknown fields and no schema", {}, [...named, "spec:", "  unknown: uk1"]);
testApply(
  "an undeclared field",
  { schema: specSchema() },
  [...named, "unknownField: unknown", "spec:", "  foo: foo1"],
  /\.unknownField: field not declared in schema/,
);
testApply(
  "unknown metadata in the root and in an embedded object",
  { schema: specSchema(preserving, { template: embedded }) },
  [
    ...[...named, "  unknownMeta: unknown", "spec:", "  template:", "    apiversion: foo/v1", "    kind: Sub"],
    ...["    metadata: { unknownSubMeta: unknown, name: subobject, namespace: other }", "  foo: foo1"],
  ],
  /\.(spec\.template\.metadata\.unknownSubMeta|metadata\.unknownMeta): field not declared in schema/,
);
testApply(
  "a duplicate among preserved fields",
  { schema: specSchema(preserving) },
  [...named, "spec:", "  unknown: uk1", "  foo: foo1", "  foo: foo2"],
  /line 9: key \\"foo\\" already set in map/,
);
