// componentstatuses, a deprecated view of control plane health. The store is checked with a read. The scheduler and the
// controller manager are healthy while an instance holds their Lease.
import { findResource } from "@triarch/api";
import { type JsonObject, notFound, numberAt, objectAt, parseTime, StatusError, textAt } from "@triarch/apimachinery";
import { lookupTable, assertDefined } from "@triarch/base";
import { negotiate } from "../codec/accept.ts";
import type { ApiResponse } from "../request/response.ts";
import { objectResponse } from "../codec/encode.ts";
import { documentListResponse } from "../codec/encode-list.ts";
import { readFresh } from "../identity/bound-objects.ts";
import { StorageError } from "@triarch/api-storage";
import { type ResourceCall, viewOptions } from "./api.ts";

/** The leader election Lease of each component. */
const leases: Readonly<Record<string, string>> = lookupTable({
  "controller-manager": "kube-controller-manager",
  scheduler: "kube-scheduler",
});
const storeName = "etcd-0";

export async function handleComponentStatuses(call: ResourceCall): Promise<ApiResponse> {
  const form = negotiate(call.request.headers.accept);
  const items = await Promise.all([...Object.keys(leases), storeName].map((name) => statusOf(call, name)));
  return documentListResponse(call.api.platform, call.resource, items, form, viewOptions(call));
}

export async function handleComponentStatus(call: ResourceCall): Promise<ApiResponse> {
  const { resource, request, info } = call;
  const form = negotiate(request.headers.accept);
  if (info.name !== storeName && leases[info.name] === undefined) {
    throw new StatusError(notFound(resource, info.name));
  }
  return objectResponse(resource, await statusOf(call, info.name), form, viewOptions(call));
}

async function statusOf(call: ResourceCall, name: string): Promise<JsonObject> {
  const problem = name === storeName ? await storeProblem(call) : await leaseProblem(call, leases[name] ?? "");
  const condition = { type: "Healthy", status: problem === undefined ? "True" : "False", message: problem ?? "ok" };
  return { kind: "ComponentStatus", apiVersion: "v1", metadata: { name }, conditions: [condition] };
}

/** A linearizable read succeeds only with a quorum. */
async function storeProblem({ api }: ResourceCall): Promise<string | undefined> {
  const namespaces = assertDefined(findResource("", "v1", "namespaces"), "namespaces are not served");
  try {
    await api.registry.store.list(namespaces, { limit: 1 });
    return undefined;
  } catch (error) {
    if (error instanceof StorageError) return error.message;
    throw error;
  }
}

async function leaseProblem({ api }: ResourceCall, name: string): Promise<string | undefined> {
  const resource = assertDefined(findResource("coordination.k8s.io", "v1", "leases"), "leases are not served");
  const lease = await readFresh(api.registry.store, resource, "kube-system", name);
  const spec = objectAt(lease ?? {}, "spec");
  const renewedMs = parseTime(textAt(spec, "renewTime")) ?? 0;
  const endMs = renewedMs + (numberAt(spec, "leaseDurationSeconds") ?? 0) * 1000;
  return endMs > api.registry.clock.nowMs() ? undefined : `the Lease kube-system/${name} has no holder`;
}
