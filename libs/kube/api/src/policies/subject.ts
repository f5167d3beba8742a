// The attributes of an admission request, and their matching against the rules of policies and webhooks.
import {
  type JsonObject,
  type Labels,
  labelSelectorMatcher,
  type MatchResources,
  type NamedRuleWithOperations,
  objectAt,
} from "@triarch/apimachinery";
import type { Requester } from "../schema/strategy.ts";
import type { ResourceInfo } from "../schema/resource-info.ts";
import { apiVersionOf, resources } from "../schema/resources.ts";
import { convertToVersion } from "../conversion/versions.ts";
import type { Sparse } from "../validation/sparse.ts";

export type AdmissionOperation = "CREATE" | "UPDATE" | "DELETE" | "CONNECT";

export interface AdmissionSubject {
  readonly operation: AdmissionOperation;
  readonly resource: ResourceInfo;
  /** Empty for the main resource. */
  readonly subresource: string;
  /** Empty for cluster-scoped objects. For a Namespace, it is the object's own name. */
  readonly namespace: string;
  readonly name: string;
  readonly user: Requester;
  readonly dryRun: boolean;
  /** A 413 makes the server repeat the request on a thread that serves no others. */
  readonly isMovable?: boolean;
  /** The options of the operation, such as `CreateOptions`. Null for CONNECT. */
  readonly options: JsonObject | null;
  /** Undefined for a delete. It is the `Scale` for the scale subresource, and the connection's options for CONNECT. */
  readonly object: JsonObject | undefined;
  /** Absent for a create. */
  readonly oldObject: JsonObject | undefined;
}

/** The match criteria that policies, bindings and webhooks share. */
export type MatchCriteria = Sparse<MatchResources>;

type Rule = Sparse<NamedRuleWithOperations>;

/**
 * Returns the resource version that the criteria match, or `undefined` if they do not match the request. For a kind
 * that is served in several versions, a rule for one version may also match the others.
 *
 * @param namespaceLabels undefined for a cluster-scoped object, which every namespace selector matches
 */
export function matchedResource(
  criteria: MatchCriteria,
  subject: AdmissionSubject,
  namespaceLabels: Labels | undefined,
): ResourceInfo | undefined {
  const { resourceRules = [], excludeResourceRules = [], matchPolicy = "Exact" } = criteria;
  const isEquivalent = matchPolicy === "Equivalent";
  if (!selects(criteria.namespaceSelector, namespaceLabels)) return undefined;
  const objects = [subject.object, subject.oldObject].filter((object) => object !== undefined);
  if (
    !isEmpty(criteria.objectSelector) &&
    !objects.some((candidate) => selects(criteria.objectSelector, labelsOf(candidate)))
  ) {
    return undefined;
  }
  if (resourceOf(excludeResourceRules, subject, isEquivalent) !== undefined) return undefined;
  return resourceRules.length === 0 ? subject.resource : resourceOf(resourceRules, subject, isEquivalent);
}

type Selector = MatchCriteria["objectSelector"];

function isEmpty(selector: Selector): boolean {
  return (selector?.matchExpressions ?? []).length === 0 && Object.keys(selector?.matchLabels ?? {}).length === 0;
}

function selects(selector: Selector, labels: Labels | undefined): boolean {
  if (labels === undefined || isEmpty(selector)) return true;
  return labelSelectorMatcher(selector as Parameters<typeof labelSelectorMatcher>[0]).matches(labels);
}

/**
 * Converts an object to the version of `matched`. An object of another kind, such as a Scale, is returned unchanged.
 */
export function objectIn(matched: ResourceInfo, object: JsonObject): JsonObject {
  const kind = object["kind"] ?? matched.kind;
  if (kind !== matched.kind) return object;
  const apiVersion = apiVersionOf(matched);
  return { ...convertToVersion(object, apiVersion), kind, apiVersion };
}

function labelsOf(object: JsonObject): Labels {
  return (objectAt(objectAt(object, "metadata") ?? {}, "labels") ?? {}) as Labels;
}

function resourceOf(
  rules: readonly Rule[],
  subject: AdmissionSubject,
  isEquivalent: boolean,
): ResourceInfo | undefined {
  if (rules.some((rule) => ruleMatches(rule, subject, subject.resource))) return subject.resource;
  if (!isEquivalent) return undefined;
  const { resource } = subject;
  const all =
    resource.custom?.equivalents() ?? resources.filter(({ storagePrefix }) => storagePrefix === resource.storagePrefix);
  const others = all.filter(
    (candidate) => candidate.version !== resource.version || candidate.group !== resource.group,
  );
  return others.find((other) => rules.some((rule) => ruleMatches(rule, subject, other)));
}

function ruleMatches(rule: Rule, subject: AdmissionSubject, resource: ResourceInfo): boolean {
  const { scope = "*", operations = [], apiGroups = [], apiVersions = [], resourceNames = [] } = rule;
  const isWithin = subject.namespace !== "" && resource.namespaced;
  return (
    (scope === "*" || (scope === "Namespaced") === isWithin) &&
    has(operations, subject.operation) &&
    has(apiGroups, resource.group) &&
    has(apiVersions, resource.version) &&
    (rule.resources ?? []).some((pattern) => isNamed(pattern, resource.resource, subject.subresource)) &&
    (resourceNames.length === 0 || resourceNames.includes(subject.name))
  );
}

function has(items: readonly string[], wanted: string): boolean {
  return items.includes("*") || items.includes(wanted);
}

/** Matches `resource/subresource`, where either part may be `*`. Without a slash, only the main resource matches. */
function isNamed(pattern: string, resource: string, subresource: string): boolean {
  const [main = "", sub = ""] = pattern.split("/");
  return (main === "*" || main === resource) && (sub === "*" || sub === subresource);
}
