// Versions of custom resources, and changes of their definition up to its end.
import t from "tap";
import { type JsonObject, listAt, objectAt, textAt } from "@triarch/apimachinery";
import { waitFor } from "@triarch/test-support";
import {
  applyPatch,
  cart,
  carts,
  changeDefinition,
  define,
  definitions,
  deleteDefinition,
  firstVersion,
  mergePatch,
  startShop,
} from "./support/shop.ts";

const apiServices = "/apis/apiregistration.k8s.io/v1/apiservices";

t.test("another version serves the same objects, and deleting the definition deletes them", async (t) => {
  const call = await startShop(t);
  await call("POST", carts, cart("one"));
  const v1 = await firstVersion(call);
  const later = { ...v1, name: "v2", served: true, storage: true };
  await changeDefinition(call, { versions: [{ ...v1, storage: false, deprecated: true }, later] });
  const second = carts.replace("/v1/", "/v2/");
  t.match((await call("GET", `${second}/one`)).body, { apiVersion: "shop.example.com/v2", spec: { owner: "ann" } });
  const available = { type: "Available", status: "True", reason: "Local" };
  const registered = async (): Promise<JsonObject> => (await call("GET", `${apiServices}/v2.shop.example.com`)).body;
  await waitFor(async () => listAt(objectAt(await registered(), "status") ?? {}, "conditions").length > 0, {
    what: "the version to be registered",
  });
  t.match(await registered(), { spec: { versionPriority: 100 }, status: { conditions: [available] } });
  const old = await call("GET", `${carts}/one`);
  t.match(old, {
    headers: { warning: '299 - "shop.example.com/v1 Cart is deprecated"' },
    body: { apiVersion: "shop.example.com/v1" },
  });

  await call("PATCH", `${second}/one`, { metadata: { finalizers: ["example.com/hold"] } }, mergePatch);
  t.equal((await call("DELETE", `${definitions}/carts.shop.example.com`)).statusCode, 200);
  await waitFor(
    async () => textAt(objectAt((await call("GET", `${second}/one`)).body, "metadata"), "deletionTimestamp") !== "",
    { what: "the object to be on its way out" },
  );
  const late = { ...cart("late"), apiVersion: "shop.example.com/v2" };
  const rejection = { message: /: create not allowed while custom resource definition is terminating$/ };
  t.match(await call("POST", second, late), { statusCode: 403, body: rejection });
  const applied = await call("PATCH", `${second}/late?fieldManager=m`, late, applyPatch);
  t.match(applied, { statusCode: 403, body: rejection }, "nor by an apply");
  await call("PATCH", `${second}/one`, { metadata: { finalizers: null } }, mergePatch);
  await waitFor(async () => (await call("GET", `${definitions}/carts.shop.example.com`)).statusCode === 404, {
    what: "the definition to go",
  });
  t.equal((await call("GET", second)).statusCode, 404);
  await waitFor(async () => (await call("GET", `${apiServices}/v1.shop.example.com`)).statusCode === 404, {
    what: "its registration to go",
  });
});

t.test("defaults come from the stored version, not the requested one", async (t) => {
  const call = await startShop(t);
  await call("POST", carts, { ...cart("one"), metadata: { name: "one", finalizers: ["hold"] } });
  const v1 = await firstVersion(call);
  const text = JSON.stringify({ ...v1, name: "v2", storage: false, selectableFields: [] });
  const v2 = JSON.parse(text.replace('"replicas":{', '"replicas":{"default":5,')) as JsonObject;
  await changeDefinition(call, { versions: [v1, v2] });
  const one = `${carts.replace("/v1/", "/v2/")}/one`;
  await waitFor(async () => (await call("GET", one)).statusCode === 200, { what: "the version to be served" });
  const shown = await call("GET", one);
  t.match(shown.body, {
    apiVersion: "shop.example.com/v2",
    metadata: { finalizers: ["hold"] },
    spec: { mode: "slow" },
  });
  t.notOk("replicas" in (objectAt(shown.body, "spec") ?? {}));
});

t.test("a definition change ends watches, and a new watch sees the new schema", async (t) => {
  const call = await startShop(t);
  await call("POST", carts, cart("one"));
  const watched = call("GET", `${carts}?watch=1&timeoutSeconds=60`);
  const version = JSON.stringify(await firstVersion(call));
  await changeDefinition(call, {
    versions: [JSON.parse(version.replace('"owner":{', '"colour":{"type":"string"},"owner":{')) as JsonObject],
  });
  await call("POST", carts, cart("two", { colour: "red" }));
  const { text } = await watched;
  t.match(text, /"name":"one"/, "the watch ended long before its time");
  t.notMatch(text, /"name":"two"/, "it would have shown an object without its colour");
});

t.test("the scale subresource follows the current definition", async (t) => {
  const call = await startShop(t);
  await call("POST", carts, cart("one"));
  const version = JSON.stringify(await firstVersion(call));
  const replicas = '"replicas":{"type":"integer"';
  await changeDefinition(call, {
    versions: [JSON.parse(version.replace(replicas, `${replicas},"default":3`)) as JsonObject],
  });
  t.match((await call("GET", `${carts}/one/scale`)).body, { spec: { replicas: 3 } });
});

t.test("objects are deleted with their definition, also when no version of it is served", async (t) => {
  const call = await startShop(t);
  await call("POST", carts, cart("one"));
  await changeDefinition(call, { versions: [{ ...(await firstVersion(call)), served: false }] });
  await deleteDefinition(call);
  await define(call);
  t.same(listAt((await call("GET", carts)).body, "items"), []);
});
