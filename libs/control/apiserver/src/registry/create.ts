// Creates an object. The order is: defaults, field management, mutating admission, name generation, the kind's
// preparation, address and port allocation, validation, storage.
import { storeEmptyLists, strategyFor, trackCreate, validateBounded } from "@triarch/api";
import {
  alreadyExists,
  badRequest,
  childOf,
  deepCopy,
  forbiddenRequest,
  generateName,
  invalidObject,
  type MutableObject,
  noUniqueName,
  objectAt,
  prepareMetaForCreate,
  StatusError,
  textAt,
} from "@triarch/apimachinery";
import { StorageError, type EncodedObject } from "@triarch/api-storage";
import type { Allocation } from "../services/service-allocator.ts";
import { withStatusErrors, statusOfStorageError } from "../request/failures.ts";
import { hooksFor, noAllocation } from "./kind-hooks.ts";
import { checkObjectSize, finishValidation, noPause, type Pause } from "./large-objects.ts";
import { dropRepeatedOwners } from "./owner-references.ts";
import { defaultForRelease, dropDisabledFeatures, dropUnknownFields, releaseErrors } from "./previous-release.ts";
import { addWarnings, dropServerFields, type Registry, type WriteRequest } from "./registry.ts";
import { storedResource } from "../resources/stored-version.ts";

/** The number of names tried for a `generateName` before the collision is reported to the client. */
const generatedNamesMax = 8;

export interface CreateRequest extends WriteRequest {
  /** Decoded, of the right kind and structure. Changed in place. */
  readonly object: MutableObject;
  /** The name in the path; absent if only the object has one. */
  readonly name?: string;
  /** Throws if the user may update objects but not create this one. */
  readonly mayCreate?: () => Promise<void>;
}

/** @throws StatusError 400 | 403 | 404 | 409 | 422 */
export async function createObject(registry: Registry, request: CreateRequest): Promise<EncodedObject> {
  const { resource, object } = request;
  const meta = childOf(object, "metadata");
  checkNamespace(meta, request.namespace);
  const version = textAt(meta, "resourceVersion");
  const pause = await withStatusErrors({ resource, name: textAt(meta, "name") }, () => admitCreate(registry, request));
  const admitted = childOf(object, "metadata");
  const generated = textAt(admitted, "name") === "" && textAt(admitted, "generateName") !== "";
  for (let attempt = 1; ; attempt++) {
    const candidate = generated ? deepCopy(object) : object;
    if (generated) {
      const prefix = textAt(admitted, "generateName");
      // The name of an IPAddress is the address, so nothing is appended.
      const isAddress = resource.typeName === "io.k8s.api.networking.v1.IPAddress";
      childOf(candidate, "metadata")["name"] = isAddress ? prefix : generateName(prefix, registry.rng);
    }
    try {
      return await createNamed(registry, { ...request, object: candidate }, version, pause);
    } catch (error) {
      if (generated && attempt < generatedNamesMax && isCollision(error)) continue;
      const made = childOf(candidate, "metadata");
      if (isCollision(error)) throw await taken(registry, request, made);
      throw error instanceof StorageError
        ? new StatusError(statusOfStorageError(error, { resource, name: textAt(made, "name") }), { cause: error })
        : error;
    }
  }
}

/** @param version the resourceVersion that the client sent, which must be unset */
async function createNamed(
  registry: Registry,
  request: CreateRequest,
  version: string,
  pause: Pause,
): Promise<EncodedObject> {
  const { resource, namespace, object, dryRun } = request;
  const allocation = await prepareNamed(registry, request, pause);
  try {
    // In Kubernetes, storage makes this check, so a dry run skips it.
    if (!dryRun && version !== "" && version !== "0") {
      throw new StatusError(badRequest("resourceVersion should not be set on objects to be created"));
    }
    const name = textAt(childOf(object, "metadata"), "name");
    storeEmptyLists(resource, object);
    const made = await registry.conversions.toStored(resource, object);
    return await registry.store.create(storedResource(resource), { namespace, name }, made, {
      dryRun,
      fence: registry.fence,
    });
  } catch (error) {
    await allocation.release();
    throw error;
  }
}

/**
 * Runs every step before storage for an already named object: a PUT or an apply that creates. It mutates
 * `request.object`.
 *
 * @returns the allocation, which must be released if the object is not stored
 */
export async function prepareCreate(registry: Registry, request: CreateRequest): Promise<Allocation> {
  return prepareNamed(registry, request, await admitCreate(registry, request));
}

