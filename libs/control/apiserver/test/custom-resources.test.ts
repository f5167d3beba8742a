// Custom resources: pruning, defaulting and validation by their definition.
import t from "tap";
import { isObject, type JsonObject, type JsonValue, listAt, objectAt, textAt } from "@triarch/apimachinery";
import { applyPatch, cart, carts, definition, definitions, mergePatch, startShop } from "./support/shop.ts";
import type { TestResponse } from "./support/test-server.ts";

const notAllChecked =
  "<nil>: Invalid value: null: some validation rules were not checked because the object was invalid; " +
  "correct the existing errors to complete validation";
const metadataOf = (response: TestResponse): JsonObject => objectAt(response.body, "metadata") ?? {};
const specOf = (response: TestResponse): JsonObject | undefined => objectAt(response.body, "spec");

t.test("objects are pruned, defaulted, listed, selected, shown as tables", async (t) => {
  const call = await startShop(t);
  const sent = cart("one", {
    items: [{ sku: "a" }, { sku: "b", qty: 2 }],
    unknown: 1,
    free: { any: [1, { x: null }] },
    port: "http",
    tags: [],
  });
  const labels = { "shop.example.com/team": "red" };
  const made = await call("POST", carts, { ...sent, metadata: { name: "one", labels }, status: { ready: true } });
  t.match(made, {
    statusCode: 201,
    headers: { warning: '299 - "unknown field \\"spec.unknown\\""' },
    body: { kind: "Cart", apiVersion: "shop.example.com/v1", metadata: { generation: 1, namespace: "default" } },
  });
  t.same(specOf(made), {
    owner: "ann",
    count: 3,
    mode: "slow",
    items: [
      { sku: "a", qty: 1 },
      { sku: "b", qty: 2 },
    ],
    free: { any: [1, { x: null }] },
    port: "http",
    tags: [],
  });
  t.notOk("status" in made.body, "a create brings no status");
  t.equal((await call("POST", carts, cart("two", { owner: "bob", address: { city: "Oslo" } }))).statusCode, 201);

  const list = await call("GET", `${carts}?fieldSelector=spec.owner%3Dbob`);
  const self = { kind: "Cart", apiVersion: "shop.example.com/v1" };
  t.match(list.body, {
    kind: "CartList",
    metadata: { continue: "" },
    items: [{ ...self, metadata: { name: "two" } }],
  });
  t.same(objectAt((listAt(metadataOf(made), "managedFields")[0] ?? {}) as JsonObject, "fieldsV1"), {
    "f:metadata": { "f:labels": { ".": {}, "f:shop.example.com/team": {} } },
    "f:spec": {
      ".": {},
      "f:count": {},
      "f:free": { ".": {}, "f:any": {} },
      "f:items": {
        ".": {},
        'k:{"sku":"a"}': { ".": {}, "f:qty": {}, "f:sku": {} },
        'k:{"sku":"b"}': { ".": {}, "f:qty": {}, "f:sku": {} },
      },
      "f:mode": {},
      "f:owner": {},
      "f:port": {},
      "f:tags": {},
    },
  });
  t.equal(listAt(list.body, "items").length, 1);
  const inOslo = await call("GET", `${carts}?fieldSelector=spec.address.city%3DOslo`);
  t.match(inOslo.body, { items: [{ metadata: { name: "two" } }] }, "fields that lie deeper");
  t.equal((await call("GET", `${carts}?fieldSelector=spec.mode%3Dslow`)).statusCode, 400);
  const accept = { accept: "application/json;as=Table;v=v1;g=meta.k8s.io,application/json" };
  t.match((await call("GET", `${carts}/one`, undefined, accept)).body, {
    kind: "Table",
    columnDefinitions: [{ name: "Name" }, { name: "Owner", type: "string" }],
    rows: [{ cells: ["one", "ann", "red", '{"qty":2,"sku":"b"}'] }],
  });
  t.match((await call("GET", "/apis/shop.example.com/v1")).body, {
    resources: [{ name: "carts", kind: "Cart", shortNames: ["ct"] }, { name: "carts/status" }, { name: "carts/scale" }],
  });
  const openApi = await call("GET", "/openapi/v3/apis/shop.example.com/v1");
  t.match(openApi.body, {
    components: { schemas: { "com.example.shop.v1.Cart": { properties: { spec: { required: ["owner"] } } } } },
  });
  t.match((await call("GET", "/openapi/v2")).body, { definitions: { "com.example.shop.v1.CartList": {} } });
  const groups = listAt((await call("GET", "/apis")).body, "groups").filter(isObject);
  t.ok(groups.some((group) => textAt(group, "name") === "shop.example.com"));
});

