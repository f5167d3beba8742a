// CRD schemas in the OpenAPI document, and kubectl's validation and `explain` based on them.
import type { JsonObject } from "@triarch/apimachinery";
import type { Test } from "tap";
import type { ApiClient } from "./api-client.ts";
import { updateLatest, versionOf } from "./objects.ts";
import { conformance } from "./conformance.ts";
import { anySchema, define, type Definition, type DefinitionOptions, undefine } from "./definitions.ts";
import { findKubectl } from "../../tools/test/client-programs.ts";
import { clientProgram, type ClientProgram } from "../support/api-process.ts";
import { top } from "../support/cluster.ts";
import { needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";

const skip = await needsKubectl();
const program = (await findKubectl(top)) ?? "";
const test = await conformance();
const waitMs = 30_000;
const looksInARow = 10;

const text = (description: string, more: JsonObject = {}): JsonObject => ({ description, type: "string", ...more });
const object = (description: string, properties: JsonObject, more: JsonObject = {}): JsonObject => ({
  description,
  type: "object",
  properties,
  ...more,
});
const list = (description: string, items: JsonObject): JsonObject => ({ description, type: "array", items });
const bar = {
  type: "object",
  required: ["name"],
  properties: {
    name: text("What the bar is called."),
    age: text("How old it is."),
    feeling: text("How it feels.", { enum: ["Great", "Down"] }),
    bazs: list("What it has.", { type: "string" }),
  },
};
const foo = object("A foo, to be explained", {
  spec: object("What the foo shall be", { bars: list("The bars of the foo.", bar) }),
  status: object("What the foo is", {
    ready: { type: "boolean" },
    place: text("Where it is.", { pattern: "here|there" }),
  }),
});
const waldoSpec = { dummy: { description: "Anything.", type: "object" } };
const waldo = object("A waldo, to be beside", { spec: object("What the waldo shall be", waldoSpec) });
const preserving = { "x-kubernetes-preserve-unknown-fields": true };
const openSpec = object("What the waldo shall be", waldoSpec, preserving);

type Schemas = Readonly<Record<string, JsonObject | undefined>>;

/** The last document is cached and revalidated by its ETag, so an ETag that survives a change would fail the test. */
let known: { readonly tag: string; readonly schemas: Schemas } | undefined;

async function schemasOf(api: ApiClient): Promise<Schemas> {
  const condition = known === undefined ? {} : { "if-none-match": known.tag };
  const { code, headers, body } = await api.call("GET", "/openapi/v2", undefined, condition);
  if (code === 304 && known !== undefined) return known.schemas;
  if (code !== 200) throw new Error(`GET /openapi/v2: ${code}`);
  known = { tag: String(headers["etag"]), schemas: body["definitions"] as Schemas };
  return known.schemas;
}

/** The name of its type in the document: `com.example.group.v1.Kind`. */
function typeName({ group, kind }: Definition, version: string): string {
  return [...group.split(".").reverse(), version, kind].join(".");
}

/** Waits until the document has this schema, ignoring the standard fields. With undefined, waits until it has none. */
async function publishes(t: Test, api: ApiClient, name: string, schema: JsonObject | undefined): Promise<void> {
  const own = (published: JsonObject): JsonObject => {
    const { "x-kubernetes-group-version-kind": _kinds, properties, ...more } = published;
    const { apiVersion: _version, kind: _kind, metadata: _metadata, ...rest } = (properties ?? {}) as JsonObject;
    return Object.keys(rest).length === 0 ? more : { ...more, properties: rest };
  };
  const found = await until(`${name} in the document`, waitMs, async () => {
    const published = (await schemasOf(api))[name];
    return (published === undefined) === (schema === undefined) ? [published] : undefined;
  });
  if (schema === undefined) t.same(found, [undefined], `${name} is not published any more`);
  else t.same(own(found[0] ?? {}), schema, `${name} is published`);
  const later = new Set<JsonObject | undefined>();
  for (let i = 0; i < looksInARow; i++) later.add((await schemasOf(api))[name]);
  for (const sample of later) t.same(sample, found[0], "and so it stays");
}

type Steps = (t: Test, api: ApiClient, crd: Definition, kubectl: ClientProgram, namespace: string) => Promise<void>;

/** Runs `steps` with a CRD whose first version is published. @param published its expected schema in the document */
function testSchema(name: string, options: DefinitionOptions, published: JsonObject, steps: Steps): void {
  const run = async (t: Test, api: ApiClient, namespace: string): Promise<void> => {
    const word = `e2e${namespace.replace(/\D/g, "")}crd`;
    const crd = await define(api, word, { versions: ["v1"], namespaced: true, ...options });
    for (const version of options.versions ?? ["v1"]) await publishes(t, api, typeName(crd, version), published);
    await steps(t, api, crd, clientProgram(program, api.server), namespace);
    const { versions } = (await api.get(crd.path))["spec"] as {
      readonly versions: readonly { readonly name: string }[];
    };
    await undefine(t, api, crd);
    for (const version of new Set([...(options.versions ?? []), ...versions.map(({ name }) => name)]))
      await publishes(t, api, typeName(crd, version), undefined);
  };
  test(name, run, { skip });
}

const cr = ({ apiVersion, kind }: Definition, more: JsonObject): string =>
  JSON.stringify({ apiVersion, kind, metadata: { name: "test-cr" }, ...more });

async function accepts(
  t: Test,
  kubectl: ClientProgram,
  namespace: string,
  crd: Definition,
  more: JsonObject,
): Promise<void> {
  for (const verb of ["create", "apply"]) {
    await kubectl.must([verb, "-n", namespace, "-f", "-"], { input: cr(crd, more) });
    t.match(await kubectl.must(["delete", "-n", namespace, crd.plural, "test-cr"]), "deleted", `${verb} is accepted`);
  }
}

const withSchema: Steps = async (t, _api, crd, kubectl, namespace) => {
  await accepts(t, kubectl, namespace, crd, { spec: { bars: [{ name: "test-bar" }] } });
  const rejected: readonly (readonly [spec: JsonObject, said: string])[] = [
    [{ bars: [{ name: "test-bar", feeling: "NonExistentValue" }] }, 'Unsupported value: "NonExistentValue"'],
    [{ foo: true }, 'unknown field "spec.foo"'],
    [{ bars: [{ age: "10" }] }, "spec.bars[0].name: Required value"],
  ];
  for (const [spec, said] of rejected) {
    for (const verb of ["create", "apply"]) {
      const { exitCode, stderr } = await kubectl.run([verb, "-n", namespace, "-f", "-"], { input: cr(crd, { spec }) });
      t.ok(exitCode === 1 && stderr.includes(said), `${verb}: ${said}`);
    }
  }
  // Upstream expects these words in the descriptions of the standard fields.
  const explained: readonly (readonly [path: string, said: RegExp])[] = [
    [
      "",
      /DESCRIPTION:.*A foo, to be explained.*FIELDS:.*apiVersion.*<string>.*APIVersion defines.*spec.*<Object>.*shall be/s,
    ],
    [
      ".metadata",
      /DESCRIPTION:.*Standard object's metadata.*FIELDS:.*creationTimestamp.*<string>.*CreationTimestamp is a timestamp/s,
    ],
    [".spec", /DESCRIPTION:.*What the foo shall be.*FIELDS:.*bars.*<\[\]Object>.*The bars of the foo/s],
    [
      ".spec.bars",
      /FIELD: bars <\[\]Object>.*DESCRIPTION:.*The bars of the foo.*FIELDS:.*bazs.*<\[\]string>.*What it has.*name.*<string>.*is called/s,
    ],
  ];
  for (const [path, said] of explained) t.match(await kubectl.must(["explain", crd.plural + path]), said);
  const unknown = await kubectl.run(["explain", `${crd.plural}.spec.bars2`]);
  t.match([unknown.exitCode, unknown.stderr], [1, 'field "bars2" does not exist']);
};

const open =
  (more: JsonObject, explained: RegExp): Steps =>
  async (t, _api, crd, kubectl, namespace) => {
    await accepts(t, kubectl, namespace, crd, more);
    t.match(await kubectl.must(["explain", crd.plural]), explained);
  };

/** A second definition beside the first; both are published. */
const beside =
  (word: string, options: DefinitionOptions): Steps =>
  async (t, api, first) => {
    const [version = ""] = options.versions ?? [];
    const second = await define(api, word, { schema: waldo, ...options });
    await publishes(t, api, typeName(second, version), waldo);
    await publishes(t, api, typeName(first, first.apiVersion.split("/")[1] ?? ""), foo);
    await undefine(t, api, second);
    await publishes(t, api, typeName(second, version), undefined);
  };

const renamed: Steps = async (t, api, crd) => {
  const name = "/spec/versions/1/name";
  const patch = [
    { op: "test", path: name, value: "v3" },
    { op: "replace", path: name, value: "v4" },
  ];
  await api.patch(crd.path, patch, "json");
  await publishes(t, api, typeName(crd, "v4"), foo);
  await publishes(t, api, typeName(crd, "v3"), undefined);
  await publishes(t, api, typeName(crd, "v2"), foo);
};

const unserved: Steps = async (t, api, crd) => {
  const updated = await updateLatest(api, crd.path, crd.path, (current) => {
    const spec = current["spec"] as { readonly versions: readonly JsonObject[] };
    const versions = spec.versions.map((version, i) => (i === 1 ? { ...version, served: false } : version));
    return { ...current, spec: { ...spec, versions } };
  });
  t.ok(versionOf(updated) > versionOf(crd.object), "the version grows");
  await publishes(t, api, typeName(crd, "v6alpha1"), undefined);
  await publishes(t, api, typeName(crd, "v5"), foo);
};

const groupOf = (name: string): string => `crd-publish-openapi-test-${name}.example.com`;
const common = groupOf("common-group");
const whole = { type: "object" };
const unknownFields = { a: { b: [{ c: "d" }] } };

testSchema("a schema", { schema: foo }, foo, withSchema);
testSchema("no schema", { schema: anySchema }, whole, open(unknownFields, /DESCRIPTION:.*<empty>/s));
const openRoot = { kind: "Open", schema: { ...waldo, ...preserving } };
testSchema("unknown fields preserved at the root", openRoot, whole, open(unknownFields, /KIND: +Open/));
testSchema(
  "unknown fields preserved in an embedded object",
  { schema: object("A waldo that keeps what it does not know", { spec: openSpec }) },
  object("A waldo that keeps what it does not know", {
    spec: { description: "What the waldo shall be", type: "object", ...preserving },
  }),
  open({ spec: { a: null, b: [{ c: "d" }] } }, /DESCRIPTION:.*A waldo that keeps what it does not know/s),
);
for (const [name, first, second] of [
  ["groups", { group: groupOf("foo") }, { group: groupOf("waldo"), versions: ["v1beta1"] }],
  ["versions of one group", { group: common, versions: ["v4"] }, { group: common, versions: ["v5"] }],
  ["kinds of one version", { group: common, versions: ["v6"] }, { group: common, versions: ["v6"] }],
] as const)
  testSchema(`two ${name}`, { schema: foo, ...first }, foo, beside("waldo", second));
testSchema("a renamed version", { schema: foo, versions: ["v2", "v3"] }, foo, renamed);
testSchema("a version that is no longer served", { schema: foo, versions: ["v5", "v6alpha1"] }, foo, unserved);
