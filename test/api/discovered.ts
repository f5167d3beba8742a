// The entries of one kind in each discovery document.
import type { Test } from "tap";
import type { JsonObject } from "@triarch/apimachinery";
import type { ApiClient } from "./api-client.ts";
import type { StoredKind } from "./stored-kinds.ts";
import { nameOf } from "./objects.ts";

export const aggregatedType = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList";
export const rootOf = (apiVersion: string): string => (apiVersion === "v1" ? "/api/v1" : `/apis/${apiVersion}`);

function entry(list: unknown, field: string, value: string | undefined): JsonObject | undefined {
  return (list as readonly JsonObject[]).find((item) => item[field] === value);
}

export async function isDiscovered(t: Test, api: ApiClient, stored: Omit<StoredKind, "content">): Promise<void> {
  const { apiVersion, resource, kind, namespaced, statuses } = stored;
  const [group, version] = apiVersion.split("/");
  if (version !== undefined) {
    const own = await api.get(`/apis/${group}`);
    t.hasStrict(own, { kind: "APIGroup", name: group });
    for (const found of [own, entry((await api.get("/apis"))["groups"], "name", group)])
      t.hasStrict(entry(found?.["versions"], "version", version), { groupVersion: apiVersion });
    const { items } = await api.must("GET", "/apis", undefined, { accept: aggregatedType });
    const aggregated = (items as readonly JsonObject[]).find((item) => nameOf(item) === group);
    t.ok(entry(aggregated?.["versions"], "version", version), "also in the form that Go clients request");
  }
  const { groupVersion, resources } = await api.get(rootOf(apiVersion));
  t.equal(groupVersion, apiVersion);
  t.hasStrict(entry(resources, "name", resource), { kind, namespaced }, `${resource} is discovered`);
  if (statuses === undefined) return;
  t.match(entry(resources, "name", `${resource}/status`), { kind, verbs: ["get", "patch", "update"] });
}
