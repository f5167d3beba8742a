// Rules for writes and responses that apply to every kind, shown on ConfigMaps, and rules that depend on other objects.
import t from "tap";
import { parse } from "yaml";
import { type JsonObject, objectAt, textAt } from "@triarch/apimachinery";
import { configMap, startTestServer } from "./support/test-server.ts";

const server = await startTestServer();
t.teardown(() => server.close());
const { call } = server;
const maps = "/api/v1/namespaces/default/configmaps";
const merge = { "content-type": "application/merge-patch+json" };
const owner = { apiVersion: "v1", kind: "Pod", name: "p", uid: "u1" };
const owned = (...ownerReferences: readonly object[]) => ({ metadata: { name: "owned", ownerReferences } });

t.test("a duplicate owner reference is dropped with a warning", async (t) => {
  const created = await call("POST", maps, owned(owner, owner));
  t.same(objectAt(created.body, "metadata")?.["ownerReferences"], [owner]);
  t.match(
    created.headers["warning"],
    /^299 - "\.metadata\.ownerReferences contains duplicate entries; .*observed: u1"$/,
  );
  const patched = await call("PATCH", `${maps}/owned`, owned(owner, owner), merge);
  t.match(patched.headers["warning"], /duplicate entries after mutating admission happens;/);
});

t.test("a PUT with another object's uid is a conflict, with kube-apiserver's message", async (t) => {
  const { body } = await call("PUT", `${maps}/owned`, { metadata: { name: "owned", uid: "old" } });
  t.match(body, {
    code: 409,
    message:
      /StorageError: invalid object, Code: 4, Key: \/registry\/configmaps\/default\/owned, .* UID in precondition: old, UID in object meta: /,
  });
});

t.test("permission to update does not allow creating", async (t) => {
  const leases = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases";
  const node = await server.clientOf("system:node:n1", ["system:nodes"]);
  const lease = (name: string) => ({ metadata: { name } });
  t.equal((await node("PUT", `${leases}/n1`, lease("n1"))).statusCode, 201, "its own lease");
  const manager = await server.clientOf("system:kube-controller-manager", []);
  const apply = { "content-type": "application/apply-patch+yaml" };
  const nodes = { apiVersion: "v1", kind: "Node", metadata: { name: "new" } };
  const { body } = await manager("PATCH", "/api/v1/nodes/new?fieldManager=m", nodes, apply);
  t.match(body, { code: 403, message: /cannot create resource "nodes"/ });
});

t.test("only the server sets the deletion fields", async (t) => {
  const at = { metadata: { deletionTimestamp: "2020-01-01T00:00:00Z" } };
  t.match((await call("PATCH", `${maps}/owned`, at, merge)).body, {
    code: 422,
    message: /metadata\.deletionTimestamp: Invalid value: "2020-01-01T00:00:00Z": field is immutable/,
  });
  await call("POST", maps, { metadata: { name: "kept", generation: 5, finalizers: ["example.com/f"] } });
  const deleted = await call("DELETE", `${maps}/kept`, { orphanDependents: false });
  t.match(deleted, { statusCode: 202, body: { metadata: { generation: 6, deletionGracePeriodSeconds: 0 } } });
  const { resourceVersion: _, ...metadata } = objectAt(deleted.body, "metadata") as JsonObject;
  t.match(await call("PUT", `${maps}/kept`, { metadata: { ...metadata, deletionTimestamp: null } }), {
    statusCode: 200,
    body: { metadata: { deletionTimestamp: textAt(metadata, "deletionTimestamp") } },
  });
});

t.test("a name collision reports its cause and whether to retry", async (t) => {
  t.equal((await call("POST", maps, { metadata: { name: "going", finalizers: ["example.com/f"] } })).statusCode, 201);
  const again = { metadata: { name: "going" } };
  t.equal((await call("POST", maps, again)).body["message"], 'configmaps "going" already exists');
  await call("DELETE", `${maps}/going`);
  t.match((await call("POST", maps, again)).body, {
    code: 409,
    reason: "AlreadyExists",
    message: 'object is being deleted: configmaps "going" already exists',
  });
  const named = { metadata: { name: "owned", generateName: "o" } };
  t.match((await call("POST", maps, named)).body, {
    message: 'configmaps "owned" already exists, the server was not able to generate a unique name for the object',
    details: { name: "owned", kind: "configmaps", retryAfterSeconds: 1 },
  });
});

