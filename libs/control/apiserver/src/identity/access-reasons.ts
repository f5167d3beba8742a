// Explains an RBAC decision: the binding that allows a request, or the missing roles that the user's bindings refer to.
import { type RoleBinding, type Subject, typed } from "@triarch/apimachinery";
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
import type { EncodedObject } from "@triarch/api-storage";
import type { StoredRoles } from "./stored-roles.ts";

/** Returns the empty string if there is nothing to report. Cost: O(the user's bindings). */
export type AccessReason = (user: UserInfo, attributes: RequestAttributes) => string;

export function accessReasons(roles: Pick<StoredRoles, "rulesOf" | "bindingsOf">, graph?: NodeGraph): AccessReason {
  return (user, attributes) => {
    if (isUnruled(user, attributes, graph)) return "";
    const namespace = attributes.kind === "resource" ? attributes.namespace : "";
    const missing = new Set<string>();
    const places = namespace === "" ? [""] : ["", namespace];
    for (const { stored: binding, roleRef } of places.flatMap((place) => roles.bindingsOf(user, place))) {
      const rules = roles.rulesOf(roleRef, binding.namespace);
      if (rules === undefined) {
        missing.add(
          `${roleRef.kind.toLowerCase()}.rbac.authorization.k8s.io ${JSON.stringify(roleRef.name)} not found`,
        );
      } else if (rules.some((rule) => ruleAllows(rule, attributes))) {
        const { subjects = [] } = typed<RoleBinding>(binding.object());
        const named = subjects.find((candidate) => isSubject(candidate, user, binding.namespace));
        const subject = assertDefined(named, "the binding was found by a subject");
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

function isSubject({ kind, name, namespace = "" }: Subject, user: UserInfo, own: string): boolean {
  if (kind === "User") return name === user.name;
  if (kind === "Group") return user.groups.includes(name);
  const where = namespace === "" ? own : namespace;
  return kind === "ServiceAccount" && where !== "" && serviceAccountUserName(where, name) === user.name;
}

function bindingText({ namespace, name }: EncodedObject): string {
  return namespace === ""
    ? `ClusterRoleBinding ${JSON.stringify(name)}`
    : `RoleBinding ${JSON.stringify(`${name}/${namespace}`)}`;
}

function subjectText({ kind, name, namespace = "" }: Subject, own: string): string {
  const shown = kind === "ServiceAccount" ? `${name}/${namespace === "" ? own : namespace}` : name;
  return `${kind} ${JSON.stringify(shown)}`;
}
