// Adds missing default roles, bindings, rules and subjects. What an administrator added is kept.
import { isDeepStrictEqual } from "node:util";
import { type JsonObject, timeText, typed } from "@triarch/apimachinery";
import { missingRights } from "@triarch/auth";
import { ruleOf } from "../identity/stored-roles.ts";
import type { Registry } from "../registry/registry.ts";
import { type Decide, StorageError } from "@triarch/api-storage";
import { resourceOf } from "./bootstrap.ts";
import { rbacGroup } from "./role-notation.ts";
import { autoUpdateAnnotation, defaultRbacObjects, type RbacObject } from "./roles.ts";

/**
 * Compares against the loaded caches and sends all writes at once, so they share consensus rounds and an unchanged
 * cluster costs none. Admission is bypassed, so a broken webhook cannot block a start.
 */
export async function reconcileRoles(registry: Registry): Promise<void> {
  await Promise.all(defaultRbacObjects().map((wanted) => reconcile(registry, wanted)));
}

async function reconcile({ store, clock, newUid }: Registry, wanted: RbacObject): Promise<void> {
  const resource = resourceOf(rbacGroup, "v1", `${wanted.kind.toLowerCase()}s`);
  const key = { namespace: wanted.metadata?.namespace ?? "", name: wanted.metadata?.name ?? "" };
  const decide: Decide = (stored) => {
    const current = stored === undefined ? undefined : typed<RbacObject>(stored.object());
    const next =
      current === undefined
        ? { ...wanted, metadata: { ...wanted.metadata, uid: newUid(), creationTimestamp: timeText(clock.nowMs()) } }
        : merged(current, wanted);
    return isDeepStrictEqual(next, current) ? { kind: "none" } : { kind: "put", object: next as unknown as JsonObject };
  };
  try {
    if ((await decide(store.peek(resource, key))).kind === "put")
      await store.update(resource, key, decide, { createIfAbsent: true });
  } catch (error) {
    // The server must start so that the object can be repaired; reading it reports the damage.
    if (!(error instanceof StorageError) || error.failure.code !== "corrupt") throw error;
  }
}

function merged(current: RbacObject, wanted: RbacObject): RbacObject {
  if (current.metadata?.annotations?.[autoUpdateAnnotation] === "false") return current;
  const metadata = {
    ...current.metadata,
    labels: { ...wanted.metadata?.labels, ...current.metadata?.labels },
    annotations: { ...wanted.metadata?.annotations, ...current.metadata?.annotations },
  };
  // Subjects that were bound to another role must not inherit this one.
  if (!isDeepStrictEqual(current.roleRef, wanted.roleRef)) return { ...wanted, metadata };
  if (wanted.subjects !== undefined)
    return { ...current, metadata, subjects: union(current.subjects, wanted.subjects) };
  if (wanted.aggregationRule !== undefined) {
    const clusterRoleSelectors = union(
      current.aggregationRule?.clusterRoleSelectors,
      wanted.aggregationRule.clusterRoleSelectors,
    );
    return { ...current, metadata, aggregationRule: { clusterRoleSelectors } };
  }
  if (wanted.rules === undefined || isDeepStrictEqual(current.rules, wanted.rules)) return { ...current, metadata };
  const held = (current.rules ?? []).map(ruleOf);
  const missing = wanted.rules.filter((rule) => missingRights(held, [ruleOf(rule)]).length > 0);
  return { ...current, metadata, rules: union(held, missing) };
}

function union<T>(current: readonly T[] = [], wanted: readonly T[] = []): T[] {
  return [...current, ...wanted.filter((item) => !current.some((other) => isDeepStrictEqual(item, other)))];
}
