// OwnerReferencesPermissionEnforcement: owner references must not let a user delete, or block the deletion of, an object
// through the garbage collector.
import { isDeepStrictEqual } from "node:util";
import { findKind } from "@triarch/api";
import { type JsonObject, objectAt, type ObjectMeta, typed } from "@triarch/apimachinery";
import type { AuthorizerChain } from "../../identity/authorizer-chain.ts";
import type { CustomResources } from "../../resources/custom-resources.ts";
import { type AdmissionPlugin, type AdmissionRequest, forbiddenError } from "../admission.ts";

export function ownerReferencePermissions(authorizers: AuthorizerChain, custom: CustomResources): AdmissionPlugin {
  const validate = async (request: AdmissionRequest, next: JsonObject, old?: JsonObject): Promise<void> => {
    const [owners, before] = [ownersOf(next), ownersOf(old ?? {})];
    if (isDeepStrictEqual(owners, before)) return;
    const { user, namespace, name = "", subresource = "", resource } = request;
    if (old !== undefined) {
      const target = { apiGroup: resource.group, resource: resource.resource, subresource, namespace, name };
      const { allowed } = await authorizers.decide(user, { kind: "resource", verb: "delete", ...target });
      if (!allowed) throw forbiddenError(request, next, "cannot set an ownerRef on a resource you can't delete");
    }
    const blocking = new Set(before.filter((owner) => owner.blockOwnerDeletion === true).map(({ uid }) => uid));
    for (const { apiVersion, kind, name, uid, blockOwnerDeletion } of owners) {
      if (blockOwnerDeletion !== true || blocking.has(uid)) continue;
      const owner = findKind(apiVersion, kind) ?? (await custom.findKind(apiVersion, kind));
      const { allowed } = await authorizers.decide(user, {
        kind: "resource",
        verb: "update",
        // Only a user who may finalize every resource can name an unknown kind.
        apiGroup: owner?.group ?? "*",
        resource: owner?.resource ?? "*",
        subresource: "finalizers",
        namespace: owner?.namespaced === true ? namespace : "",
        name,
      });
      if (allowed) continue;
      const why =
        owner === undefined
          ? `in this case because cannot find RESTMapping for APIVersion ${apiVersion} Kind ${kind}`
          : "if an ownerReference refers to a resource you can't set finalizers on";
      throw forbiddenError(request, next, `cannot set blockOwnerDeletion ${why}`);
    }
  };
  return {
    name: "OwnerReferencesPermissionEnforcement",
    validateCreate: (request) => validate(request, request.object),
    validateUpdate: validate,
  };
}

function ownersOf(object: JsonObject): NonNullable<ObjectMeta["ownerReferences"]> {
  return typed<ObjectMeta>(objectAt(object, "metadata") ?? {}).ownerReferences ?? [];
}
