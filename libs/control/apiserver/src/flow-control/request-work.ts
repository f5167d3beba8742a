// Estimates the cost of a request: a list by the number of stored objects, a write by the number of watchers.
import { findResource } from "@triarch/api";
import type { RequestAttributes } from "@triarch/auth";
import { listWork, oneSeat, type Work, writeWork } from "@triarch/flow-control";
import { isTrue } from "../request/request-info.ts";
import type { ResourceStore } from "@triarch/api-storage";
import type { WatchCounts } from "./watch-counts.ts";

export interface WorkRequest {
  readonly attributes: RequestAttributes;
  /** The API version; empty for non-resource paths. */
  readonly version: string;
  readonly query: URLSearchParams;
}

export interface Costs {
  readonly store: Pick<ResourceStore, "count">;
  readonly watches: WatchCounts;
}

/** @param seatsMax the most seats that one request may take at its priority level */
export function requestWork(request: WorkRequest, seatsMax: number, { store, watches }: Costs): Work {
  const { attributes, query } = request;
  if (attributes.kind === "path") return oneSeat;
  switch (attributes.verb) {
    case "list":
      return readWork(request, seatsMax, store);
    case "watch":
      // A watch costs as much as a list only if it requests initial events.
      return isTrue(query.get("sendInitialEvents")) ? readWork(request, seatsMax, store) : oneSeat;
    case "create":
    case "update":
    case "patch":
    case "delete":
      // A token request writes nothing to storage.
      return attributes.subresource === "token" ? oneSeat : writeWork(watches.of(attributes), seatsMax);
    default:
      return oneSeat;
  }
}

function readWork({ attributes, version, query }: WorkRequest, seatsMax: number, store: Costs["store"]): Work {
  // A list that selects one name is a single lookup.
  if (attributes.kind === "path" || attributes.name !== "") return oneSeat;
  const resource = findResource(attributes.apiGroup, version, attributes.resource);
  if (resource === undefined) return oneSeat;
  const hasSelectors = query.has("labelSelector") || query.has("fieldSelector");
  const limit = Math.max(Math.trunc(Number(query.get("limit") ?? "0")) || 0, 0);
  return listWork({ stored: store.count(resource), limit, hasSelectors }, seatsMax);
}
