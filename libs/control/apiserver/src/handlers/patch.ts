// patch: JSON patch, merge patch, strategic merge patch and server-side apply. The patched document is decoded like a
// request body, so a patch cannot set anything that a PUT could not. An apply computes its own managed fields, and
// creates the object if it does not exist.
import { applyInStages, rejectAddedFields, type ManagedResource } from "@triarch/api";
import { badRequest, type JsonObject, type MutableObject, notFound, StatusError } from "@triarch/apimachinery";
import { negotiate } from "../codec/accept.ts";
import type { ApiResponse, ApiRequest } from "../request/response.ts";
import { readConfiguration } from "../codec/configuration.ts";
import { contentTypeOf } from "../codec/body.ts";
import { objectResponse } from "../codec/encode.ts";
import { fieldManagerOf, readWriteOptions, type WriteOptions } from "../codec/write-options.ts";
import { pauseFor } from "../registry/large-objects.ts";
import { updateObject } from "../registry/update.ts";
import { pauseAfterParsing, pauseWhenDue, runStages } from "../request/pause.ts";
import { checkMayCreate, kindOf, type ResourceCall, viewOptions, writeRequest } from "./api.ts";
import { readStagedPatch } from "./patched-document.ts";
import { rejectForeignPod } from "./pod-projection.ts";
import type { WriteTarget } from "./write.ts";

const applyType = "application/apply-patch+yaml";

export async function handlePatch(call: ResourceCall, target: WriteTarget): Promise<ApiResponse> {
  const { api, request, info, resource } = call;
  if (isApply(request)) return handleApply(call, target);
  const form = negotiate(request.headers.accept, resource);
  const { dryRun, fieldValidation } = readWriteOptions(request.query, "PatchOptions");
  const patch = readStagedPatch(call.api.platform, request, kindOf(resource), fieldValidation);
  await pauseAfterParsing(call.api.platform, request.body);
  const { object } = await updateObject(api.registry, {
    ...writeRequest(call, dryRun),
    name: info.name,
    target,
    createIfAbsent: false,
    uidIsPrecondition: false,
    produce: (current) => {
      if (current === undefined) throw new StatusError(notFound(resource, info.name));
      rejectForeignPod(call, current);
      return runStages(patch(current), pauseWhenDue(call.api.platform));
    },
  });
  return objectResponse(resource, object, form, viewOptions(call));
}

async function handleApply(call: ResourceCall, target: WriteTarget): Promise<ApiResponse> {
  const { api, request, info, resource } = call;
  const form = negotiate(request.headers.accept, resource);
  const options = readWriteOptions(request.query, "PatchOptions", true);
  const apply = await readApply(call, resource, options);
  const { object, created } = await updateObject(api.registry, {
    ...writeRequest(call, options.dryRun),
    fieldManager: undefined,
    keepsManagedFields: true,
    name: info.name,
    target,
    createIfAbsent: target === "main",
    mayCreate: () => checkMayCreate(call),
    uidIsPrecondition: false,
    produce: (current) => {
      if (current !== undefined) rejectForeignPod(call, current);
      return apply(current);
    },
  });
  return objectResponse(resource, object, form, { ...viewOptions(call), statusCode: created ? 201 : 200 });
}

export function isApply(request: ApiRequest): boolean {
  return contentTypeOf(request) === applyType;
}

/**
 * Returns a function that applies the body's configuration to the stored object.
 * @param resource the resource to apply to: the subresource's own kind if it has one
 */
export async function readApply(
  { api, request, info }: ResourceCall,
  resource: ManagedResource,
  { force, fieldValidation }: WriteOptions,
): Promise<(current: JsonObject | undefined) => Promise<MutableObject>> {
  const { config, problem } = await readConfiguration(api.platform, request, fieldValidation);
  await pauseAfterParsing(api.platform, request.body);
  if (request.release === "previous" && resource.custom === undefined) rejectAddedFields(resource.typeName, config);
  const { subresource } = info;
  const manager = fieldManagerOf(request);
  return async (current) => {
    const nowMs = api.registry.clock.nowMs();
    const stages = applyInStages({ resource, subresource, manager, nowMs, force }, current, config);
    const applied = await runStages(stages, pauseFor(api.platform, current, config));
    if (problem !== undefined && fieldValidation === "Strict") throw new StatusError(badRequest(problem));
    if (problem !== undefined && !request.warnings.includes(problem)) request.warnings.push(problem);
    return applied;
  };
}
