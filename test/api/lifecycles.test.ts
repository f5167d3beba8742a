// The steps of lifecycles that are peculiar to one kind, without controllers. api-operations.test.ts has the common ones.
import { readFile } from "node:fs/promises";
import type { JsonObject } from "@triarch/apimachinery";
import { changeByPatch, condition, conditionsOf, merged, nameOf, updateLatest, withCondition } from "./objects.ts";
import { conformance } from "./conformance.ts";
import { newEvent, signingRequest } from "./stored-kinds.ts";

const test = await conformance();

test("a Namespace is patched and updated", async (t, api, namespace) => {
  const path = `/api/v1/namespaces/${namespace}`;
  await changeByPatch(t, api, path, { metadata: { labels: { testLabel: "testValue" } } }, "strategic");
  t.hasStrict(await api.get(path), { metadata: { labels: { testLabel: "testValue" } } });
  const change = { metadata: { labels: { [namespace]: "updated" } } };
  t.hasStrict(await api.update(path, merged(await api.get(path), change)), change);
});

test("a Namespace's status is patched and updated", async (t, api, namespace) => {
  const path = `/api/v1/namespaces/${namespace}`;
  const status = await api.get(`${path}/status`);
  t.hasStrict(status, { status: { phase: "Active" } });
  const patched = { ...condition("StatusPatch"), lastTransitionTime: null };
  const body = { metadata: { annotations: { "e2e-patched-ns-status": namespace } }, status: { conditions: [patched] } };
  t.hasStrict(await api.patch(`${path}/status`, body), body);
  const updated = await api.update(`${path}/status`, withCondition(await api.get(`${path}/status`), "StatusUpdate"));
  t.hasStrict(updated, { status: { conditions: [patched, condition("StatusUpdate")] } });
});

test("a Namespace's finalizer is added and removed", async (t, api, namespace) => {
  const path = `/api/v1/namespaces/${namespace}`;
  t.same((await api.get(path))["spec"], { finalizers: ["kubernetes"] });
  for (const finalizers of [["kubernetes", "e2e.example.com/fakeFinalizer"], ["kubernetes"]]) {
    const { spec } = await api.update(`${path}/finalize`, { ...(await api.get(path)), spec: { finalizers } });
    t.same(spec, { finalizers });
  }
});

test("a patch of a Service keeps its status", async (t, api, namespace) => {
  const services = `/api/v1/namespaces/${namespace}/services`;
  const spec = { type: "LoadBalancer", ports: [{ port: 80 }], loadBalancerClass: "example.com/internal-vip" };
  await api.create(services, { metadata: { name: "a" }, spec });
  t.same((await api.get(`${services}/a/status`))["status"], { loadBalancer: {} });
  const status = { loadBalancer: { ingress: [{ ip: "203.0.113.1" }] } };
  await api.patch(`${services}/a/status`, { status });
  // This is how Go clients serialize a Service that has only a label.
  const labelled = { metadata: { labels: { a: "patched" } }, spec: {}, status: { loadBalancer: {} } };
  t.hasStrict(await changeByPatch(t, api, `${services}/a`, labelled, "strategic"), { ...labelled, spec, status });
});

test("the list of all Services has that of the API", async (t, api) => {
  const found = (await api.list("/api/v1/services")).find((item) => nameOf(item) === "kubernetes");
  t.hasStrict(found, { metadata: { namespace: "default" } });
});

/** Tests the default ServiceCIDR, which the server creates. */
test("the default ServiceCIDR supports the API operations", async (t, api) => {
  const collection = "/apis/networking.k8s.io/v1/servicecidrs";
  const path = `${collection}/kubernetes`;
  const range = await api.get(path);
  t.match(range, { spec: { cidrs: [/./] } });
  const { uid } = range["metadata"] as { readonly uid: string };
  const whole = { apiVersion: "networking.k8s.io/v1", kind: "ServiceCIDR", metadata: { uid } };
  t.hasStrict(await api.get(`${path}/status`), whole, "its status");
  const patched = { metadata: { annotations: { patched: "true" } } };
  t.hasStrict(await api.patch(path, patched), patched);
  const change = { metadata: { annotations: { updated: "true" } } };
  const updated = await updateLatest(api, path, path, (current) => merged(current, change));
  t.hasStrict(updated, { metadata: { annotations: { patched: "true", updated: "true" } } });
  t.ok((await api.list(collection)).map(nameOf).includes("kubernetes"));
  const watch = await api.watch(collection);
  const { object } = await watch.until((event) => nameOf(event.object) === "kubernetes");
  t.hasStrict(object, { metadata: { annotations: { updated: "true" } } }, "a watch shows it");
  watch.close();
});

test("the reporting controller is the source of a core Event", async (t, api, namespace) => {
  const event = { ...newEvent, metadata: { name: "a" }, regarding: { namespace } };
  await api.create(`/apis/events.k8s.io/v1/namespaces/${namespace}/events`, event);
  const found = await api.list(`/api/v1/namespaces/${namespace}/events?fieldSelector=source%3Dtest-controller`);
  t.same(found.map(nameOf), ["a"]);
});

const typesOf = (object: JsonObject): readonly unknown[] => conditionsOf(object).map(({ type }) => type);

test("a CSR has an approval and a status", async (t, api) => {
  const root = "/apis/certificates.k8s.io/v1";
  const discovered = JSON.stringify(await api.get(root));
  for (const part of ["approval", "status"]) t.match(discovered, `"name":"certificatesigningrequests/${part}"`);
  const path = `${root}/certificatesigningrequests/a`;
  const request = { metadata: { name: "a" }, spec: signingRequest };
  const whole = await api.create(`${root}/certificatesigningrequests`, request);
  t.hasStrict(await api.get(`${path}/approval`), whole, "get approval");
  const patched = await api.patch(`${path}/approval`, {
    metadata: { annotations: { patchedapproval: "true" } },
    status: { conditions: [{ type: "ApprovalPatch", status: "True", reason: "e2e" }] },
  });
  t.hasStrict(patched, { metadata: { annotations: { patchedapproval: "true" } } }, "patch approval");
  t.same(typesOf(patched), ["ApprovalPatch"]);
  const approved = await api.update(`${path}/approval`, withCondition(patched, "Approved"));
  t.same(typesOf(approved), ["ApprovalPatch", "Approved"], "update approval");

  t.hasStrict(await api.get(`${path}/status`), approved, "get status");
  const certificate = (await readFile(api.server.caFile)).toString("base64");
  const issue = { metadata: { annotations: { patchedstatus: "true" } }, status: { certificate } };
  const issued = await api.patch(`${path}/status`, issue);
  t.hasStrict(issued, issue, "patch status");
  const updated = await api.update(`${path}/status`, withCondition(issued, "StatusUpdate"));
  t.same(typesOf(updated), ["ApprovalPatch", "Approved", "StatusUpdate"], "update status");
});
