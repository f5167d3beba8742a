// The scale subresource of workloads, and the status validation that they share.
import {
  carryField,
  childOf,
  type FieldError,
  invalid,
  type JsonObject,
  type LabelSelector,
  labelSelectorMatcher,
  type MutableObject,
  numberAt,
  objectAt,
  semanticEqual,
  typed,
} from "@triarch/apimachinery";
import { checkNonNegative, type Errors, immutable } from "../validation/basics.ts";
import type { ScaleAccess } from "../schema/strategy.ts";

/** The scale subresource of any kind with `spec.replicas`, `status.replicas` and a label selector. */
export const replicaScale: ScaleAccess = {
  get: (object) => {
    const metadata = objectAt(object, "metadata") ?? {};
    const spec = objectAt(object, "spec") ?? {};
    const selector = objectAt(spec, "selector");
    const shown: MutableObject = {};
    for (const key of ["name", "namespace", "uid", "resourceVersion", "creationTimestamp"])
      carryField(shown, metadata, key);
    const replicas = numberAt(spec, "replicas") ?? 0;
    const text = selector === undefined ? "" : labelSelectorMatcher(typed<LabelSelector>(selector)).toString();
    return {
      kind: "Scale",
      apiVersion: "autoscaling/v1",
      metadata: shown,
      spec: replicas === 0 ? {} : { replicas },
      status: {
        replicas: numberAt(objectAt(object, "status"), "replicas") ?? 0,
        ...(text === "" ? {} : { selector: text }),
      },
    };
  },
  set: (object, replicas) => {
    childOf(object, "spec")["replicas"] = replicas;
  },
};

export function selectorChange(next: JsonObject, old: JsonObject): readonly FieldError[] {
  const [selector, before] = [
    objectAt(objectAt(next, "spec") ?? {}, "selector"),
    objectAt(objectAt(old, "spec") ?? {}, "selector"),
  ];
  return semanticEqual(selector, before) ? [] : [immutable("spec.selector", selector)];
}

/** Rejects negative counts in a status. */
export function statusCounts(object: JsonObject, fields: readonly string[]): readonly FieldError[] {
  const errors: Errors = [];
  const status = objectAt(object, "status");
  for (const field of fields) checkNonNegative(errors, `status.${field}`, numberAt(status, field));
  return errors;
}

/** No count may exceed `replicas`, and `availableReplicas` may not exceed `readyReplicas`. */
export function statusOrder(
  object: JsonObject,
  sorts: readonly string[],
  readyName = "readyReplicas",
): readonly FieldError[] {
  const status = objectAt(object, "status");
  const count = (field: string): number => numberAt(status, field) ?? 0;
  const pairs = [...sorts.map((sort) => [sort, "replicas"] as const), ["availableReplicas", "readyReplicas"] as const];
  return pairs
    .filter(([field, bound]) => count(field) > count(bound))
    .map(([field, bound]) =>
      invalid(
        `status.${field}`,
        count(field),
        `cannot be greater than ${bound === "replicas" ? "status.replicas" : readyName}`,
      ),
    );
}

/** `collisionCount`, which keeps revision names unique, must not decrease. */
export function collisionChange(next: JsonObject, old: JsonObject): readonly FieldError[] {
  const [count, before] = [next, old].map((object) => numberAt(objectAt(object, "status"), "collisionCount"));
  if (before === undefined || (count !== undefined && count >= before)) return [];
  return [invalid("status.collisionCount", count ?? 0, "cannot be decremented")];
}
