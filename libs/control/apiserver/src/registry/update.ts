// Updates an object, for PUT, patch, scale and binding. The new object is produced from the current one inside the
// store's guaranteed update, so a conflict produces it again from the newer object.
import {
  shouldDeleteDuringUpdate,
  keepUnchangedTimes,
  storeEmptyLists,
  strategyFor,
  type SubresourceRules,
  trackUpdate,
  trackUpdateInStages,
  validateBounded,
} from "@triarch/api";
import {
  badRequest,
  childOf,
  conflict,
  deepCopy,
  type FieldError,
  invalid,
  invalidObject,
  type JsonObject,
  type MutableObject,
  objectAt,
  prepareMetaForUpdate,
  StatusError,
  textAt,
} from "@triarch/apimachinery";
import type { Allocation } from "../services/service-allocator.ts";
import { runStages } from "../request/pause.ts";
import { withStatusErrors } from "../request/failures.ts";
import { type Change, type EncodedObject, storeKey } from "@triarch/api-storage";
import { hooksFor } from "./kind-hooks.ts";
import { afterDelete } from "./after-delete.ts";
import { checkNames, prepareCreate } from "./create.ts";
import { checkObjectSize, finishValidation, isSmallStored, noPause, pauseFor } from "./large-objects.ts";
import { dropRepeatedOwners } from "./owner-references.ts";
import { defaultForRelease, dropDisabledFeatures, dropUnknownFields, releaseErrors } from "./previous-release.ts";
import { addWarnings, dropServerFields, type Registry, type WriteRequest, type WriteResult } from "./registry.ts";
import { servedObject, storedResource } from "../resources/stored-version.ts";

export type UpdateTarget = "main" | "status" | "raw" | SubresourceRules;

export interface UpdateRequest extends WriteRequest {
  readonly name: string;
  /**
   * The part that is written. `status` preserves everything else, and `main` preserves the status. Subresource rules
   * define what that subresource may change. `raw` is for server changes that the kind's strategy would reject, such as
   * binding a pod.
   */
  readonly target: UpdateTarget;
  /** Whether the request may create the object if it does not exist. */
  readonly createIfAbsent: boolean;
  /** Called when the object does not exist. Throws unless the user may create it. */
  readonly mayCreate?: () => Promise<void>;
  /** An apply fails rather than lose its managed fields to the store's limit. */
  readonly keepsManagedFields?: true;
  /** By default a different uid is a conflict. If false, it is an invalid change of the field. */
  readonly uidIsPrecondition?: false;
  /** Returns the desired object, already decoded. It is called again after a conflict. */
  produce(current: JsonObject | undefined): MutableObject | Promise<MutableObject>;
}

/** @throws StatusError 400 | 403 | 404 | 409 | 422 */
export async function updateObject(registry: Registry, request: UpdateRequest): Promise<WriteResult> {
  const { resource, namespace, name, dryRun } = request;
  const key = { namespace, name };
  return withStatusErrors({ resource, name }, async () => {
    const update = new Update(registry, request);
    try {
      const { object, outcome } = await registry.store.update(
        storedResource(resource),
        key,
        (current) => update.decide(current),
        {
          dryRun,
          fence: registry.fence,
          createIfAbsent: request.createIfAbsent,
          keepsManagedFields: request.keepsManagedFields,
        },
      );
      await update.committed();
      if (outcome === "deleted" && !dryRun) await afterDelete(registry, resource, object.object());
      // After the last finalizer is gone the client sees its own change, although the object is already deleted.
      if (outcome === "deleted" && update.last !== undefined) {
        return { object: withVersion(update.last, object.modRevision), created: false };
      }
      const shown = await registry.conversions.prepare(resource, [object], { dryRun });
      return { object: servedObject(shown, object.object()), created: outcome === "created" };
    } catch (error) {
      await update.abandoned();
      throw error;
    }
  });
}

/** One update across all its attempts. An attempt's allocation is released before the next attempt. */
class Update {
  last: MutableObject | undefined;
  readonly #registry: Registry;
  readonly #request: UpdateRequest;
  #allocation: Allocation | undefined;

