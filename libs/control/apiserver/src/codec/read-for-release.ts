// Decodes a document as the Kubernetes release that the server presents (ADR 29).
import {
  addedFieldPaths,
  dropAddedFields,
  type Finding,
  findingsMax,
  readObject,
  type ResourceInfo,
  type ServedRelease,
} from "@triarch/api";
import type { JsonObject } from "@triarch/apimachinery";

/** In the previous release, the fields that the current one has added are unknown. */
export function readForRelease(
  release: ServedRelease | undefined,
  type: Pick<ResourceInfo, "typeName" | "custom">,
  document: JsonObject,
): ReturnType<typeof readObject> {
  const result = readObject(type, document);
  if (release !== "previous" || type.custom !== undefined) return result;
  dropAddedFields(type.typeName, result.object);
  const unknown = addedFieldPaths(type.typeName, document).map((path): Finding => ({ kind: "unknownField", path }));
  return { object: result.object, findings: [...result.findings, ...unknown.slice(0, findingsMax)] };
}
