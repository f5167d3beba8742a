// Field selectors on a CRD's selectable fields, in lists and watches of each version.
import type { JsonObject } from "@triarch/apimachinery";
import { nameOf } from "./objects.ts";
import { conformance } from "./conformance.ts";
import { define, undefine } from "./definitions.ts";

const test = await conformance();
// Upstream's test also has a conversion webhook, and selects by two fields.
test("custom resources are listed, watched and deleted by a field", async (t, api, namespace) => {
  const versions = ["v1", "v2"];
  const schema = { type: "object", properties: { hostPort: { type: "string" } } };
  const definition = await define(api, `selected${namespace.replace(/\D/g, "")}`, {
    versions,
    schema,
    namespaced: true,
    selectableFields: [{ jsonPath: ".hostPort" }],
  });
  const { group, kind, plural } = definition;
  for (const version of versions) {
    const objects = `/apis/${group}/${version}/namespaces/${namespace}/${plural}`;
    const fieldSelector = "hostPort=host1:80";
    const watch = await api.watch(objects, { fieldSelector });
    const make = (name: string, hostPort: string): Promise<JsonObject> =>
      api.create(objects, {
        apiVersion: `${group}/${version}`,
        kind,
        metadata: { name: `${version}-${name}` },
        hostPort,
      });
    await make("a", "host1:80");
    await make("b", "host1:8080");
    await make("c", "host1:80");
    const chosen = await api.list(`${objects}?fieldSelector=${encodeURIComponent(fieldSelector)}`);
    t.same(chosen.map(nameOf), [`${version}-a`, `${version}-c`]);
    await api.patch(`${objects}/${version}-a`, { hostPort: "host2:80" });
    await api.delete(`${objects}?fieldSelector=${encodeURIComponent(fieldSelector)}`);
    t.same(await api.list(`${objects}?fieldSelector=${encodeURIComponent(fieldSelector)}`), []);
    t.same((await api.list(objects)).map(nameOf), [`${version}-a`, `${version}-b`], "only what is selected is deleted");
    const expected = [
      ["ADDED", "a"],
      ["ADDED", "c"],
      ["DELETED", "a"],
      ["DELETED", "c"],
    ];
    for (const [type, name] of expected) {
      const event = await watch.next();
      t.same([event.type, nameOf(event.object)], [type, `${version}-${name}`]);
    }
    await api.delete(objects);
  }
  await undefine(t, api, definition);
});
