// RBAC policy rules, which allow verbs on resources or paths. There are no deny rules.

/** The attributes of a request that rules match. */
export type RequestAttributes =
  | {
      readonly kind: "resource";
      /** get, list, watch, create, update, patch, delete, deletecollection, ... */
      readonly verb: string;
      /** Empty for the core group. */
      readonly apiGroup: string;
      readonly resource: string;
      /** Empty for the main resource. */
      readonly subresource: string;
      /** Empty for a cluster-scoped resource or for all namespaces. */
      readonly namespace: string;
      /** Empty for a collection. */
      readonly name: string;
      /** The `spec.nodeName` that the field selector of a list or watch requires. */
      readonly selectedNodeName?: string;
    }
  | { readonly kind: "path"; readonly verb: string; readonly path: string };

/** As in rbac.authorization.k8s.io/v1. `*` stands for everything in each list. */
export interface PolicyRule {
  readonly verbs: readonly string[];
  readonly apiGroups?: readonly string[];
  /** `pods`, `pods/log`, `*\/scale`. A plain name does not include its subresources, `*` does. */
  readonly resources?: readonly string[];
  /** An absent or empty list matches every name. */
  readonly resourceNames?: readonly string[];
  /** Paths; a trailing `*` matches what follows. */
  readonly nonResourceURLs?: readonly string[];
}

export function ruleAllows(rule: PolicyRule, attributes: RequestAttributes): boolean {
  if (!includes(rule.verbs, attributes.verb)) return false;
  if (attributes.kind === "path") return (rule.nonResourceURLs ?? []).some((url) => pathMatches(url, attributes.path));
  const names = rule.resourceNames ?? [];
  return (
    includes(rule.apiGroups ?? [], attributes.apiGroup) &&
    (rule.resources ?? []).some((resource) => resourceMatches(resource, attributes.resource, attributes.subresource)) &&
    (names.length === 0 || names.includes(attributes.name))
  );
}

function includes(list: readonly string[], value: string): boolean {
  return list.includes("*") || list.includes(value);
}

function resourceMatches(ruled: string, resource: string, subresource: string): boolean {
  if (ruled === "*") return true;
  if (subresource === "") return ruled === resource;
  return ruled === `${resource}/${subresource}` || ruled === `*/${subresource}`;
}

export function pathMatches(ruled: string, path: string): boolean {
  return ruled.endsWith("*") ? path.startsWith(ruled.slice(0, -1)) : ruled === path;
}
