// Deletes an object immediately, or marks it as terminating:
// - No grace period or finalizers: it is removed.
// - A grace period (pods): deletionTimestamp is set in the future. A second delete may only shorten it.
// - Finalizers: deletionTimestamp is set to now. Removing the last finalizer removes the object (update.ts).
// - A namespace: its phase is Terminating until spec.finalizers is empty.
import { planDeletion, type ResourceInfo, strategyFor } from "@triarch/api";
import {
  childOf,
  conflict,
  deepCopy,
  forbiddenRequest,
  type JsonObject,
  type MutableObject,
  objectAt,
  StatusError,
  textAt,
} from "@triarch/apimachinery";
import type { UserInfo } from "@triarch/auth";
import { withStatusErrors } from "../request/failures.ts";
import type { Change, EncodedObject } from "@triarch/api-storage";
import { afterDelete } from "./after-delete.ts";
import type { DeleteOptions } from "./delete-options.ts";
import { dropServerFields, type Registry } from "./registry.ts";
import { servedObject, storedResource } from "../resources/stored-version.ts";

export interface DeleteRequest {
  readonly resource: ResourceInfo;
  readonly namespace: string;
  readonly name: string;
  readonly user: UserInfo;
  readonly options: DeleteOptions;
  readonly warnings?: string[];
  readonly auditAnnotations?: Map<string, string>;
}

export interface DeleteResult {
  readonly object: JsonObject;
  /** False if the object still exists and is terminating. */
  readonly gone: boolean;
}

/** Resources with their own deletion logic in Kubernetes, whose precondition errors are worded differently. */
const ownPreconditions: ReadonlySet<string> = new Set([
  "/namespaces",
  "apiextensions.k8s.io/customresourcedefinitions",
]);
/** System namespaces, which cannot be deleted. */
const immortalNamespaces: ReadonlySet<string> = new Set(["default", "kube-system", "kube-public"]);

/** @throws StatusError 403 | 404 | 409 */
export async function deleteObject(registry: Registry, request: DeleteRequest): Promise<DeleteResult> {
  const { resource, namespace, name, options } = request;
  if (resource.group === "" && resource.resource === "namespaces" && immortalNamespaces.has(name)) {
    throw new StatusError(forbiddenRequest(resource, name, "this namespace may not be deleted"));
  }
  const checksPreconditions = ownPreconditions.has(`${resource.group}/${resource.resource}`);
  return withStatusErrors({ resource, name }, async () => {
    let last: JsonObject | undefined;
    const decide = async (current: EncodedObject | undefined): Promise<Change> => {
      if (current === undefined) return { kind: "none" };
      const old = servedObject(await registry.conversions.prepare(resource, [current]), current.object());
      if (checksPreconditions) checkOwnPreconditions(request, old);
      await registry.admission.admitDelete({ ...request, dryRun: options.dryRun }, old);
      const next = await planDelete(registry, request, old);
      last = next.object;
      return next.change;
    };
    const result = await registry.store.delete(storedResource(resource), { namespace, name }, decide, {
      dryRun: options.dryRun,
      fence: registry.fence,
      ...(checksPreconditions ? {} : { preconditions: options.preconditions }),
    });
    const gone = result.outcome === "deleted";
    if (gone && !options.dryRun) await afterDelete(registry, resource, result.object.object());
    if (gone && last !== undefined) return { object: last, gone };
    const shown = await registry.conversions.prepare(resource, [result.object], { dryRun: options.dryRun });
    return { object: servedObject(shown, result.object.object()), gone };
  });
}

async function planDelete(
  registry: Registry,
  { resource, options }: DeleteRequest,
  old: JsonObject,
): Promise<{ readonly change: Change; readonly object: JsonObject }> {
  const nowMs = registry.clock.nowMs();
  const plan = planDeletion(strategyFor(resource), old, {
    gracePeriodSeconds: options.gracePeriodSeconds,
    propagationPolicy: options.propagation,
    nowMs,
  });
  switch (plan.kind) {
    case "remove":
      return { change: { kind: "delete" }, object: plan.object };
    case "mark":
      return { change: { kind: "put", object: await storable(registry, resource, plan.object) }, object: plan.object };
    case "pending":
      return { change: { kind: "none" }, object: old };
  }
}

async function storable(registry: Registry, resource: ResourceInfo, object: MutableObject): Promise<MutableObject> {
  const copy = deepCopy(object);
  dropServerFields(childOf(copy, "metadata"));
  return registry.conversions.toStored(resource, copy);
}

function checkOwnPreconditions({ resource, name, options }: DeleteRequest, old: JsonObject): void {
  const meta = objectAt(old, "metadata") ?? {};
  const wanted = options.preconditions;
  const check = (what: string, expected: string | undefined, found: string): void => {
    if (expected === undefined || expected === found) return;
    const start = resource.group === "apiextensions.k8s.io" ? "precondition" : "Precondition";
    const why = `${start} failed: ${what} in precondition: ${expected}, ${what} in object meta: ${found}`;
    throw new StatusError(conflict(resource, name, why));
  };
  check("UID", wanted.uid, textAt(meta, "uid"));
  check("ResourceVersion", wanted.resourceVersion, textAt(meta, "resourceVersion"));
}
