// Stored objects over the limit on values, with a managed field for each of 55,000 keys.
import t from "tap";
import { testOversizedObjects, things } from "./support/oversized-objects.ts";

t.setTimeout(300_000);
const keys = Array.from({ length: 55_000 }, (_, i) => i.toString(36));
const data = Object.fromEntries(keys.map((key) => [key, ""]));
const fields = Object.fromEntries(keys.map((key) => [`f:${key}`, {}]));

await testOversizedObjects(t, [
  {
    collection: "/api/v1/namespaces/default/configmaps",
    keyPrefix: "/registry/configmaps",
    apiVersion: "v1",
    kind: "ConfigMap",
    content: { data },
    fieldsV1: { "f:data": fields },
  },
  { ...things, content: { spec: data }, fieldsV1: { "f:spec": fields } },
]);
