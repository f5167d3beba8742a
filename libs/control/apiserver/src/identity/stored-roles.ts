// Resolves the RBAC rules of a user from the stored roles and bindings. Every request needs them, so the result is
// cached until this server sees a role or binding change. ClusterRoleBindings apply everywhere, and RoleBindings in
// their namespace.
import { findResource } from "@triarch/api";
import {
  type ClusterRole,
  type LabelSelector,
  labelSelectorMatcher,
  type PolicyRule as StoredRule,
  type RoleBinding,
  type RoleRef,
  type Subject,
  typed,
} from "@triarch/apimachinery";
import { type PolicyRule, serviceAccountUserName, type UserInfo } from "@triarch/auth";
import { assertDefined } from "@triarch/base";
import { isCorruptRow, type EncodedObject, type ResourceStore } from "@triarch/api-storage";

const group = "rbac.authorization.k8s.io";

export interface StoredRoles {
  /** Cost: O(groups of the user + rules found); O(roles and bindings) on the first call after a change. */
  readonly rulesFor: (user: UserInfo, namespace: string) => readonly PolicyRule[];
  /** Returns undefined if the role does not exist. */
  readonly rulesOf: (role: RoleRef, namespace: string) => readonly PolicyRule[] | undefined;
  /** The bindings of one namespace that name the user or a group of theirs, by name. Cost: as `rulesFor`. */
  readonly bindingsOf: (user: UserInfo, namespace: string) => readonly Binding[];
}

export interface Binding {
  readonly stored: EncodedObject;
  readonly subjects: readonly SubjectKey[];
  readonly roleRef: RoleRef;
}

type BySubject<T> = Readonly<Record<SubjectKey["kind"], Map<string, T>>>;

/** The rules of each role that a subject is bound to, by kind and name. Joining them would cost subjects × rules. */
type Grants = BySubject<{ readonly rules: Set<readonly PolicyRule[]>; readonly bindings: Binding[] }>;

interface SubjectKey {
  readonly kind: "User" | "Group";
  readonly name: string;
}

export function storedRoles(store: Pick<ResourceStore, "peek" | "peekAll" | "peekedState">): StoredRoles {
  const kinds = (["roles", "clusterroles", "rolebindings", "clusterrolebindings"] as const).map((name) =>
    assertDefined(findResource(group, "v1", name), `${name} are not served`),
  ) as [Info, Info, Info, Info];
  const [roles, clusterRoles, bindings, clusterBindings] = kinds;
  const readRole = oncePerVersion(roleIn);
  const readBinding = oncePerVersion(bindingIn);

  let states: readonly number[] = [];
  /** Both caches are valid for `states`. They hold one entry per role and per namespace with bindings. */
  const rulesOfRoles = new Map<EncodedObject, readonly PolicyRule[]>();
  const grantsByNamespace = new Map<string, Grants>();
  const forgetWhatChanged = (): void => {
    if (kinds.every((kind, at) => store.peekedState(kind) === states[at])) return;
    const changed = kinds.filter((kind, at) => store.peekedState(kind) !== states[at]);
    states = kinds.map((kind) => store.peekedState(kind));
    if (changed.includes(roles) || changed.includes(clusterRoles)) rulesOfRoles.clear();
    // Tenants change their own roles and bindings, and every request needs the cluster's.
    const isClusterKept = !changed.includes(clusterRoles) && !changed.includes(clusterBindings);
    const ofCluster = isClusterKept ? grantsByNamespace.get("") : undefined;
    grantsByNamespace.clear();
    if (ofCluster !== undefined) grantsByNamespace.set("", ofCluster);
  };

  /** An aggregated role has the rules of the roles that it selects. Each is visited once, so cycles are safe. */
  const rulesIn = (role: EncodedObject, seen: Set<string>): readonly PolicyRule[] => {
    const { rules = [], selectors } = readRole(role) ?? {};
    if (selectors === undefined) return rules;
    seen.add(role.name);
    const matchers = selectors.map((selector) => labelSelectorMatcher(selector));
    return store
      .peekAll(clusterRoles, "")
      .filter(
        (candidate) =>
          readRole(candidate) !== undefined && matchers.some((matcher) => matcher.matches(candidate.labels())),
      )
      .flatMap((candidate) => (seen.has(candidate.name) ? [] : rulesIn(candidate, seen)));
  };

  const rulesOf = ({ kind, name }: RoleRef, namespace: string): readonly PolicyRule[] | undefined => {
    forgetWhatChanged();
    const role =
      kind === "Role" ? store.peek(roles, { namespace, name }) : store.peek(clusterRoles, { namespace: "", name });
    if (role === undefined) return undefined;
    const known = rulesOfRoles.get(role);
    if (known !== undefined) return known;
    const rules = rulesIn(role, new Set());
    rulesOfRoles.set(role, rules);
    return rules;
  };

  const grantsIn = (namespace: string): Grants => {
    forgetWhatChanged();
    const known = grantsByNamespace.get(namespace);
    if (known !== undefined) return known;
    const grants: Grants = { User: new Map(), Group: new Map() };
    const all = namespace === "" ? store.peekAll(clusterBindings, "") : store.peekAll(bindings, namespace);
    for (const binding of all.flatMap((stored) => readBinding(stored) ?? [])) {
      const rules = rulesOf(binding.roleRef, namespace);
      for (const { kind, name } of binding.subjects) {
        const grant = grants[kind].getOrInsertComputed(name, () => ({ rules: new Set(), bindings: [] }));
        if (rules !== undefined) grant.rules.add(rules);
        if (grant.bindings.at(-1) !== binding) grant.bindings.push(binding);
      }
    }
    // Clients can name nonexistent namespaces, so only namespaces with bindings are cached.
    if (all.length > 0) grantsByNamespace.set(namespace, grants);
    return grants;
  };

  const rulesFor = (user: UserInfo, namespace: string): readonly PolicyRule[] => {
    const lists: (readonly PolicyRule[])[] = [];
    for (const place of namespace === "" ? [""] : ["", namespace]) {
      const { User: users, Group: groups } = grantsIn(place);
      for (const rules of users.get(user.name)?.rules ?? []) lists.push(rules);
      // A review can name very many groups, so nothing is allocated for one without a binding.
      for (const name of user.groups) groups.get(name)?.rules.forEach((rules) => lists.push(rules));
    }
    return joined(lists);
  };

  const bindingsOf = (user: UserInfo, namespace: string): readonly Binding[] => {
    const { User: users, Group: groups } = grantsIn(namespace);
    const found = new Set(users.get(user.name)?.bindings);
    for (const name of new Set(user.groups)) groups.get(name)?.bindings.forEach((binding) => found.add(binding));
    return [...found].sort((left, right) => (left.stored.name < right.stored.name ? -1 : 1));
  };
  return { rulesFor, rulesOf, bindingsOf };
}

