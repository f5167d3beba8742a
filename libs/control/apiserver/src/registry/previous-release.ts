// The steps of a write that differ while the server presents the previous Kubernetes release (ADR 29).
import {
  defaultObject,
  dropAddedFields,
  dropEnabledFields,
  enabledValueErrors,
  withPreviousDefaults,
} from "@triarch/api";
import { type FieldError, type JsonObject, kubernetesVersion, type MutableObject } from "@triarch/apimachinery";
import { addWarnings, type WriteRequest } from "./registry.ts";

const condition = `needs Kubernetes 1.${kubernetesVersion.minor}, which is served once every server is upgraded`;

export function defaultForRelease(request: WriteRequest, object: MutableObject, nowMs: number): void {
  const { resource } = request;
  if (isConfined(request))
    withPreviousDefaults(resource.typeName, object, () => defaultObject(resource, object, nowMs));
  else defaultObject(resource, object, nowMs);
}

/** Runs after mutating admission, which may set such fields, and before the strategy compares the specs. */
export function dropDisabledFeatures(request: WriteRequest, object: MutableObject, old?: JsonObject): void {
  const dropped = isConfined(request) ? dropEnabledFields(request.resource.typeName, object, old) : [];
  addWarnings(
    request.warnings,
    dropped.map((path) => `${path} is dropped: it ${condition}`),
  );
}

/** Runs after the strategy, which may add an empty status or restore the stored one. */
export function dropUnknownFields(request: WriteRequest, object: MutableObject): void {
  if (isConfined(request)) dropAddedFields(request.resource.typeName, object);
}

export function releaseErrors(request: WriteRequest, object: JsonObject, old?: JsonObject): readonly FieldError[] {
  const errors = isConfined(request) ? enabledValueErrors(request.resource.typeName, object, old) : [];
  addWarnings(
    request.warnings,
    errors.map(({ field }) => `the value of ${field} ${condition}`),
  );
  return errors;
}

function isConfined({ release, resource }: WriteRequest): boolean {
  return release === "previous" && resource.custom === undefined;
}
