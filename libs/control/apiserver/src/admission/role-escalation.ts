// Prevents privilege escalation through RBAC. Users may grant only permissions that they hold, unless they have the
// `escalate` permission on roles or the `bind` permission on the referenced role.
import { findResource, type ResourceInfo } from "@triarch/api";
import {
  isObject,
  type JsonObject,
  notFound,
  objectAt,
  type Role,
  type RoleBinding,
  semanticEqual,
  StatusError,
  typed,
} from "@triarch/apimachinery";
import { administratorsGroup, missingRights, type PolicyRule, quotedList } from "@triarch/auth";
import { assertDefined } from "@triarch/base";
import type { AuthorizerChain } from "../identity/authorizer-chain.ts";
import { ruleOf, type StoredRoles } from "../identity/stored-roles.ts";
import type { ResourceStore } from "@triarch/api-storage";
import { type AdmissionPlugin, type AdmissionRequest, forbiddenError } from "./admission.ts";

const group = "rbac.authorization.k8s.io";
const everything: readonly PolicyRule[] = [
  { verbs: ["*"], apiGroups: ["*"], resources: ["*"] },
  { verbs: ["*"], nonResourceURLs: ["*"] },
];

function stored(plural: "roles" | "clusterroles"): ResourceInfo {
  return assertDefined(findResource(group, "v1", plural), `${plural} are not served`);
}

export function roleEscalation(
  store: Pick<ResourceStore, "list">,
  authorizer: AuthorizerChain,
  roles: Pick<StoredRoles, "rulesFor" | "rulesOf">,
): AdmissionPlugin {
  const mayDo = async (
    { user, namespace }: AdmissionRequest,
    verb: string,
    resource: string,
    name: string,
  ): Promise<boolean> =>
    (
      await authorizer.decide(user, {
        kind: "resource",
        verb,
        apiGroup: group,
        resource,
        subresource: "",
        namespace,
        name,
      })
    ).allowed;

  const checkRights = (request: AdmissionRequest, object: JsonObject, rules: readonly PolicyRule[]): void => {
    const { user, namespace } = request;
    const missing = missingRights(authorizer.rulesFor(user, namespace), rules);
    if (missing.length === 0) return;
    const who = `user ${JSON.stringify(user.name)} (groups=${quotedList(user.groups)})`;
    throw forbiddenError(
      request,
      object,
      `${who} is attempting to grant RBAC permissions not currently held:\n${missing.join("\n")}`,
    );
  };

  const checkRole = async (request: AdmissionRequest, object: JsonObject, old: JsonObject = {}): Promise<void> => {
    if (await mayDo(request, "escalate", request.resource.resource, request.name ?? nameOf(object))) return;
    checkRights(request, object, (typed<Role>(object).rules ?? []).map(ruleOf));
    if ([object, old].every((candidate) => objectAt(candidate, "aggregationRule") === undefined)) return;
    if (missingRights(authorizer.rulesFor(request.user, ""), everything).length === 0) return;
    throw forbiddenError(request, object, "must have cluster-admin privileges to use the aggregationRule");
  };

  const checkBinding = async (request: AdmissionRequest, object: JsonObject): Promise<void> => {
    const { roleRef } = typed<RoleBinding>(object);
    const resource = roleRef.kind === "Role" ? "roles" : "clusterroles";
    if (await mayDo(request, "bind", resource, roleRef.name)) return;
    // The role may just have been written through another server. This consistent read brings the cache up to date.
    await store.list(stored(resource), { namespace: request.namespace, limit: 1 });
    const rules = roles.rulesOf(roleRef, request.namespace);
    if (rules === undefined) throw new StatusError(notFound({ group, resource }, roleRef.name));
    checkRights(request, object, rules);
  };

  const check = async (request: AdmissionRequest, object: JsonObject, old?: JsonObject): Promise<void> => {
    const { resource, user } = request;
    if (resource.group !== group || user.groups.includes(administratorsGroup)) return;
    // Label changes are checked too, because labels select a role for aggregation.
    if (old !== undefined && semanticEqual(withoutBookkeeping(object), withoutBookkeeping(old))) return;
    if (resource.resource.endsWith("bindings")) await checkBinding(request, object);
    else await checkRole(request, object, old);
  };
  return {
    name: "RoleEscalation",
    validateCreate: (request) => check(request, request.object),
    validateUpdate: check,
  };
}

/** Metadata fields that the garbage collector or the server writes. */
const bookkeeping: ReadonlySet<string> = new Set([
  "finalizers",
  "ownerReferences",
  "managedFields",
  "resourceVersion",
  "generation",
]);

export function withoutBookkeeping({
  kind: _kind,
  apiVersion: _apiVersion,
  metadata,
  ...rest
}: JsonObject): JsonObject {
  const kept = Object.entries(isObject(metadata) ? metadata : {}).filter(([name]) => !bookkeeping.has(name));
  return { ...rest, metadata: Object.fromEntries(kept) };
}

function nameOf(object: JsonObject): string {
  const name = objectAt(object, "metadata")?.["name"];
  return typeof name === "string" ? name : "";
}