t.test("delete options: preconditions on a collection, and all invalid options reported", async (t) => {
  const { body } = await call("DELETE", `${maps}?fieldSelector=metadata.name%3Downed`, { preconditions: { uid: "x" } });
  t.match(body, { code: 409, message: /UID in the precondition \(x\) does not match/ });
  t.match((await call("DELETE", `${maps}/owned?propagationPolicy=Bad&orphanDependents=true`)).body, {
    details: { causes: [{ reason: "FieldValueInvalid" }, { reason: "FieldValueNotSupported" }] },
  });
  t.equal(
    (await call("DELETE", `${maps}/owned`, { kind: "Pod", apiVersion: "v1" })).body["message"],
    'no kind "Pod" is registered for version "v1" in scheme "pkg/runtime/scheme.go:111"',
  );
  await call("POST", maps, configMap("brief"));
  await call("DELETE", `${maps}/brief?dryRun=All`);
  t.equal((await call("GET", `${maps}/brief`)).statusCode, 200);
  await call("DELETE", `${maps}/brief?dryRun=All`, { propagationPolicy: "Background" });
  t.equal((await call("GET", `${maps}/brief`)).statusCode, 200, "also beside a body");
});

t.test("YAML responses suit YAML 1.1 and 1.2, and failures use the requested format", async (t) => {
  const yaml = { accept: "application/yaml" };
  const data = { a: "no", b: "012", c: "2026-01-02", d: "0o17", e: "1e3", on: "12:30:45" };
  await call("POST", maps, configMap("text", data));
  const { text } = await call("GET", `${maps}/text`, undefined, yaml);
  for (const version of ["1.1", "1.2"] as const) t.match(parse(text, { version }), { data });
  t.match(text, /^apiVersion: v1\ndata:\n {2}a: "no"\n/);
  const list = await call("GET", maps, undefined, yaml);
  t.match(parse(list.text), { kind: "ConfigMapList", metadata: { resourceVersion: /\d/ }, items: [{}, {}] });
  const missing = await call("GET", `${maps}/none`, undefined, yaml);
  t.match(missing.headers["content-type"], "application/yaml");
  t.match(parse(missing.text), { kind: "Status", code: 404, details: { name: "none" } });
  const binary = await call("GET", `${maps}/none`, undefined, { accept: "application/vnd.kubernetes.protobuf" });
  t.match(binary, { statusCode: 404, text: /^k8s\0/ });
});

t.test("checks that are left out of a health report", async (t) => {
  const { text } = await call("GET", "/readyz?verbose&exclude=serving&exclude=none");
  t.match(text, /\[\+\]serving excluded: ok\n/);
  t.match(text, /warn: some health checks cannot be excluded: no matches for "none"\nreadyz check passed\n$/);
});

t.test("devices with admin access are for namespaces that have the label for it", async (t) => {
  const requests = [{ name: "r", exactly: { deviceClassName: "c", adminAccess: true } }];
  const spec = { devices: { requests } };
  const claim = { metadata: { name: "c" }, spec };
  const api = "/apis/resource.k8s.io/v1/namespaces";
  const rejected = { reason: "FieldValueForbidden", field: "spec.devices.requests[0].adminAccess" };
  const template = { metadata: { name: "c" }, spec: { spec } };
  for (const [resource, object] of [
    ["resourceclaims", claim],
    ["resourceclaimtemplates", template],
  ] as const) {
    const { body } = await call("POST", `${api}/default/${resource}`, object);
    t.match(body, { code: 422, details: { causes: [rejected] } }, resource);
  }
  const labels = { "resource.kubernetes.io/admin-access": "true" };
  await call("POST", "/api/v1/namespaces", { metadata: { name: "admins", labels } });
  t.equal((await call("POST", `${api}/admins/resourceclaims`, claim)).statusCode, 201);

  const plain = {
    metadata: { name: "plain" },
    spec: { devices: { requests: [{ name: "r", exactly: { deviceClassName: "c" } }] } },
  };
  await call("POST", `${api}/default/resourceclaims`, plain);
  const result = { request: "r", driver: "d.example.com", pool: "p", device: "x", adminAccess: true };
  const status = { allocation: { devices: { results: [result] } } };
  const { body } = await call("PATCH", `${api}/default/resourceclaims/plain/status`, { status }, merge);
  const field = "status.allocation.devices.results[0].adminAccess";
  t.match(body, { code: 422, details: { causes: [{ reason: "FieldValueForbidden", field }] } });
});
