// Explains an RBAC decision: the binding that allows a request, or the missing roles that the user's bindings refer to.
// Only reviews and rejections need this, so it is not cached.
import { findResource } from "@triarch/api";
import { type JsonObject, type RoleBinding, type Subject, typed } from "@triarch/apimachinery";
import {
  builtInReason,
  isUnruled,
  type NodeGraph,
  type RequestAttributes,
  ruleAllows,
  serviceAccountUserName,
  type UserInfo,
} from "@triarch/auth";
import { assertDefined } from "@triarch/base";
import { isReadable, type ResourceStore } from "@triarch/api-storage";
import type { StoredRoles } from "./stored-roles.ts";

/** Returns the empty string if there is nothing to report. Cost: O(bindings that apply in the namespace). */
export type AccessReason = (user: UserInfo, attributes: RequestAttributes) => string;

export function accessReasons(
  store: Pick<ResourceStore, "peekAll">,
  roles: Pick<StoredRoles, "rulesOf">,
  graph?: NodeGraph,
): AccessReason {
  const bindingsOf = (resource: string, kind: string, namespace: string): readonly FoundBinding[] => {
    const info = assertDefined(findResource("rbac.authorization.k8s.io", "v1", resource), `${resource} are not served`);
    return store
      .peekAll(info, namespace)
      .filter(isReadable)
      .map((item) => ({ kind, namespace, name: item.name, object: item.object() }));
  };
  return (user, attributes) => {
    if (isUnruled(user, attributes, graph)) return "";
    const namespace = attributes.kind === "resource" ? attributes.namespace : "";
    const missing = new Set<string>();
    for (const binding of [
      ...bindingsOf("clusterrolebindings", "ClusterRoleBinding", ""),
      ...(namespace === "" ? [] : bindingsOf("rolebindings", "RoleBinding", namespace)),
    ]) {
      const { subjects = [], roleRef } = typed<RoleBinding>(binding.object);
      const subject = subjects.find((candidate) => isSubject(candidate, user, binding.namespace));
      if (subject === undefined) continue;
      const rules = roles.rulesOf(roleRef, binding.namespace);
      if (rules === undefined) {
        missing.add(
          `${roleRef.kind.toLowerCase()}.rbac.authorization.k8s.io ${JSON.stringify(roleRef.name)} not found`,
        );
      } else if (rules.some((rule) => ruleAllows(rule, attributes))) {
        const role = `${roleRef.kind} ${JSON.stringify(roleRef.name)}`;
        return `RBAC: allowed by ${bindingText(binding)} of ${role} to ${subjectText(subject, binding.namespace)}`;
      }
    }
    const builtIn = builtInReason(user, attributes);
    if (builtIn !== "" || missing.size === 0) return builtIn;
    const texts = [...missing].join(", ");
    return `RBAC: ${missing.size === 1 ? texts : `[${texts}]`}`;
  };
}

interface FoundBinding {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  readonly object: JsonObject;
}

function isSubject({ kind, name, namespace = "" }: Subject, user: UserInfo, own: string): boolean {
  if (kind === "User") return name === user.name;
  if (kind === "Group") return user.groups.includes(name);
  const where = namespace === "" ? own : namespace;
  return kind === "ServiceAccount" && where !== "" && serviceAccountUserName(where, name) === user.name;
}

function bindingText({ kind, namespace, name }: FoundBinding): string {
  return `${kind} ${JSON.stringify(namespace === "" ? name : `${name}/${namespace}`)}`;
}

function subjectText({ kind, name, namespace = "" }: Subject, own: string): string {
  const shown = kind === "ServiceAccount" ? `${name}/${namespace === "" ? own : namespace}` : name;
  return `${kind} ${JSON.stringify(shown)}`;
}
