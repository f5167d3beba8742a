// `ignoreStoreReadErrorWithClusterBreakingPotential`, with the responses of kube-apiserver 1.37.
import t from "tap";
import { utf8 } from "@triarch/base";
import { transformerFor, type Transformer } from "@triarch/encryption";
import { waitFor } from "@triarch/test-support";
import { configMap, startTestServer } from "./support/test-server.ts";

let hasKey = true;
const transformerOf = (resource: { readonly group: string; readonly resource: string }): Transformer => {
  const plain = transformerFor(undefined, resource);
  return {
    ...plain,
    fromStorage: (storeKey, stored) => {
      if (!hasKey && storeKey.endsWith("/locked")) throw new Error("the key is missing");
      return plain.fromStorage(storeKey, stored);
    },
  };
};
const server = await startTestServer({ transformerOf });
t.teardown(() => server.close());
const { call } = server;
const maps = "/api/v1/namespaces/default/configmaps";
const option = "ignoreStoreReadErrorWithClusterBreakingPotential";
const unsafe = { [option]: true };
const putRow = (name: string, text: string) =>
  server.store.put({ key: `/registry/configmaps/default/${name}`, value: utf8(text), expectedModRevision: 0 });

t.test("an unreadable object is deleted only with the option and its verb", async (t) => {
  await putRow("bad", "garbage");
  t.has((await call("GET", maps)).body, {
    code: 500,
    reason: "StorageReadError",
    details: { causes: [{ field: "/registry/configmaps/default/bad" }] },
  });
  t.has(await call("DELETE", `${maps}/bad`), { statusCode: 500 });
  await call("POST", "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", {
    metadata: { name: "bob" },
    roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", name: "system:aggregate-to-edit" },
    subjects: [{ apiGroup: "rbac.authorization.k8s.io", kind: "User", name: "bob" }],
  });
  const bob = await server.clientOf("bob", []);
  await waitFor(async () => (await bob("DELETE", `${maps}/absent`)).statusCode === 404, { what: "bob may delete" });
  t.has((await bob("DELETE", `${maps}/bad`, unsafe)).body, {
    code: 403,
    message: 'configmaps "bad" is forbidden: not permitted to do "unsafe-delete-ignore-read-errors", reason: ',
  });
  const success = { status: "Success", details: { name: "bad", kind: "ConfigMap" }, code: 200 };
  t.has((await call("DELETE", `${maps}/bad`, { ...unsafe, dryRun: ["All"] })).body, success);
  t.has((await call("DELETE", `${maps}/bad?${option}=true`)).body, success);
  t.has(await call("DELETE", `${maps}/bad`, unsafe), { statusCode: 404 });
  t.has(await call("GET", maps), { statusCode: 200 });
});

t.test("a readable object stays, also if its key has arrived after it was cached", async (t) => {
  await call("POST", maps, configMap("good"));
  hasKey = false;
  await putRow("locked", JSON.stringify(configMap("locked")));
  t.has(await call("GET", maps), { statusCode: 500 });
  hasKey = true;
  for (const name of ["good", "locked"])
    t.match((await call("DELETE", `${maps}/${name}`, unsafe)).body, {
      code: 409,
      message: /is decodable from storage$/,
    });
});

t.test("the option excludes collections, and options that need the object", async (t) => {
  t.match((await call("DELETE", maps, unsafe)).body, { code: 422, message: /not allowed with DELETECOLLECTION/ });
  const others = { propagationPolicy: "Orphan", orphanDependents: false, gracePeriodSeconds: 0, preconditions: {} };
  for (const [field, value] of Object.entries(others)) {
    const { body } = await call("DELETE", `${maps}/good`, { ...unsafe, [field]: value });
    t.match(body, { code: 422, message: `cannot be set together with .${field}` });
  }
});