/** Runs once per request, however many names are tried. Mutating plugins see `generateName` and may set a name. */
async function admitCreate(registry: Registry, request: CreateRequest): Promise<Pause> {
  const { resource, object, warnings, fieldManager: manager, subresource } = request;
  const meta = childOf(object, "metadata");
  dropServerFields(meta);
  // No field manager owns these.
  for (const key of ["deletionTimestamp", "deletionGracePeriodSeconds"]) delete meta[key];
  defaultForRelease(request, object, registry.clock.nowMs());
  const pause = request.isSmall === true ? noPause : checkObjectSize(registry.platform, object);
  await pause();
  dropRepeatedOwners(meta, warnings);
  if (manager !== undefined) trackCreate({ resource, subresource, manager, nowMs: registry.clock.nowMs() }, object);
  if (!resource.verbs.includes("create")) {
    const why = "create not allowed while custom resource definition is terminating";
    throw new StatusError(forbiddenRequest(resource, textAt(meta, "name"), why));
  }
  await pause();
  await registry.admission.admitCreate(request);
  dropDisabledFeatures(request, object);
  // Admission must not move the object to a name or namespace that was not authorized.
  const { namespace, name } = request;
  const admitted = childOf(object, "metadata");
  if (name === undefined) checkNamespace(admitted, namespace);
  else checkNames(object, { name, namespace });
  dropRepeatedOwners(admitted, warnings, " after mutating admission happens");
  await pause();
  return pause;
}

async function prepareNamed(registry: Registry, request: CreateRequest, pause: Pause): Promise<Allocation> {
  const { resource, object, warnings } = request;
  const strategy = strategyFor(resource);
  const nowMs = registry.clock.nowMs();
  prepareMetaForCreate(object, registry.newUid(), nowMs);
  const context = { nowMs, user: request.user, warnings };
  strategy.prepareForCreate(object, context);
  dropUnknownFields(request, object);
  if (pause !== noPause) await checkObjectSize(registry.platform, object)();
  const hooks = hooksFor(resource);
  const allocation = (await hooks.allocate?.(registry, request, object)) ?? noAllocation;
  try {
    const errors = [
      ...releaseErrors(request, object),
      ...((await hooks.validateCreate?.(registry, request, object)) ?? []),
      ...(strategy.validateInStages === undefined
        ? validateBounded(() => strategy.validateCreate(object, context))
        : await finishValidation(registry.platform, strategy.validateInStages("main", object), pause)),
    ];
    if (errors.length > 0) {
      throw new StatusError(invalidObject(resource, textAt(childOf(object, "metadata"), "name"), errors));
    }
    await pause();
    addWarnings(warnings, strategy.warnings?.(object));
    await pause();
    await request.mayCreate?.();
    await registry.admission.validateCreate(request);
    await pause();
  } catch (error) {
    await allocation.release();
    throw error;
  }
  return allocation;
}

/** The body's namespace must match the path's, and defaults to it. @throws StatusError 400 */
export function checkNamespace(meta: MutableObject, namespace: string): void {
  const own = textAt(meta, "namespace");
  if (namespace === "") delete meta["namespace"];
  else if (own === "") meta["namespace"] = namespace;
  else if (own !== namespace) {
    throw new StatusError(
      badRequest("the namespace of the provided object does not match the namespace sent on the request"),
    );
  }
}

/** The body's name must be the path's; a namespace may be left out. @throws StatusError 400 */
export function checkNames(
  next: MutableObject,
  { name, namespace }: { readonly name: string; readonly namespace: string },
): void {
  const meta = childOf(next, "metadata");
  checkNamespace(meta, namespace);
  const own = textAt(meta, "name");
  if (own === "") {
    const text = `the name of the object (${name} based on URL) was undeterminable: name must be provided`;
    throw new StatusError(badRequest(text));
  }
  if (own !== name) {
    const text = `the name of the object (${own}) does not match the name on the URL (${name})`;
    throw new StatusError(badRequest(text));
  }
}

function isCollision(error: unknown): boolean {
  return error instanceof StorageError && error.failure.code === "alreadyExists";
}

/** Builds the error for a name collision, which notes a terminating object or exhausted generated names. */
async function taken(registry: Registry, { resource, namespace }: CreateRequest, meta: MutableObject): Promise<Error> {
  const name = textAt(meta, "name");
  const status = textAt(meta, "generateName") === "" ? alreadyExists(resource, name) : noUniqueName(resource, name);
  const stored = await registry.store.get(storedResource(resource), { namespace, name }).catch(() => undefined);
  const isGoing = textAt(objectAt(stored?.object() ?? {}, "metadata"), "deletionTimestamp") !== "";
  return new StatusError(isGoing ? { ...status, message: `object is being deleted: ${status.message}` } : status);
}
