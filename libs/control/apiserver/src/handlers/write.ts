// create, update, delete, deletecollection of whole objects.
import { copyWithEmptied, strategyFor, type SubresourceRules, type ResourceInfo } from "@triarch/api";
import {
  forbiddenRequest,
  type JsonObject,
  type MutableObject,
  objectAt,
  StatusError,
  textAt,
} from "@triarch/apimachinery";
import type { Platform } from "@triarch/platform";
import { withStatusErrors } from "../request/failures.ts";
import { negotiate } from "../codec/accept.ts";
import type { ApiResponse, ApiRequest } from "../request/response.ts";
import { decodeBody, type ExpectedKind } from "../codec/body.ts";
import { documentResponse, objectResponse, storedResponse } from "../codec/encode.ts";
import { listResponse } from "../codec/encode-list.ts";
import { isLargeJson } from "../request/large-documents.ts";
import { readWriteOptions } from "../codec/write-options.ts";
import { checkNames, createObject } from "../registry/create.ts";
import { deleteObject, type DeleteResult } from "../registry/delete.ts";
import { checkCollectionOptions, type DeleteOptions, readDeleteOptions } from "../registry/delete-options.ts";
import { storedResource } from "../resources/stored-version.ts";
import { deleteUnreadable, readableError } from "../registry/unsafe-delete.ts";
import { updateObject } from "../registry/update.ts";
import { checkMayCreate, kindOf, type ResourceCall, runHandler, viewOptions, writeRequest } from "./api.ts";
import { readListOptions } from "./list-options.ts";
import { selectItems } from "../resources/converted-selection.ts";

/** The number of concurrent deletes in a deletecollection. At a distance, each mostly waits for round trips. */
const deletesAtOnce = { local: 8, distant: 64 };

/** Resources whose delete returns the object instead of a Status, as in Kubernetes. */
const returnsDeletedObject: ReadonlySet<string> = new Set([
  "/pods",
  "/namespaces",
  "/services",
  "/serviceaccounts",
  "/resourcequotas",
  "/podtemplates",
  "/persistentvolumes",
  "/persistentvolumeclaims",
  "storage.k8s.io/storageclasses",
  "storage.k8s.io/csidrivers",
  "storage.k8s.io/csinodes",
  "storage.k8s.io/volumeattachments",
  "storage.k8s.io/volumeattributesclasses",
  "resource.k8s.io/deviceclasses",
  "resource.k8s.io/resourceclaims",
  "resource.k8s.io/resourceclaimtemplates",
  "resource.k8s.io/resourceslices",
]);

/** The part of an object that a request writes: its spec, its status or another subresource. */
export type WriteTarget = "main" | "status" | SubresourceRules;

/** Clients send DeleteOptions as v1 or in the group of the deleted object. */
const deleteOptionsKind: ExpectedKind = {
  anyVersion: true,
  plainErrors: true,
  apiVersion: "v1",
  kind: "DeleteOptions",
  typeName: "io.k8s.apimachinery.pkg.apis.meta.v1.DeleteOptions",
};

export async function handleCreate(call: ResourceCall): Promise<ApiResponse> {
  const { api, request, resource } = call;
  const form = negotiate(request.headers.accept, resource);
  const { dryRun, fieldValidation } = readWriteOptions(request.query, "CreateOptions");
  const object = await decodeBody(call.api.platform, request, kindOf(resource), fieldValidation);
  const created = await createObject(api.registry, { ...writeRequest(call, dryRun), object });
  const shown = await api.registry.conversions.prepare(resource, [created]);
  return storedResponse(shown, created, form, { ...viewOptions(call), statusCode: 201 });
}

export async function handleUpdate(call: ResourceCall, target: WriteTarget): Promise<ApiResponse> {
  const { api, request, info, resource } = call;
  const form = negotiate(request.headers.accept, resource);
  const { dryRun, fieldValidation } = readWriteOptions(request.query, "UpdateOptions");
  const object: MutableObject = await decodeBody(call.api.platform, request, kindOf(resource), fieldValidation);
  checkNames(object, info);
  const { object: updated, created } = await updateObject(api.registry, {
    ...writeRequest(call, dryRun),
    name: info.name,
    target,
    createIfAbsent: target === "main" && strategyFor(resource).allowCreateOnUpdate,
    mayCreate: () => checkMayCreate(call),
    produce: () => copyWithEmptied(object),
  });
  return objectResponse(resource, updated, form, { ...viewOptions(call), statusCode: created ? 201 : 200 });
}

