// Nobody gives away rights that they do not have: what a role allows is held against what its author may do.
import { type PolicyRule, type RequestAttributes, ruleAllows } from "./policy-rule.ts";

/** A role of a few lines may stand for millions of rights. Those that people write stand for some hundreds. */
export const checkedRightsMax = 20_000;

/**
 * @returns what `wanted` allows and `held` does not, in Kubernetes' words, sorted; nothing: all is held
 * Cost: O(verbs × groups × resources × names of each wanted rule × held rules).
 */
export function missingRights(held: readonly PolicyRule[], wanted: readonly PolicyRule[]): readonly string[] {
  if (wanted.reduce((sum, rule) => sum + rightsIn(rule), 0) > checkedRightsMax) {
    return [`more than ${checkedRightsMax} rights at once, which are too many to check`];
  }
  const missing = wanted.flatMap(simpleRules).filter((rule) => !isHeld(held, rule));
  return [...new Set(joined(missing).map(ruleText))].sort();
}

/** How many `simpleRules` there are. */
function rightsIn({ verbs, apiGroups, resources, resourceNames, nonResourceURLs }: PolicyRule): number {
  const names = Math.max(resourceNames?.length ?? 0, 1);
  return verbs.length * ((apiGroups?.length ?? 0) * (resources?.length ?? 0) * names + (nonResourceURLs?.length ?? 0));
}

/** Rules for one thing each, with one verb. */
function simpleRules(rule: PolicyRule): readonly PolicyRule[] {
  const { verbs, apiGroups = [], resources = [], resourceNames = [], nonResourceURLs = [] } = rule;
  const names = resourceNames.length === 0 ? [undefined] : resourceNames;
  return verbs.flatMap((verb) => [
    ...apiGroups.flatMap((group) =>
      resources.flatMap((resource) =>
        names.map((name) => ({
          verbs: [verb],
          apiGroups: [group],
          resources: [resource],
          ...(name === undefined ? {} : { resourceNames: [name] }),
        })),
      ),
    ),
    ...nonResourceURLs.map((url) => ({ verbs: [verb], nonResourceURLs: [url] })),
  ]);
}

function isHeld(held: readonly PolicyRule[], rule: PolicyRule): boolean {
  const attributes = attributesOf(rule);
  return held.some((one) => ruleAllows(one, attributes));
}

function attributesOf({ verbs, apiGroups, resources, resourceNames, nonResourceURLs }: PolicyRule): RequestAttributes {
  const [verb = ""] = verbs;
  const [path] = nonResourceURLs ?? [];
  if (path !== undefined) return { kind: "path", verb, path };
  const [resource = "", subresource = ""] = (resources?.[0] ?? "").split("/");
  const [apiGroup = ""] = apiGroups ?? [];
  return { kind: "resource", verb, apiGroup, resource, subresource, namespace: "", name: resourceNames?.[0] ?? "" };
}

/** Rules that differ in their verbs alone become one. */
function joined(rules: readonly PolicyRule[]): readonly PolicyRule[] {
  const found = new Map<string, PolicyRule>();
  for (const rule of rules) {
    const { verbs, ...what } = rule;
    const key = JSON.stringify(what);
    const known = found.get(key);
    found.set(key, known === undefined ? rule : { ...rule, verbs: [...known.verbs, ...verbs] });
  }
  return [...found.values()];
}

/** `{APIGroups:[""], Resources:["secrets"], Verbs:["get" "list"]}` */
function ruleText({ verbs, apiGroups, resources, resourceNames, nonResourceURLs }: PolicyRule): string {
  const parts = {
    APIGroups: apiGroups,
    Resources: resources,
    NonResourceURLs: nonResourceURLs,
    ResourceNames: resourceNames,
    Verbs: verbs,
  };
  const texts = Object.entries(parts).map(([name, values = []]) =>
    values.length === 0 ? "" : `${name}:${quotedList(values)}`,
  );
  return `{${texts.filter((text) => text !== "").join(", ")}}`;
}

/** As Go prints a list of texts: `["a" "b"]`. */
export function quotedList(values: readonly string[]): string {
  return `[${values.map((value) => JSON.stringify(value)).join(" ")}]`;
}
