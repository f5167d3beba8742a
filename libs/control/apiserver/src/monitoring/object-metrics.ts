// Metrics that come from the watch caches: object counts, and the availability of aggregated APIs.
import { isObject, type JsonObject, listAt, objectAt, textAt } from "@triarch/apimachinery";
import { followResource, type ResourceFollower, type ResourceStore } from "@triarch/api-storage";
import type { Platform } from "@triarch/platform";
import { Counter, Gauge, type Registry } from "@triarch/telemetry";
import { resourceOf } from "../bootstrap/bootstrap.ts";

/** Read on each scrape. A resource whose cache has not loaded has no series. */
export function registerObjectCounts(registry: Registry, store: Pick<ResourceStore, "counts">): void {
  new Gauge({
    name: "apiserver_resource_objects",
    help: "Stored objects, by group and resource",
    labelNames: ["group", "resource"],
    registers: [registry],
    collect() {
      this.reset();
      for (const { group, resource, count } of store.counts()) this.set({ group, resource }, count);
    },
  });
  new Gauge({
    name: "apiserver_storage_objects",
    help: "Stored objects, by resource; the older form of apiserver_resource_objects",
    labelNames: ["resource"],
    registers: [registry],
    collect() {
      this.reset();
      for (const { group, resource, count } of store.counts()) {
        this.set({ resource: group === "" ? resource : `${resource}.${group}` }, count);
      }
    },
  });
}

/** An APIService has one series of each metric, which ends when it is deleted. */
export function followApiServices(platform: Platform, registry: Registry, store: ResourceStore): ResourceFollower {
  const unavailable = new Gauge({
    name: "aggregator_unavailable_apiservice",
    help: "1 while the APIService is unavailable, otherwise 0",
    labelNames: ["name"],
    registers: [registry],
  });
  const outages = new Counter({
    name: "aggregator_unavailable_apiservice_total",
    help: "Times that the APIService became unavailable, by reason",
    labelNames: ["name", "reason"],
    registers: [registry],
  });
  const states = new Map<string, { isUnavailable: boolean; readonly reasons: Set<string> }>();
  return followResource(
    store,
    resourceOf("apiregistration.k8s.io", "v1", "apiservices"),
    ({ type, object }) => {
      const { name } = object;
      const state = states.get(name) ?? { isUnavailable: false, reasons: new Set<string>() };
      if (type === "DELETED") {
        for (const reason of state.reasons) outages.remove({ name, reason });
        unavailable.remove({ name });
        states.delete(name);
        return;
      }
      const reason = outageReason(object.object());
      if (reason !== undefined && !state.isUnavailable) {
        state.reasons.add(reason);
        outages.inc({ name, reason });
      }
      state.isUnavailable = reason !== undefined;
      states.set(name, state);
      unavailable.set({ name }, Number(state.isUnavailable));
    },
    { platform },
  );
}

/** The reasons that the API server writes. A client that may write the status could make up any number of others. */
const knownReasons = [
  "ServiceNotFound",
  "ServicePortError",
  "EndpointsNotFound",
  "MissingEndpoints",
  "FailedDiscoveryCheck",
];

function outageReason(apiService: JsonObject): string | undefined {
  const available = listAt(objectAt(apiService, "status") ?? {}, "conditions")
    .filter(isObject)
    .find((condition) => textAt(condition, "type") === "Available");
  if (textAt(available, "status") !== "False") return undefined;
  return knownReasons.find((reason) => reason === textAt(available, "reason")) ?? "Other";
}
