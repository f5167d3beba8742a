// Stored objects over the limit on values. Their values are in atomic lists, which cost the least.
import { documentValuesMax } from "@triarch/apimachinery";
import t from "tap";
import { testOversizedObjects, things } from "./support/oversized-objects.ts";

t.setTimeout(120_000);
const values = Array.from({ length: documentValuesMax + 1_000 }, () => "a");

await testOversizedObjects(t, [
  {
    collection: "/apis/rbac.authorization.k8s.io/v1/namespaces/default/roles",
    keyPrefix: "/registry/roles",
    apiVersion: "rbac.authorization.k8s.io/v1",
    kind: "Role",
    content: { rules: [{ apiGroups: [""], resources: ["pods"], verbs: ["get"], resourceNames: values }] },
    fieldsV1: { "f:rules": {} },
  },
  { ...things, content: { spec: { values } }, fieldsV1: { "f:spec": { "f:values": {} } } },
]);