t.test("the schema and its rules reject invalid objects", async (t) => {
  const call = await startShop(t);
  const rejected: readonly (readonly [change: JsonObject, ...texts: string[]])[] = [
    [{ owner: "Ann1" }, "spec.owner: Invalid value: \"Ann1\": spec.owner in body should match '^[a-z]+$'"],
    [{ count: 11 }, "spec.count: Invalid value: 11: spec.count in body should be less than or equal to 10"],
    [{ mode: "warp" }, 'spec.mode: Unsupported value: "warp": supported values: "slow", "fast"', notAllChecked],
    [
      { when: "yesterday" },
      'spec.when: Invalid value: "yesterday": spec.when in body must be of type date-time: "yesterday"',
      notAllChecked,
    ],
    [{ tags: ["a", "a"] }, 'spec.tags[1]: Duplicate value: "a"'],
    [{ tags: ["a", "b"], count: 1 }, "spec.tags: Forbidden: too many for ann"],
    [{ items: [{ sku: "a" }, { sku: "a" }] }, 'spec.items[1]: Duplicate value: {"sku":"a"}'],
    [
      { port: 1.5 },
      'spec.port: Invalid value: "number": spec.port in body must be of type integer,string: "number"',
      notAllChecked,
    ],
    [
      { replicas: 1e20 },
      'spec.replicas: Invalid value: "number": spec.replicas in body must be of type integer: "number"',
      '<nil>: Invalid value: "": Checked value must be of type integer (default format) in spec.replicas',
      ".spec.replicas: Invalid value: 0: .spec.replicas accessor error: 1e+20 is of the type float64, expected int64",
      notAllChecked,
    ],
    [{ items: [{ qty: 1 }] }, "spec.items[0].sku: Required value", notAllChecked],
    [
      { replicas: "3" },
      'spec.replicas: Invalid value: "string": spec.replicas in body must be of type integer: "string"',
      ".spec.replicas: Invalid value: 0: .spec.replicas accessor error: 3 is of the type string, expected int64",
      notAllChecked,
    ],
    [{ replicas: -1 }, ".spec.replicas: Invalid value: -1: should be a non-negative integer"],
    [{ template: { kind: "Pod" } }, "spec.template.apiVersion: Required value", notAllChecked],
    [
      { template: { apiVersion: "a/b/c", kind: "", metadata: { name: "a/b" } } },
      'spec.template.kind: Invalid value: "": must not be empty',
      'spec.template.apiVersion: Invalid value: "a/b/c": unexpected GroupVersion string: a/b/c',
      "spec.template.metadata.name: Invalid value: \"a/b\": may not contain '/'",
    ],
  ];
  for (const [change, ...texts] of rejected) {
    const { statusCode, body } = await call("POST", carts, cart("bad", change));
    const all = texts.length === 1 ? (texts[0] ?? "") : `[${texts.join(", ")}]`;
    t.equal(statusCode, 422, JSON.stringify(change));
    t.equal(body["message"], `Cart.shop.example.com "bad" is invalid: ${all}`);
  }
  const nameless = await call("POST", carts, { ...cart(""), metadata: {} });
  const noName = "metadata.name: Required value: name or generateName is required";
  t.equal(nameless.body["message"], `Cart.shop.example.com "" is invalid: [${noName}, ${notAllChecked}]`);
  const strict = await call("POST", `${carts}?fieldValidation=Strict`, cart("bad", { foo: 1 }));
  t.match(strict, { statusCode: 400, body: { message: /strict decoding error: unknown field "spec.foo"$/ } });
  const template = { apiVersion: "v1", kind: "Pod", metadata: { name: "p", odd: 1 } };
  const unknown = { ...cart("bad", { template, foo: 1 }), metadata: { name: "bad", odd: 1 } };
  const paths = ["metadata.odd", "spec.foo", "spec.template.metadata.odd"].map((path) => `unknown field "${path}"`);
  t.match((await call("POST", `${carts}?fieldValidation=Strict`, unknown)).body, {
    message: `Cart in version "v1" cannot be handled as a Cart: strict decoding error: ${paths.join(", ")}`,
  });
  t.equal(
    (await call("PATCH", `${carts}/x`, {}, { "content-type": "application/strategic-merge-patch+json" })).statusCode,
    415,
  );
});

