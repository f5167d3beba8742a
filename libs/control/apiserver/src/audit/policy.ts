// Evaluates an audit.k8s.io/v1 policy, as in kube-apiserver's `--audit-policy-file`. The first matching rule applies. A
// request that matches no rule is not logged.
import type { RequestAttributes, UserInfo } from "@triarch/auth";
import { parsePolicyFile, type Level, type Stage } from "./policy-file.ts";

export type { Level, Stage };

export interface Decision {
  readonly level: Level;
  readonly omitStages: readonly Stage[];
  readonly omitManagedFields: boolean;
  /** Set when the body must not be logged, because an error message may quote it. */
  readonly hidesErrorDetails?: boolean;
}

export interface AuditPolicy {
  /** @param user undefined if authentication failed */
  decide(user: UserInfo | undefined, attributes: RequestAttributes): Decision;
}

interface Resources {
  readonly group: string;
  readonly resources: readonly string[];
  readonly resourceNames: readonly string[];
}

interface Rule extends Decision {
  readonly users: readonly string[];
  readonly userGroups: readonly string[];
  readonly verbs: readonly string[];
  readonly resources: readonly Resources[];
  readonly namespaces: readonly string[];
  readonly nonResourceURLs: readonly string[];
}

/** Resources whose bodies are secret. A rule that does not name them explicitly logs only metadata. */
const secret: ReadonlySet<string> = new Set([
  "/secrets",
  "/serviceaccounts/token",
  "authentication.k8s.io/tokenreviews",
]);

/** @throws UsageError that names the file and what is wrong in it */
export function readAuditPolicy(text: string, file: string): AuditPolicy {
  const policy = parsePolicyFile(text, file);
  const { omitStages, omitManagedFields = false } = policy;
  const rules = policy.rules.map((rule) => ({
    ...rule,
    omitStages: [...omitStages, ...rule.omitStages],
    omitManagedFields: rule.omitManagedFields ?? omitManagedFields,
  }));
  const nothing: Decision = { level: "None", omitStages, omitManagedFields };
  return {
    decide: (user, attributes) => {
      const rule = rules.find((candidate) => fits(candidate, user, attributes));
      if (rule === undefined || rule.level === "None") return rule ?? nothing;
      const isHidden = isSecret(attributes) && (rule.level === "Metadata" || !namesIt(rule, attributes));
      return isHidden ? { ...rule, level: "Metadata", hidesErrorDetails: true } : rule;
    },
  };
}

function fits(rule: Rule, user: UserInfo | undefined, attributes: RequestAttributes): boolean {
  const { users, userGroups, verbs, resources, namespaces, nonResourceURLs } = rule;
  if (users.length > 0 && (user === undefined || !users.includes(user.name))) return false;
  if (userGroups.length > 0 && user?.groups.some((group) => userGroups.includes(group)) !== true) return false;
  if (verbs.length > 0 && !verbs.includes(attributes.verb)) return false;
  if (resources.length + namespaces.length > 0) {
    if (attributes.kind === "path") return false;
    if (namespaces.length > 0 && !namespaces.includes(attributes.namespace)) return false;
    return resources.length === 0 || resources.some((entry) => covers(entry, attributes));
  }
  if (nonResourceURLs.length === 0) return true;
  if (attributes.kind === "resource") return false;
  const { path } = attributes;
  return nonResourceURLs.some((url) => (url.endsWith("*") ? path.startsWith(url.slice(0, -1)) : url === path));
}

type OfResource = Extract<RequestAttributes, { readonly kind: "resource" }>;

function covers(ruled: Resources, { apiGroup, resource, subresource, name }: OfResource): boolean {
  if (ruled.group !== apiGroup && ruled.group !== "*") return false;
  if (ruled.resources.length === 0) return true;
  if (ruled.resourceNames.length > 0 && !ruled.resourceNames.includes(name)) return false;
  const whole = subresource === "" ? resource : `${resource}/${subresource}`;
  const patterns = ["*", whole, `${resource}/*`, ...(subresource === "" ? [] : [`*/${subresource}`])];
  return ruled.resources.some((pattern) => patterns.includes(pattern));
}

function isSecret(attributes: RequestAttributes): attributes is OfResource {
  return attributes.kind === "resource" && secret.has(`${attributes.apiGroup}/${pathOf(attributes)}`);
}

function namesIt({ resources }: Rule, attributes: OfResource): boolean {
  return resources.some((entry) => entry.group === attributes.apiGroup && entry.resources.includes(pathOf(attributes)));
}

function pathOf({ resource, subresource }: OfResource): string {
  return subresource === "" ? resource : `${resource}/${subresource}`;
}
