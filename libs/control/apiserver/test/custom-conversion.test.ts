// Versions of custom resources that only a webhook can convert.
import t, { type Test } from "tap";
import { customResources } from "@triarch/api";
import { isObject, type JsonObject, listAt, objectAt, textAt } from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import { systemPlatform } from "@triarch/platform";
import { conversions } from "../src/resources/conversions.ts";
import { cachedBytesMax } from "../src/resources/converted-objects.ts";
import { servedObject } from "../src/resources/stored-version.ts";
import type { EncodedObject } from "@triarch/api-storage";
import {
  cart,
  carts,
  changeDefinition,
  deleteDefinition,
  firstVersion,
  mergePatch,
  startShop,
} from "./support/shop.ts";
import { configMap, type TestClient } from "./support/test-server.ts";
import { startWebhook, type TestWebhook } from "./support/test-webhook.ts";

const second = carts.replace("/v1/", "/v2/");

/** Adds a v2 that moves v1's `spec.owner` to a top-level field, `who`. */
async function addSecondVersion(t: Test, call: TestClient): Promise<TestWebhook> {
  const hook = await startWebhook(t, (request) => ({
    result: { status: "Success" },
    convertedObjects: listAt(request, "objects")
      .filter(isObject)
      .map(({ spec, who, ...rest }) => ({
        ...rest,
        apiVersion: request["desiredAPIVersion"],
        ...(who === undefined ? { who: (spec as JsonObject)["owner"] } : { spec: { owner: who, count: 1 } }),
      })),
  }));
  const open = {
    type: "object",
    "x-kubernetes-preserve-unknown-fields": true,
    properties: { who: { type: "string" } },
  };
  const v2 = {
    name: "v2",
    served: true,
    storage: false,
    schema: { openAPIV3Schema: open },
    selectableFields: [{ jsonPath: ".who" }],
  };
  const webhook = { clientConfig: hook.clientConfig, conversionReviewVersions: ["v1"] };
  await changeDefinition(call, {
    versions: [await firstVersion(call), v2],
    conversion: { strategy: "Webhook", webhook },
  });
  return hook;
}

t.test("a webhook converts between versions", async (t) => {
  const call = await startShop(t);
  await call("POST", carts, cart("one"));
  const hook = await addSecondVersion(t, call);
  t.match((await call("GET", `${second}/one`)).body, { apiVersion: "shop.example.com/v2", who: "ann" });
  t.match((await call("GET", second)).body, { items: [{ who: "ann" }] });
  const requestCount = hook.requests.length;
  await call("GET", `${second}/one`);
  t.equal(hook.requests.length, requestCount, "what was converted is remembered");
  const made = await call("POST", second, {
    apiVersion: "shop.example.com/v2",
    kind: "Cart",
    metadata: { name: "two" },
    who: "bob",
  });
  t.match(made, { statusCode: 201, body: { apiVersion: "shop.example.com/v2", who: "bob" } });
  t.match((await call("GET", `${carts}/two`)).body, { apiVersion: "shop.example.com/v1", spec: { owner: "bob" } });
  const events = await call("GET", `${second}?watch=1&timeoutSeconds=1&resourceVersion=0`);
  t.match(events.text, /"type":"ADDED".*"who":"ann"[^]*"who":"bob"/);
  hook.respond = () => ({ result: { status: "Failed", message: "can't" } });
  await call("PATCH", `${carts}/one`, { metadata: { labels: { a: "b" } } }, mergePatch);
  t.match((await call("GET", `${second}/one`)).body, {
    code: 500,
    message: "Internal error occurred: conversion webhook for shop.example.com/v1, Kind=Cart failed: can't",
  });
});

t.test("a long list is converted in batches that fit the response limit", async (t) => {
  const call = await startShop(t);
  const hook = await addSecondVersion(t, call);
  const free = { text: "x".repeat(900_000) };
  for (const name of ["a", "b", "c", "d"]) t.equal((await call("POST", carts, cart(name, { free }))).statusCode, 201);
  hook.respond = ((convert) => (request) => {
    const reply = convert(request);
    return {
      ...reply,
      convertedObjects: listAt(reply ?? {}, "convertedObjects").map((object) => ({ ...(object as JsonObject), free })),
    };
  })(hook.respond);
  const { statusCode, body } = await call("GET", second);
  t.equal(statusCode, 200);
  t.match(body, { items: [{ who: "ann" }, { who: "ann" }, { who: "ann" }, { who: "ann", free }] });
  t.equal(hook.requests.length, 4);
});

t.test("parameters of policies are converted; definitions can be deleted without their webhook", async (t) => {
  const call = await startShop(t);
  await call("POST", carts, cart("limits"));
  const hook = await addSecondVersion(t, call);
  const policies = "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolic";
  const resourceRules = [{ apiGroups: [""], apiVersions: ["v1"], operations: ["CREATE"], resources: ["configmaps"] }];
  const spec = {
    matchConstraints: { resourceRules },
    paramKind: { apiVersion: "shop.example.com/v2", kind: "Cart" },
    validations: [{ expression: "params.who == object.metadata.name" }],
  };
  const paramRef = { name: "limits", parameterNotFoundAction: "Deny" };
  const binding = { policyName: "p", validationActions: ["Deny"], paramRef };
  t.equal((await call("POST", `${policies}ies`, { metadata: { name: "p" }, spec })).statusCode, 201);
  t.equal((await call("POST", `${policies}ybindings`, { metadata: { name: "p" }, spec: binding })).statusCode, 201);
  const maps = "/api/v1/namespaces/default/configmaps";
  t.equal((await call("POST", maps, configMap("ann"))).statusCode, 201);
  t.equal((await call("POST", maps, configMap("bob"))).statusCode, 422);

  hook.respond = () => ({ result: { status: "Failed", message: "gone" } });
  await deleteDefinition(call);
});

