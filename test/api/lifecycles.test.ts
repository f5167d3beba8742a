// The steps of lifecycles that are peculiar to one kind, without controllers. api-operations.test.ts has the common ones.
import { readFile } from "node:fs/promises";
import type { JsonObject } from "@triarch/apimachinery";
import type { Test } from "tap";
import type { ApiClient } from "./api-client.ts";
import { changeByPatch, merged, nameOf, updateLatest } from "./objects.ts";
import { conformance } from "./conformance.ts";
import { newEvent, signingRequest } from "./stored-kinds.ts";

const metadataOf = (object: JsonObject): JsonObject => object["metadata"] as JsonObject;
const withMetadata = (object: JsonObject, more: JsonObject): JsonObject => ({
  ...object,
  metadata: { ...metadataOf(object), ...more },
});

async function namespacePatch(t: Test, api: ApiClient, namespace: string): Promise<void> {
  const path = `/api/v1/namespaces/${namespace}`;
  await changeByPatch(t, api, path, { metadata: { labels: { testLabel: "testValue" } } }, "strategic");
  t.hasStrict(await api.get(path), { metadata: { labels: { testLabel: "testValue" } } });
}

async function namespaceUpdate(t: Test, api: ApiClient, namespace: string): Promise<void> {
  const path = `/api/v1/namespaces/${namespace}`;
  const current = await api.get(path);
  const labels = { ...(metadataOf(current)["labels"] as JsonObject), [namespace]: "updated" };
  t.hasStrict(await api.update(path, withMetadata(current, { labels })), {
    metadata: { labels: { [namespace]: "updated" } },
  });
}

async function namespaceStatus(t: Test, api: ApiClient, namespace: string): Promise<void> {
  const path = `/api/v1/namespaces/${namespace}`;
  const status = await api.get(`${path}/status`);
  t.hasStrict(status, { status: { phase: "Active" } });
  const patched = {
    type: "StatusPatch",
    status: "True",
    reason: "E2E",
    message: "Patched by an e2e test",
    lastTransitionTime: null,
  };
  const body = { metadata: { annotations: { "e2e-patched-ns-status": namespace } }, status: { conditions: [patched] } };
  const response = await api.patch(`${path}/status`, body);
  t.hasStrict(response, {
    metadata: { annotations: { "e2e-patched-ns-status": namespace } },
    status: { conditions: [patched] },
  });
  const current = await api.get(`${path}/status`);
  const { conditions } = current["status"] as { readonly conditions: readonly JsonObject[] };
  const updated = { type: "StatusUpdate", status: "True", reason: "E2E", message: "Updated by an e2e test" };
  const next = { ...current, status: { ...(current["status"] as JsonObject), conditions: [...conditions, updated] } };
  t.hasStrict(await api.update(`${path}/status`, next), { status: { conditions: [patched, updated] } });
}

async function namespaceFinalizer(t: Test, api: ApiClient, namespace: string): Promise<void> {
  const path = `/api/v1/namespaces/${namespace}`;
  const finalizer = "e2e.example.com/fakeFinalizer";
  const current = await api.get(path);
  const { finalizers } = current["spec"] as { readonly finalizers: readonly string[] };
  t.same(finalizers, ["kubernetes"]);
  const added = await api.update(`${path}/finalize`, { ...current, spec: { finalizers: [...finalizers, finalizer] } });
  t.same((added["spec"] as JsonObject)["finalizers"], ["kubernetes", finalizer]);
  const removed = await api.update(`${path}/finalize`, {
    ...(await api.get(path)),
    spec: { finalizers: ["kubernetes"] },
  });
  t.same((removed["spec"] as JsonObject)["finalizers"], ["kubernetes"]);
}

async function serviceStatus(t: Test, api: ApiClient, namespace: string): Promise<void> {
  const services = `/api/v1/namespaces/${namespace}/services`;
  const spec = { type: "LoadBalancer", ports: [{ port: 80 }], loadBalancerClass: "example.com/internal-vip" };
  await api.create(services, { metadata: { name: "a" }, spec });
  t.same((await api.get(`${services}/a/status`))["status"], { loadBalancer: {} });
  const status = { loadBalancer: { ingress: [{ ip: "203.0.113.1" }] } };
  await api.patch(`${services}/a/status`, { status });
  // This is how Go clients serialize a Service that has only a label.
  const labelled = { metadata: { labels: { a: "patched" } }, spec: {}, status: { loadBalancer: {} } };
  t.hasStrict(await changeByPatch(t, api, `${services}/a`, labelled, "strategic"), { ...labelled, spec, status });
}

async function serviceEverywhere(t: Test, api: ApiClient): Promise<void> {
  const found = (await api.list("/api/v1/services")).some(
    (item) => nameOf(item) === "kubernetes" && metadataOf(item)["namespace"] === "default",
  );
  t.ok(found);
}

/** Tests the default ServiceCIDR, which the server creates. */
async function ownServiceCidr(t: Test, api: ApiClient): Promise<void> {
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
}

async function eventSource(t: Test, api: ApiClient, namespace: string): Promise<void> {
  const event = { ...newEvent, metadata: { name: "a" }, regarding: { namespace } };
  await api.create(`/apis/events.k8s.io/v1/namespaces/${namespace}/events`, event);
  const found = await api.list(`/api/v1/namespaces/${namespace}/events?fieldSelector=source%3Dtest-controller`);
  t.same(found.map(nameOf), ["a"]);
}

const condition = (type: string): JsonObject => ({
  type,
  status: "True",
  reason: "E2E",
  message: "Set from an e2e test",
});
const conditionsOf = (object: JsonObject): readonly JsonObject[] =>
  ((object["status"] as JsonObject)["conditions"] ?? []) as readonly JsonObject[];
const typesOf = (object: JsonObject): readonly unknown[] => conditionsOf(object).map(({ type }) => type);
const withCondition = (object: JsonObject, type: string): JsonObject => ({
  ...object,
  status: { ...(object["status"] as JsonObject), conditions: [...conditionsOf(object), condition(type)] },
});

async function approvalAndStatus(t: Test, api: ApiClient): Promise<void> {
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
  const issued = await api.patch(`${path}/status`, {
    metadata: { annotations: { patchedstatus: "true" } },
    status: { certificate },
  });
  t.hasStrict(
    issued,
    { metadata: { annotations: { patchedstatus: "true" } }, status: { certificate } },
    "patch status",
  );
  const updated = await api.update(`${path}/status`, withCondition(issued, "StatusUpdate"));
  t.same(typesOf(updated), ["ApprovalPatch", "Approved", "StatusUpdate"], "update status");
}

await conformance({
  Namespaces: [
    { name: "should patch a Namespace [Serial]", steps: namespacePatch },
    { name: "should apply an update to a Namespace [Serial]", steps: namespaceUpdate },
    { name: "should apply changes to a namespace status [Serial]", steps: namespaceStatus },
    { name: "should apply a finalizer to a Namespace [Serial]", steps: namespaceFinalizer },
  ],
  Services: [
    { name: "should complete a service status lifecycle", steps: serviceStatus },
    { name: "should find a service from listing all namespaces", steps: serviceEverywhere },
  ],
  ServiceCIDR: [{ name: "should support API operations on the default range", steps: ownServiceCidr }],
  "Events API": [{ name: "should show the reporting controller as the source of a core Event", steps: eventSource }],
  "Certificates API": [{ name: "should support the approval and the status of a CSR", steps: approvalAndStatus }],
});
