// Authorizes requests. A request is allowed if any rule allows it, and denied otherwise.
import { groupRules, roleOfGroupRule, userRules } from "./builtin-rules.ts";
import { allowsHolderRelease, allowsSystemSecret } from "./cluster-controllers.ts";
import { nodeAllows, type NodeGraph } from "./node-authorizer.ts";
import { ruleAllows, type PolicyRule, type RequestAttributes } from "./policy-rule.ts";
import { administratorsGroup, nodeNameOf, type UserInfo } from "./user.ts";

export interface Authorizer {
  /** Cost: the number of rules of the user and its groups. */
  allows(user: UserInfo, attributes: RequestAttributes): boolean;
  /** Returns the user's rules in a namespace. They do not include what the Node authorizer allows. */
  rulesFor(user: UserInfo, namespace: string): readonly PolicyRule[];
}

export interface AuthorizerOptions {
  /** Without it, nodes can read no Secret, ConfigMap or claim. */
  readonly nodeGraph?: NodeGraph;
  /** Further rules, from stored roles, which are checked after the built-in ones. */
  readonly rulesFor?: (user: UserInfo, namespace: string) => readonly PolicyRule[];
}

/** The users of the components that have built-in rules, other than nodes. */
export const componentUsers: readonly string[] = [...userRules.keys()];

const everything: readonly PolicyRule[] = [
  { verbs: ["*"], apiGroups: ["*"], resources: ["*"] },
  { verbs: ["*"], nonResourceURLs: ["*"] },
];

export function createAuthorizer(options: AuthorizerOptions = {}): Authorizer {
  return {
    rulesFor: (user, namespace) =>
      eachOnce([
        ...(user.groups.includes(administratorsGroup) ? everything : []),
        ...(userRules.get(user.name) ?? []),
        ...user.groups.flatMap((group) => groupRules.get(group) ?? []),
        ...(options.rulesFor?.(user, namespace) ?? []),
      ]),
    allows: (user, attributes) => {
      if (isUnruled(user, attributes, options.nodeGraph)) return true;
      const allows = (rule: PolicyRule): boolean => ruleAllows(rule, attributes);
      if (userRules.get(user.name)?.some(allows) === true) return true;
      if (allowsSystemSecret(user.name, attributes) || allowsHolderRelease(user.name, attributes)) return true;
      if (user.groups.some((group) => groupRules.get(group)?.some(allows) === true)) return true;
      const namespace = attributes.kind === "resource" ? attributes.namespace : "";
      return options.rulesFor?.(user, namespace).some(allows) === true;
    },
  };
}

/** Whether `system:masters` or the Node authorizer allows the request, regardless of roles. */
export function isUnruled(user: UserInfo, attributes: RequestAttributes, graph?: NodeGraph): boolean {
  if (user.groups.includes(administratorsGroup)) return true;
  const nodeName = nodeNameOf(user);
  return nodeName !== undefined && nodeAllows(nodeName, attributes, graph);
}

/** Returns Kubernetes' reason for the built-in role that allows the request, or an empty string if none does. */
export function builtInReason(user: UserInfo, attributes: RequestAttributes): string {
  const subjects = [
    { kind: "User", name: user.name, rules: userRules.get(user.name) ?? [] },
    ...user.groups
      .filter((name) => groupRules.has(name))
      .map((name) => ({ kind: "Group", name, rules: groupRules.get(name) ?? [] })),
  ];
  for (const { kind, name, rules } of subjects) {
    const rule = rules.find((candidate) => ruleAllows(candidate, attributes));
    if (rule === undefined) continue;
    // Each binding has its role's name, and each component has its role's name too, except for kube-proxy.
    const role = JSON.stringify(roleOfGroupRule.get(rule) ?? name.replace("kube-proxy", "node-proxier"));
    return `RBAC: allowed by ClusterRoleBinding ${role} of ClusterRole ${role} to ${kind} ${JSON.stringify(name)}`;
  }
  return "";
}

/** Removes duplicates, because stored roles repeat the built-in rules. */
function eachOnce(rules: readonly PolicyRule[]): readonly PolicyRule[] {
  return [...new Map(rules.map((rule) => [JSON.stringify(rule), rule])).values()];
}

/** Builds Kubernetes' message: `User "jane" cannot list resource "pods" in API group "" in the namespace "default"`. */
export function forbiddenMessage(user: UserInfo, attributes: RequestAttributes): string {
  const prefix = `User ${JSON.stringify(user.name)} cannot ${attributes.verb}`;
  if (attributes.kind === "path") return `${prefix} path ${JSON.stringify(attributes.path)}`;
  const { resource, subresource, apiGroup, namespace } = attributes;
  const what = subresource === "" ? resource : `${resource}/${subresource}`;
  const scope = namespace === "" ? "at the cluster scope" : `in the namespace ${JSON.stringify(namespace)}`;
  return `${prefix} resource ${JSON.stringify(what)} in API group ${JSON.stringify(apiGroup)} ${scope}`;
}
