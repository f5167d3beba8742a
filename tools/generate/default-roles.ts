// Generates roles.json: the default roles and bindings. Each rule and subject is one string on a line of its own, which
// takes less memory than an object. libs/control/apiserver/src/bootstrap/role-notation.ts reads and explains them.
import type { PolicyRule, Subject } from "@triarch/apimachinery";
import type { RbacObject, ReleaseFacts } from "./facts.ts";

const bootstrapLabel = "kubernetes.io/bootstrapping";

export function defaultRoles({ rbacObjects }: ReleaseFacts): string {
  const defaults = rbacObjects.filter(({ metadata }) => metadata?.labels?.[bootstrapLabel] === "rbac-defaults");
  const table = (isBinding: boolean, row: (object: RbacObject) => object): object =>
    Object.fromEntries(
      defaults
        .filter(({ roleRef }) => (roleRef !== undefined) === isBinding)
        .map((object) => [keyOf(object), row(object)]),
    );
  return `${JSON.stringify({ roles: table(false, roleRow), bindings: table(true, bindingRow) }, undefined, 1)}\n`;
}

function keyOf({ metadata: { namespace, name = "" } = {} }: RbacObject): string {
  return namespace === undefined ? name : `${namespace}/${name}`;
}

function roleRow({ metadata, rules, aggregationRule }: RbacObject): object {
  const { [bootstrapLabel]: _common, ...labels } = metadata?.labels ?? {};
  return {
    labels: Object.keys(labels).length === 0 ? undefined : labels,
    rules: (rules ?? []).map(ruleNotation),
    aggregationRule,
  };
}

function bindingRow({ roleRef, subjects = [] }: RbacObject): object {
  return { role: `${roleRef?.kind} ${roleRef?.name}`, subjects: subjects.map(subjectNotation) };
}

function ruleNotation({ verbs, apiGroups = [], resources, resourceNames, nonResourceURLs }: PolicyRule): string {
  const groups = apiGroups.map((group) => (group === "" ? "core" : group));
  const lists =
    nonResourceURLs === undefined ? [verbs, groups, resources ?? [], resourceNames] : [verbs, nonResourceURLs];
  return lists.flatMap((list) => (list === undefined ? [] : [words(list)])).join(" | ");
}

function subjectNotation({ kind, name, namespace }: Subject): string {
  return words(namespace === undefined ? [kind, name] : [kind, name, namespace]);
}

function words(list: readonly string[]): string {
  if (list.length > 0 && list.every((word) => /^[^\s|]+$/.test(word))) return list.join(" ");
  throw new Error(`the notation of roles cannot hold ${JSON.stringify(list)}: extend tools/generate/default-roles.ts`);
}