t.test("the document's kind must match the path", async (t) => {
  const call = await startShop(t);
  const message = async (method: string, path: string, body?: JsonValue, headers = {}): Promise<string> => {
    const { statusCode, body: response, text } = await call(method, path, body, headers);
    return `${statusCode} ${textAt(response, "message") || text.trim()}`;
  };
  const { kind: _, ...kindless } = cart("one");
  t.match(
    await message("POST", carts, kindless),
    /^400 the object provided is unrecognized \(must be of type Cart\): Object 'Kind' is missing in '\{"apiVersion".*\}' \(\{"apiVersion":"shop.example.co \.\.\.\)$/,
  );
  t.equal(
    await message("POST", carts, { ...cart("one"), apiVersion: "v1" }),
    "400 the API version in the data (v1) does not match the expected API version (shop.example.com/v1)",
  );
  const wrongKind = 'Card.shop.example.com "one" is invalid: kind: Invalid value: "Card": must be Cart';
  t.equal(await message("POST", carts, { ...cart("one"), kind: "Card" }), `422 ${wrongKind}`);
  await call("POST", carts, cart("one"));
  t.equal(await message("PATCH", `${carts}/one`, { kind: "Card" }, mergePatch), `422 ${wrongKind}`);
  t.equal(await message("GET", `${carts}/one/log`), '404 carts.shop.example.com "one" not found');
  t.equal(
    await message("POST", `${carts}/one/status`, cart("one")),
    '405 create is not supported on resources of kind "carts.shop.example.com"',
  );
  t.equal(await message("GET", "/apis/shop.example.com/v1/carts/one"), "404 404 page not found");
  t.equal(await message("PUT", carts, cart("one")), "400 name must be provided");
  t.equal(await message("PATCH", carts, {}, mergePatch), "400 name must be provided");
  t.match(await call("POST", `${carts}/other`, cart("two")), { statusCode: 201, body: { metadata: { name: "two" } } });
  t.equal(await message("GET", `${carts}?fieldSelector=a%3Db`), "400 field label not supported: a");
});

t.test("updates: transition rules, status, scale, managers and ratcheting", async (t) => {
  const call = await startShop(t);
  await call("POST", carts, cart("one", { fixed: "f", items: [{ sku: "a" }] }));
  const patch = (body: JsonValue, path = ""): Promise<TestResponse> =>
    call("PATCH", `${carts}/one${path}`, body, mergePatch);
  t.match((await patch({ spec: { fixed: "g" } })).body, { message: /spec.fixed: Invalid value: "g": is fixed$/ });
  t.match((await patch({ spec: { count: 4 } })).body, { metadata: { generation: 2 }, spec: { fixed: "f", count: 4 } });
  const status = await patch({ status: { ready: true, replicas: 2 }, spec: { owner: "zed" } }, "/status");
  t.match(status.body, { metadata: { generation: 2 }, spec: { owner: "ann" }, status: { ready: true, replicas: 2 } });
  const rejected = await patch({ status: { ready: 1 } }, "/status");
  t.match(rejected.body, {
    message: /: \[status.ready: Invalid value: "integer": ready in body must be of type boolean/,
  });
  const countless = await call("GET", `${carts}/one/scale`);
  const missing = 'the spec replicas field ".spec.replicas"';
  t.match(countless.body, { code: 500, message: `Internal error occurred: ${missing} does not exist` });
  t.match((await patch({}, "/scale")).body, { code: 400, message: `${missing} cannot be empty` });
  t.match((await patch({ spec: { replicas: -5 } }, "/scale")).body, { code: 422, details: { kind: "Cart" } });
  t.match((await patch({ spec: { replicas: 5 } }, "/scale")).body, {
    kind: "Scale",
    spec: { replicas: 5 },
    status: { replicas: 2 },
  });
  t.match((await call("GET", `${carts}/one`)).body, { spec: { replicas: 5 } });

  const config = { apiVersion: "shop.example.com/v1", kind: "Cart", metadata: { name: "one" } };
  const apply = (spec: JsonObject, query = ""): Promise<TestResponse> =>
    call("PATCH", `${carts}/one?fieldManager=m${query}`, { ...config, spec }, applyPatch);
  t.same(specOf(await apply({ items: [{ sku: "b", qty: 9 }] }))?.["items"], [
    { sku: "a", qty: 1 },
    { sku: "b", qty: 9 },
  ]);
  t.equal((await apply({ owner: "eve" })).statusCode, 409);
  t.match((await apply({ owner: "eve" }, "&force=true")).body, { spec: { owner: "eve", items: [{ sku: "a" }] } });

  const changed = definition();
  const version = (listAt(objectAt(changed, "spec") ?? {}, "versions")[0] ?? {}) as JsonObject;
  const stricter = JSON.parse(JSON.stringify(version).replace('"maximum":10', '"maximum":1')) as JsonObject;
  const change = await call(
    "PATCH",
    `${definitions}/carts.shop.example.com`,
    { spec: { versions: [stricter] } },
    mergePatch,
  );
  t.equal(change.statusCode, 200, change.text);
  t.equal((await patch({ metadata: { labels: { a: "b" } } })).statusCode, 200, "4 is too much now, but did not change");
  t.equal((await patch({ spec: { count: 5 } })).statusCode, 422);
});
