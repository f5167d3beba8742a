// The callers that read only some fields of a kind.
import type { JsonObject } from "@triarch/apimachinery";
import { nodeNameOf } from "@triarch/auth";
import type { ResourceCall } from "./api.ts";
import { podProjection } from "./pod-projection.ts";
import { volumeOutline } from "./volume-projection.ts";

/** @returns what to apply to each object of a get, list or watch; undefined if the caller reads whole objects */
export function projectionOf(call: ResourceCall): ((object: JsonObject) => JsonObject) | undefined {
  const { request, info, resource } = call;
  if (resource.group !== "") return undefined;
  if (resource.resource === "pods") return podProjection(call);
  const isVolumeList = resource.resource === "persistentvolumes" && info.verb !== "get";
  return isVolumeList && nodeNameOf(request.user) !== undefined ? volumeOutline : undefined;
}