/** Avoids a copy in the common case of a subject with one role. */
function joined(lists: readonly (readonly PolicyRule[])[]): readonly PolicyRule[] {
  const filled = lists.filter(({ length }) => length > 0);
  if (filled.length === 1 && filled[0] !== undefined) return filled[0];
  // Every request gets here, and `flat` is many times slower.
  const all: PolicyRule[] = [];
  for (const rules of filled) for (const rule of rules) all.push(rule);
  return all;
}

type Info = NonNullable<ReturnType<typeof findResource>>;

/** Objects are immutable, so each is decoded once. A row that cannot be decoded gives undefined and grants nothing. */
function oncePerVersion<T>(read: (object: EncodedObject) => T): (object: EncodedObject) => T | undefined {
  const known = new WeakMap<EncodedObject, T | undefined>();
  return (object) => {
    if (known.has(object)) return known.get(object);
    try {
      known.set(object, read(object));
    } catch (error) {
      if (!isCorruptRow(error)) throw error;
      known.set(object, undefined);
    }
    return known.get(object);
  };
}

interface ReadRole {
  readonly rules: readonly PolicyRule[];
  /** Set only for aggregated roles. */
  readonly selectors: readonly LabelSelector[] | undefined;
}

function roleIn(role: EncodedObject): ReadRole {
  const { rules = [], aggregationRule } = typed<ClusterRole>(role.object());
  const selectors = aggregationRule === undefined ? undefined : (aggregationRule.clusterRoleSelectors ?? []);
  return { rules: rules.map(ruleOf), selectors };
}

function bindingIn(stored: EncodedObject): Binding {
  const { subjects = [], roleRef } = typed<RoleBinding>(stored.object());
  return { stored, roleRef, subjects: subjects.flatMap((subject) => keyOfSubject(subject, stored.namespace)) };
}

/** Service accounts are keyed by their user name. @returns no key for a subject that cannot match any user */
function keyOfSubject({ kind, name, namespace = "" }: Subject, own: string): readonly SubjectKey[] {
  if (kind === "User" || kind === "Group") return [{ kind, name }];
  const where = namespace === "" ? own : namespace;
  return kind === "ServiceAccount" && where !== "" ? [{ kind: "User", name: serviceAccountUserName(where, name) }] : [];
}

export function ruleOf({ verbs, apiGroups, resources, resourceNames, nonResourceURLs }: StoredRule): PolicyRule {
  return {
    verbs,
    ...(apiGroups === undefined ? {} : { apiGroups }),
    ...(resources === undefined ? {} : { resources }),
    ...(resourceNames === undefined ? {} : { resourceNames }),
    ...(nonResourceURLs === undefined ? {} : { nonResourceURLs }),
  };
}
