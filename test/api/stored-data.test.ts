// The keys of ConfigMaps and Secrets, and what is immutable in them and in a PriorityClass.
import type { JsonObject } from "@triarch/apimachinery";
import { changeByPatch } from "./objects.ts";
import { conformance } from "./conformance.ts";

const test = await conformance();
const inNamespace = (namespace: string, resource: string): string => `/api/v1/namespaces/${namespace}/${resource}`;
const named = (apiVersion: string, kind: string, name: string, more: JsonObject = {}): JsonObject => ({
  apiVersion,
  kind,
  metadata: { name, labels: { test: "static" } },
  ...more,
});

for (const [resource, kind, value, other] of [
  ["configmaps", "ConfigMap", "a", "b"],
  ["secrets", "Secret", "YQ==", "Yg=="],
] as const) {
  test(`a ${kind} has no empty key`, async (t, api, namespace) => {
    const object = named("v1", kind, "empty-key", { data: { "": value } });
    const { code, body } = await api.call("POST", inNamespace(namespace, resource), object);
    t.match([code, body["reason"], body["message"]], [422, "Invalid", /data\[\]: Invalid value: ""/]);
  });

  test(`a ${kind} can be made immutable`, async (t, api, namespace) => {
    const path = `${inNamespace(namespace, resource)}/immutable`;
    await api.create(inNamespace(namespace, resource), named("v1", kind, "immutable", { data: { k: value } }));
    t.hasStrict(
      await changeByPatch(t, api, path, { data: { k: other } }),
      { data: { k: other } },
      "it may be changed at first",
    );
    const data = { k: other, added: value };
    const grown = await api.update(path, { ...(await api.get(path)), data });
    t.same(grown["data"], data, "by an update too");
    const fixed = await api.update(path, { ...grown, immutable: true });
    t.equal(fixed["immutable"], true, "then it is made immutable");
    for (const changed of [
      { ...data, k: value },
      { ...data, more: value },
    ]) {
      const { code, body } = await api.call("PUT", path, { ...fixed, data: changed });
      t.hasStrict([code, body["reason"]], [422, "Invalid"], "its data may not be changed");
    }
    t.strictSame(await api.get(path), fixed, "it stays as it was");
    const back = await api.call("PUT", path, { ...fixed, immutable: false });
    t.hasStrict([back.code, back.body["reason"]], [422, "Invalid"], "nor may it be made mutable again");
    const { immutable: _left, ...without } = await api.get(path);
    t.equal((await api.call("PUT", path, without)).code, 422, "not by leaving the field out either");
    const current = await api.get(path);
    const metadata = { ...(current["metadata"] as JsonObject), labels: { l: "v" } };
    t.hasStrict(await api.update(path, { ...current, metadata }), { metadata: { labels: { l: "v" } } }, "labels may");
    await api.delete(path);
    t.equal((await api.call("GET", path)).code, 404, "and it may be deleted");
  });
}

test("a PriorityClass keeps its value", async (t, api) => {
  const path = "/apis/scheduling.k8s.io/v1/priorityclasses";
  const created = await api.create(path, named("scheduling.k8s.io/v1", "PriorityClass", "a", { value: 1 }));
  const rejection = /: 422 (?=.*"reason":"Invalid").*value: (Forbidden|Invalid value).*may not be changed in an update/;
  await t.rejects(api.patch(`${path}/a`, { value: 42 }, "strategic"), rejection);
  await t.rejects(api.update(`${path}/a`, { ...created, value: 42 }), rejection);
  t.strictSame(await api.get(`${path}/a`), created);
});