  constructor(registry: Registry, request: UpdateRequest) {
    this.#registry = registry;
    this.#request = request;
  }

  async decide(current: EncodedObject | undefined): Promise<Change> {
    await this.abandoned();
    const { resource } = this.#request;
    const { conversions } = this.#registry;
    const shown = await conversions.prepare(resource, [current]);
    const old = current === undefined ? undefined : servedObject(shown, current.object());
    const isSmall = this.#request.isSmall === true && isSmallStored(current);
    const pause = isSmall ? noPause : pauseFor(this.#registry.platform, old);
    await pause();
    const next = await this.#request.produce(old);
    await pause();
    checkNames(next, this.#request);
    warnOfForeignIdentity(this.#request, next, old);
    if (old === undefined) return this.#create(next);
    checkIdentity(this.#request, next, old);
    await this.#prepare(next, old, isSmall);
    storeEmptyLists(resource, next);
    keepUnchangedTimes(next, old);
    this.last = next;
    await pause();
    // The update removes the last finalizer of a terminating object.
    if (shouldDeleteDuringUpdate(strategyFor(resource), next)) return { kind: "delete" };
    return { kind: "put", object: await conversions.toStored(resource, next) };
  }

  async #create(next: MutableObject): Promise<Change> {
    const { resource, name, uidIsPrecondition } = this.#request;
    const meta = childOf(next, "metadata");
    // A uid or resourceVersion means that the client expects an existing object.
    const uid = textAt(meta, "uid");
    if (uid !== "") {
      const why =
        uidIsPrecondition === false
          ? `uid mismatch: the provided object specified uid ${uid}, and no existing object was found`
          : uidMismatch(this.#request, uid, "");
      throw new StatusError(conflict(resource, name, why));
    }
    this.#allocation = await prepareCreate(this.#registry, { ...this.#request, object: next });
    storeEmptyLists(resource, next);
    return { kind: "put", object: await this.#registry.conversions.toStored(resource, next) };
  }

  async #prepare(next: MutableObject, old: JsonObject, isSmall: boolean): Promise<void> {
    const { resource, target, warnings, name, subresource, fieldManager: manager } = this.#request;
    const { uidIsPrecondition } = this.#request;
    const strategy = strategyFor(resource);
    const meta = childOf(next, "metadata");
    dropServerFields(meta);
    if (uidIsPrecondition !== false) dropRepeatedOwners(meta, warnings);
    defaultForRelease(this.#request, next, this.#registry.clock.nowMs());
    const pause = isSmall ? noPause : checkObjectSize(this.#registry.platform, next, old);
    await pause();
    const nowMs = this.#registry.clock.nowMs();
    if (manager !== undefined) {
      const write = { resource, subresource, manager, nowMs };
      if (pause === noPause) trackUpdate(write, next, old);
      else await runStages(trackUpdateInStages(write, next, old), pause);
    }
    await pause();
    // Admission's changes are treated like the client's: the strategy sees them, and may revert them.
    if (target !== "raw") await this.#registry.admission.admitUpdate(this.#request, next, old);
    dropDisabledFeatures(this.#request, next, old);
    dropRepeatedOwners(childOf(next, "metadata"), warnings, " after mutating admission happens");
    prepareMetaForUpdate(next, old);
    if (target === "main") strategy.prepareForUpdate(next, old, { nowMs });
    else if (target === "status") strategy.prepareForStatusUpdate(next, old, { nowMs });
    else if (typeof target === "object") target.prepare(next, old, { nowMs });
    dropUnknownFields(this.#request, next);
    if (target === "raw") return;
    await pause();
    if (pause !== noPause) checkObjectSize(this.#registry.platform, next, old);
    await pause();
    const hooks = hooksFor(resource);
    if (target === "main") this.#allocation = await hooks.allocate?.(this.#registry, this.#request, next, old);
    const hookErrors =
      target === "status" ? await hooks.validateStatusUpdate?.(this.#registry, this.#request, next, old) : undefined;
    const staged = typeof target === "object" ? undefined : strategy.validateInStages?.(target, next, old);
    const ownErrors =
      staged === undefined
        ? validateBounded(() => this.#errors(target, next, old))
        : await finishValidation(this.#registry.platform, staged, pause);
    const errors = [...releaseErrors(this.#request, next, old), ...(hookErrors ?? []), ...ownErrors];
    if (errors.length > 0) throw new StatusError(invalidObject(resource, name, errors));
    await pause();
    if (target === "main") addWarnings(warnings, strategy.warnings?.(next, old));
    await pause();
    await this.#registry.admission.validateUpdate(this.#request, next, old);
    await pause();
  }

  #errors(target: "main" | "status" | SubresourceRules, next: JsonObject, old: JsonObject): readonly FieldError[] {
    if (typeof target === "object") return target.validate(next, old);
    const strategy = strategyFor(this.#request.resource);
    if (target === "main") return strategy.validateUpdate(next, old);
    return strategy.validateStatusUpdate(next, old, { nowMs: this.#registry.clock.nowMs() });
  }

  async committed(): Promise<void> {
    await this.#allocation?.commit();
    this.#allocation = undefined;
  }

  async abandoned(): Promise<void> {
    await this.#allocation?.release();
    this.#allocation = undefined;
  }
}

/** Checks the new object's uid and resourceVersion against the stored object. */
function checkIdentity(request: UpdateRequest, next: JsonObject, old: JsonObject): void {
  const { resource, name, uidIsPrecondition } = request;
  const [meta, oldMeta] = [objectAt(next, "metadata") ?? {}, objectAt(old, "metadata") ?? {}];
  const [uid, oldUid] = [textAt(meta, "uid"), textAt(oldMeta, "uid")];
  if (uidIsPrecondition !== false && uid !== "" && uid !== oldUid) {
    throw new StatusError(conflict(resource, name, uidMismatch(request, uid, oldUid)));
  }
  const version = textAt(meta, "resourceVersion");
  if (version === "" || version === "0") {
    if (strategyFor(resource).allowUnconditionalUpdate) return;
    const error = invalid("metadata.resourceVersion", 0, "must be specified for an update");
    throw new StatusError(invalidObject({ group: resource.group, kind: resource.resource }, name, [error]));
  }
  if (!/^\d+$/.test(version)) {
    throw new StatusError(badRequest(`strconv.ParseUint: parsing ${JSON.stringify(version)}: invalid syntax`));
  }
  if (version !== textAt(oldMeta, "resourceVersion")) throw new StatusError(conflict(resource, name));
}

/** The error for a patch from another cluster's export is Kubernetes' own, and names no remedy. */
function warnOfForeignIdentity(request: UpdateRequest, next: JsonObject, old: JsonObject = {}): void {
  const { resource, name, uidIsPrecondition, warnings } = request;
  const isForeign = (field: string): boolean =>
    !["", textAt(objectAt(old, "metadata"), field)].includes(textAt(objectAt(next, "metadata"), field));
  if (uidIsPrecondition !== false || !isForeign("uid") || !isForeign("creationTimestamp")) return;
  warnings.push(`exported ${resource.kind} ${name}: remove metadata.uid and metadata.resourceVersion to apply it`);
}

/** kube-apiserver's message for an object that was deleted and recreated since it was read. Clients match on it. */
function uidMismatch({ resource, namespace, name }: UpdateRequest, wanted: string, found: string): string {
  const key = storeKey(storedResource(resource), { namespace, name });
  const why = `Precondition failed: UID in precondition: ${wanted}, UID in object meta: ${found}`;
  return `StorageError: invalid object, Code: 4, Key: ${key}, ResourceVersion: 0, AdditionalErrorMsg: ${why}`;
}

function withVersion(object: MutableObject, modRevision: number): MutableObject {
  const copy = deepCopy(object);
  childOf(copy, "metadata")["resourceVersion"] = String(modRevision);
  return copy;
}