export async function handleDelete(call: ResourceCall): Promise<ApiResponse> {
  const { api, request, info, resource } = call;
  const form = negotiate(request.headers.accept, resource);
  const options = await deleteOptionsOf(call.api.platform, request);
  if (options.ignoresReadError) return documentResponse(await deleteUnsafely(call, options), form.encoding);
  warnOfOrphans(call, options);
  const { namespace, name } = info;
  const { user, warnings, auditAnnotations } = request;
  const deletion = { resource, namespace, name, user, options, warnings, auditAnnotations };
  const result = await deleteObject(api.registry, deletion);
  if (!result.gone || returnsDeletedObject.has(`${resource.group}/${resource.resource}`)) {
    const statusCode = !result.gone && options.orphanDependents === false ? 202 : 200;
    return objectResponse(resource, result.object, form, { ...viewOptions(call), statusCode });
  }
  return documentResponse(deletedStatus(resource, name, result), form.encoding);
}

/** It needs a verb of its own besides `delete`. @returns the Status of success */
async function deleteUnsafely(
  { api, request, info, resource, mayCreate }: ResourceCall,
  options: DeleteOptions,
): Promise<JsonObject> {
  const { namespace, name } = info;
  const { user, auditAnnotations } = request;
  auditAnnotations.set("apiserver.k8s.io/unsafe-delete-ignore-read-error", "");
  const verb = "unsafe-delete-ignore-read-errors";
  const attributes = {
    kind: "resource",
    verb,
    apiGroup: resource.group,
    resource: resource.resource,
    subresource: "",
    namespace,
    name,
  } as const;
  // A thread for large objects has no authorizer, and an object is known to be large only if it can be read.
  if (mayCreate !== undefined) throw readableError({ resource, namespace, name });
  const decision = await api.identity.authorizers.decide(user, attributes, () => ({ version: info.version }));
  if (!decision.allowed)
    throw new StatusError(
      forbiddenRequest(resource, name, `not permitted to do "${verb}", reason: ${decision.reason ?? ""}`),
    );
  await deleteUnreadable(api.registry, { resource, namespace, name, user, options });
  const details = { name, kind: resource.kind };
  return { kind: "Status", apiVersion: "v1", metadata: {}, status: "Success", details, code: 200 };
}

function warnOfOrphans({ request, resource }: ResourceCall, { propagation }: DeleteOptions): void {
  const { deletionWarning } = strategyFor(resource);
  if (deletionWarning !== undefined && propagation === undefined) request.warnings.push(deletionWarning);
}

/** @throws StatusError 400 | 415 | 422 */
async function deleteOptionsOf(platform: Platform, request: ApiRequest): Promise<DeleteOptions> {
  const body = request.body.length === 0 ? undefined : await decodeBody(platform, request, deleteOptionsKind, "Ignore");
  return readDeleteOptions(body, request.query);
}

export async function handleDeleteCollection(call: ResourceCall): Promise<ApiResponse> {
  const { api, request, info, resource } = call;
  const form = negotiate(request.headers.accept, resource);
  const selection = readListOptions(resource, request.query, "deletecollection");
  const options = await deleteOptionsOf(call.api.platform, request);
  checkCollectionOptions(options);
  warnOfOrphans(call, options);
  const stored = await withStatusErrors({ resource, name: "" }, () =>
    api.registry.store.list(storedResource(resource), { namespace: info.namespace, ...selection }),
  );
  const shown = await api.registry.conversions.prepare(resource, stored.items);
  const list = await selectItems(call.api.platform, selection.convertedSelector, shown, stored);
  const { user, warnings } = request;
  const waiting = list.items.values();
  const worker = async (): Promise<void> => {
    for (const item of waiting) {
      const { namespace, name } = item;
      if (api.largeObjects !== undefined && isLargeJson(item.json())) {
        const single = {
          ...call,
          request: { ...request, headers: { ...request.headers, accept: "*/*" }, warnings: [] },
          info: { ...info, verb: "delete", namespace, name },
        };
        await ignoreGone(() => runHandler(single, handleDelete));
      } else {
        await ignoreGone(() => deleteObject(api.registry, { resource, namespace, name, user, options, warnings }));
      }
    }
  };
  const isDistant = (api.quorumDistanceMs?.() ?? 0) > 0;
  // Large objects would fill the queue that their user's other writes need.
  const waitsForNetwork = isDistant && !list.items.some((item) => isLargeJson(item.json()));
  await Promise.all(Array.from({ length: waitsForNetwork ? deletesAtOnce.distant : deletesAtOnce.local }, worker));
  return listResponse(call.api.platform, shown, list, form, {
    ...viewOptions(call),
    encodeElsewhere: api.largeObjects?.encoderFor(call),
  });
}

async function ignoreGone(work: () => Promise<unknown>): Promise<void> {
  try {
    await work();
  } catch (error) {
    if (!(error instanceof StatusError) || error.status.code !== 404) throw error;
  }
}

function deletedStatus({ group, resource }: ResourceInfo, name: string, { object }: DeleteResult): JsonObject {
  return {
    kind: "Status",
    apiVersion: "v1",
    metadata: {},
    status: "Success",
    details: {
      name,
      ...(group === "" ? {} : { group }),
      kind: resource,
      uid: textAt(objectAt(object, "metadata"), "uid"),
    },
  };
}
