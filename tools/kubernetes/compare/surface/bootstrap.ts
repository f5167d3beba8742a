// Compares the objects that a new server creates by itself: roles with their bindings, and flow control.
import type { JsonValue } from "@triarch/apimachinery";
import { type Both, onBoth, read, type Send } from "../client.ts";
import { type Area, type Difference, single } from "../difference.ts";
import { childrenOf, isList, isObject, listAt, shown, stringAt, valueAt } from "../documents.ts";

const rbac = "/apis/rbac.authorization.k8s.io/v1";
const flowControl = "/apis/flowcontrol.apiserver.k8s.io/v1";
const collections: readonly (readonly [Area, kind: string, path: string])[] = [
  ["roles", "ClusterRole", `${rbac}/clusterroles`],
  ["roles", "ClusterRoleBinding", `${rbac}/clusterrolebindings`],
  ["roles", "Role", `${rbac}/roles`],
  ["roles", "RoleBinding", `${rbac}/rolebindings`],
  ["flow schemas", "FlowSchema", `${flowControl}/flowschemas`],
  ["flow schemas", "PriorityLevelConfiguration", `${flowControl}/prioritylevelconfigurations`],
];

export async function compareBootstrap(servers: Both<Send>): Promise<readonly Difference[]> {
  const differences: Difference[] = [];
  for (const [area, kind, path] of collections) {
    const items = await onBoth(async (side) => listAt(await read(servers[side], path), "items"));
    differences.push(...compareObjects(items).map((detail) => single(area, kind, detail)));
  }
  return differences;
}

/** Returns a line for each object that a server lacks, and for each server that has more in an object. */
export function compareObjects(items: Both<readonly JsonValue[]>): readonly string[] {
  const [theirs, ours] = [factsByName(items.kubernetes), factsByName(items.triarch)];
  return [...new Set([...theirs.keys(), ...ours.keys()])].sort().flatMap((name) => {
    const [wanted, found] = [theirs.get(name), ours.get(name)];
    if (found === undefined) return [`${name}: only in Kubernetes`];
    if (wanted === undefined) return [`${name}: only in triarch`];
    const beyond = (facts: ReadonlySet<string>, others: ReadonlySet<string>): readonly string[] =>
      [...facts].filter((fact) => !others.has(fact));
    return Object.entries({ Kubernetes: beyond(wanted, found), triarch: beyond(found, wanted) })
      .filter(([, facts]) => facts.length > 0)
      .map(([server, facts]) => `${name}: only in ${server}: ${facts.toSorted().join(", ")}`);
  });
}

function factsByName(items: readonly JsonValue[]): ReadonlyMap<string, ReadonlySet<string>> {
  const nameOf = (item: JsonValue): string =>
    [stringAt(item, "metadata", "namespace"), stringAt(item, "metadata", "name")].filter(Boolean).join("/");
  return new Map(items.map((item) => [nameOf(item), new Set(factsOf(item))]));
}

function factsOf(item: JsonValue): readonly string[] {
  const paths = ["metadata.labels", "metadata.annotations", "aggregationRule", "roleRef", "spec"];
  return [
    ...paths.flatMap((path) => leavesOf(valueAt(item, path.split(".")), path)),
    ...listAt(item, "subjects").map((subject) => `subject ${shown(subject)}`),
    ...listAt(item, "rules").flatMap(permissionsOf),
  ];
}

function leavesOf(value: JsonValue | undefined, path: string): readonly string[] {
  if (isObject(value) || isList(value)) return childrenOf(value).flatMap(([key, v]) => leavesOf(v, `${path}.${key}`));
  return value === undefined ? [] : [`${path}=${shown(value)}`];
}

/** Expands a rule, so that the same permissions are equal however the rules divide them. */
export function permissionsOf(rule: JsonValue): readonly string[] {
  const strings = (key: string): readonly string[] => listAt(rule, key).map((value) => stringAt(value));
  const names = strings("resourceNames").map((name) => `[${name}]`);
  const resources = strings("apiGroups")
    .flatMap((group) => strings("resources").map((resource) => (group === "" ? resource : `${resource}.${group}`)))
    .flatMap((resource) => (names.length === 0 ? [resource] : names.map((name) => resource + name)));
  return [...resources, ...strings("nonResourceURLs")].flatMap((target) =>
    strings("verbs").map((verb) => `${target} ${verb}`),
  );
}
