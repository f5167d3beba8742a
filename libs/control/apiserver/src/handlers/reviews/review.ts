// The common handling of reviews. A client creates a review and gets the result in its status; nothing is stored.
import { apiVersionOf, applyDefaults, prune, trackCreate } from "@triarch/api";
import {
  childOf,
  collectErrors,
  deepCopy,
  type FieldError,
  invalid,
  invalidObject,
  type JsonObject,
  type MutableObject,
  objectAt,
  StatusError,
} from "@triarch/apimachinery";
import { negotiateWithoutTable } from "../../codec/accept.ts";
import type { ApiResponse } from "../../request/response.ts";
import { decodeBody } from "../../codec/body.ts";
import { objectResponse } from "../../codec/encode.ts";
import { fieldManagerOf, readWriteOptions } from "../../codec/write-options.ts";
import { checkNamespace } from "../../registry/create.ts";
import { checkObjectSize } from "../../registry/large-objects.ts";
import { kindOf, type ResourceCall, viewOptions } from "../api.ts";
import { dropRepeatedOwners } from "../../registry/owner-references.ts";

/** @returns the review's status; may also change the review itself. @throws StatusError 400 | 422 */
export type EvaluateReview = (review: MutableObject, call: ResourceCall) => Promise<JsonObject> | JsonObject;

/** Every create ignores these fields of the metadata. */
const systemFields = ["creationTimestamp", "deletionGracePeriodSeconds", "deletionTimestamp", "selfLink", "uid"];

export async function handleReview(call: ResourceCall, evaluate: EvaluateReview): Promise<ApiResponse> {
  const { api, request, info, resource } = call;
  const form = negotiateWithoutTable(request.headers.accept);
  const { fieldValidation } = readWriteOptions(request.query, "CreateOptions");
  const review = await decodeBody(call.api.platform, request, kindOf(resource), fieldValidation);
  const meta = childOf(review, "metadata");
  checkNamespace(meta, info.namespace);
  for (const field of systemFields) delete meta[field];
  dropRepeatedOwners(meta, request.warnings);
  applyDefaults(apiVersionOf(resource), resource.kind, review);
  const pause = checkObjectSize(call.api.platform, review);
  await pause();
  const manager = fieldManagerOf(request);
  trackCreate({ resource, subresource: info.subresource, manager, nowMs: api.registry.clock.nowMs() }, review);
  await pause();
  review["status"] = deepCopy(await evaluate(review, call));
  await pause();
  return objectResponse(resource, kindFirst(review), form, { ...viewOptions(call), statusCode: 201 });
}

/** Orders the fields for human readers. */
export function kindFirst({ kind, apiVersion, metadata, ...rest }: JsonObject): JsonObject {
  return { kind, apiVersion, metadata, ...rest };
}

/** Rejects an invalid `authorization.k8s.io` review. As in Kubernetes, the error has an empty kind and name. */
export function rejectInvalid(validate: () => readonly FieldError[]): void {
  const errors = collectErrors(validate);
  if (errors.length === 0) return;
  throw new StatusError(invalidObject({ group: "authorization.k8s.io", kind: "" }, "", errors));
}

/** A review's metadata must be empty. @param except the metadata fields that are allowed anyway */
export function metadataErrors(review: JsonObject, except: readonly string[], detail: string): readonly FieldError[] {
  const metadata = objectAt(review, "metadata") ?? {};
  if (Object.keys(metadata).every((key) => key === "managedFields" || except.includes(key))) return [];
  return [invalid("metadata", prune("io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta", metadata), detail)];
}
