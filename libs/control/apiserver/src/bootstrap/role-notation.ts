// The compact form in which default roles and bindings stay in memory. They become API objects only while a server
// starts. `tools/generate/default-roles.ts` writes Kubernetes' own in this form.
import type { AggregationRule, Labels, RoleRef, Subject } from "@triarch/apimachinery";
import type { PolicyRule } from "@triarch/auth";

/** The API group of roles and bindings. */
export const rbacGroup = "rbac.authorization.k8s.io";

/** Both tables are keyed by `name`, or by `namespace/name`. */
export interface RoleTables {
  readonly roles: Readonly<Record<string, RoleRow>>;
  readonly bindings: Readonly<Record<string, BindingRow>>;
}

export interface RoleRow {
  /** In addition to the label that all default objects have. */
  readonly labels?: Labels;
  /**
   * `verbs | groups | resources`, optionally followed by `| names`, or `verbs | URLs`. The items of a list are separated
   * by spaces, and `core` is the core API group.
   */
  readonly rules: readonly string[];
  readonly aggregationRule?: AggregationRule;
}

export interface BindingRow {
  /** `kind name` */
  readonly role: string;
  /** `kind name`, or `ServiceAccount name namespace` */
  readonly subjects: readonly string[];
}

export function parseRule(notation: string): PolicyRule {
  const [verbs = [], second = [], resources, resourceNames] = notation.split(" | ").map((list) => list.split(" "));
  if (resources === undefined) return { verbs, nonResourceURLs: second };
  const apiGroups = second.map((group) => (group === "core" ? "" : group));
  return { verbs, apiGroups, resources, ...(resourceNames === undefined ? {} : { resourceNames }) };
}

export function parseSubject(notation: string): Subject {
  const [kind = "", name = "", namespace] = notation.split(" ");
  return namespace === undefined ? { kind, apiGroup: rbacGroup, name } : { kind, name, namespace };
}

export function parseRoleRef(notation: string): RoleRef {
  const [kind = "", name = ""] = notation.split(" ");
  return { apiGroup: rbacGroup, kind, name };
}