t.test("concurrent readers share one conversion, which survives cache eviction", async (t) => {
  const conditions = [{ type: "Established", status: "True" }];
  const names = { plural: "carts", kind: "Cart" };
  const versions = ["v1", "v2"].map((name) => ({ name, served: true, storage: name === "v1" }));
  const webhook = { clientConfig: { url: "https://hook" }, conversionReviewVersions: ["v1"] };
  const [resource] = customResources({
    spec: { group: "shop.example.com", versions, conversion: { strategy: "Webhook", webhook } },
    status: { acceptedNames: names, conditions },
  });
  const filler = "x".repeat(cachedBytesMax / 2 - 200);
  const stored = (uid: string): EncodedObject => {
    const object = { apiVersion: "shop.example.com/v1", kind: "Cart", metadata: { uid, annotations: { filler } } };
    const json = Buffer.from(JSON.stringify(object));
    const parts = { modRevision: 0, json: () => json, itemTail: () => json.subarray(50), object: () => object };
    return parts as Partial<EncodedObject> as EncodedObject;
  };
  let calls = 0;
  const post = async (_config: unknown, review: JsonObject): Promise<JsonObject> => {
    calls += 1;
    const { uid, objects } = review["request"] as { readonly uid: string; readonly objects: readonly JsonObject[] };
    const convertedObjects = objects.map((object) => ({ ...object, apiVersion: "shop.example.com/v2" }));
    return { response: { uid, result: { status: "Success" }, convertedObjects } };
  };
  const converting = conversions(systemPlatform, { client: { post }, newUid: () => "call" });
  const v2 = assertDefined(resource, "v2 is served");
  const first = stored("first");
  const [shown] = await Promise.all([converting.prepare(v2, [first]), converting.prepare(v2, [first])]);
  t.equal(calls, 1);
  t.ok(converting.ready(v2, [first]));
  await converting.prepare(v2, [stored("second"), stored("third")]);
  t.notOk(converting.ready(v2, [first]), "it is forgotten");
  t.match(servedObject(shown, first.object()), { apiVersion: "shop.example.com/v2" });
});

t.test("a dry run shows its own change, and not the stored object's conversion", async (t) => {
  const call = await startShop(t);
  await addSecondVersion(t, call);
  await call("POST", carts, cart("one"));
  for (const who of ["bob", "eve"])
    t.match((await call("PATCH", `${second}/one?dryRun=All`, { who }, mergePatch)).body, { who });
  t.match((await call("GET", `${second}/one`)).body, { who: "ann" });
});

t.test("large objects are converted, selected and watched like small ones", async (t) => {
  const call = await startShop(t);
  const hook = await addSecondVersion(t, call);
  const annotations = { commas: ",".repeat(30_000) };
  const { body } = await call("POST", carts, { ...cart("one"), metadata: { name: "one", annotations } });
  await call("POST", carts, cart("two"));
  const selected = `${second}?fieldSelector=who%3Dann`;
  t.match((await call("GET", selected)).body, { items: [{ who: "ann", metadata: { annotations } }, { who: "ann" }] });
  t.same((await call("GET", `${second}?fieldSelector=who%3Dbob`)).body["items"], []);
  const changed = await call("PATCH", `${second}/one`, { who: "bob" }, mergePatch);
  const versionOf = (object: JsonObject) => textAt(objectAt(object, "metadata"), "resourceVersion");
  const { text } = await call("GET", `${selected}&watch=1&catchUp=true&resourceVersion=${versionOf(body)}`);
  t.match(
    text
      .trim()
      .split("\n")
      .map((line): unknown => JSON.parse(line)),
    [
      { type: "ADDED", object: { metadata: { name: "two" } } },
      { type: "DELETED", object: { who: "ann", metadata: { name: "one", resourceVersion: versionOf(changed.body) } } },
      { type: "BOOKMARK", object: { apiVersion: "shop.example.com/v2", kind: "Cart" } },
    ],
  );
  await call("PATCH", `${carts}/one`, { spec: { owner: "eve" } }, mergePatch);
  hook.respond = () => ({ result: { status: "Failed", message: "gone" } });
  t.match(await call("GET", second), { statusCode: 500, text: "gone" });
});

t.test("field selectors see converted objects", async (t) => {
  const call = await startShop(t);
  await addSecondVersion(t, call);
  await call("POST", carts, cart("one"));
  await call("POST", carts, cart("two", { owner: "bob" }));
  const selected = `${second}?fieldSelector=who=bob`;
  const names = (list: JsonObject): string[] =>
    listAt(list, "items")
      .filter(isObject)
      .map((item) => textAt(objectAt(item, "metadata"), "name"));
  const { body: list } = await call("GET", selected);
  t.same(names(list), ["two"]);
  for (const spec of [{ count: 4 }, { owner: "bob" }, { count: 5 }, { owner: "cy" }]) {
    await call("PATCH", `${carts}/one`, { spec }, mergePatch);
  }
  const version = textAt(objectAt(list, "metadata"), "resourceVersion");
  const { text } = await call("GET", `${selected}&watch=1&timeoutSeconds=3&resourceVersion=${version}`);
  t.same(text.match(/(?<="(?:type|who)":")\w+/g), ["ADDED", "bob", "MODIFIED", "bob", "DELETED", "bob"]);
  await call("DELETE", selected);
  t.same(names((await call("GET", second)).body), ["one"]);
});
