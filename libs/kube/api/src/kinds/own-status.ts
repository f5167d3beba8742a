// Computes the conditions that the API server itself maintains: whether a definition's names are accepted, and whether
// a flow schema's priority level exists. The functions do no I/O. The caller watches the objects and writes the
// results.
import {
  childOf,
  deepCopy,
  deepCopyValue,
  deepEqual,
  isObject,
  type JsonObject,
  type JsonValue,
  listAt,
  type MutableObject,
  objectAt,
  ownField,
  textAt,
  timeText,
} from "@triarch/apimachinery";
import { approvalAnnotation, approvalOf, isEstablished, protectedGroup } from "./custom-resource-definitions.ts";

export interface Condition {
  readonly type: string;
  readonly status: "True" | "False";
  readonly reason: string;
  readonly message: string;
}

const singleNames = ["plural", "singular", "kind", "listKind"];
const namesAccepted = accept("NamesAccepted", "NoConflicts", "no conflicts found");

/**
 * Returns the definition with its accepted names and conditions. A name is accepted if no other definition of the group
 * has it. For a conflicting name, the previously accepted one is kept. An established definition stays established.
 *
 * @param others the definitions in the cluster, which may include this one and those of other groups
 */
export function acceptNames(definition: JsonObject, others: readonly JsonObject[], nowMs: number): MutableObject {
  const next = deepCopy(definition);
  const status = childOf(next, "status");
  const names = objectAt(objectAt(definition, "spec") ?? {}, "names") ?? {};
  const taken = namesTaken(definition, others);
  const accepted = objectAt(status, "acceptedNames") ?? {};
  const conflicts: Condition[] = [];
  const result: MutableObject = {};
  for (const [field, value] of Object.entries(names)) {
    const found = conflict(field, value ?? null, taken);
    if (found !== undefined) conflicts.push(found);
    const kept = found === undefined ? value : ownField(accepted, field);
    if (kept !== undefined) result[field] = deepCopyValue(kept);
  }
  status["acceptedNames"] = result;
  const problem = conflicts[0];
  setCondition(next, problem ?? namesAccepted, nowMs);
  if (!isEstablished(definition)) {
    const notEstablished = { type: "Established", status: "False", reason: "NotAccepted" } as const;
    setCondition(
      next,
      problem === undefined
        ? accept("Established", "InitialNamesAccepted", "the initial names have been accepted")
        : { ...notEstablished, message: "not all names are accepted" },
      nowMs,
    );
  }
  if (protectedGroup.test(groupOf(definition))) setCondition(next, approvalCondition(definition), nowMs);
  return next;
}

/** Whether a change or the deletion of `other` can change the result of `acceptNames` for `definition`. */
export function mayAffectNames(definition: JsonObject, other: JsonObject): boolean {
  if (groupOf(definition) !== groupOf(other)) return false;
  if (!hasCondition(definition, namesAccepted)) return true;
  const taken = namesTaken(definition, [other]);
  const names = objectAt(objectAt(definition, "spec") ?? {}, "names") ?? {};
  return Object.entries(names).some(([field, value]) => conflict(field, value ?? null, taken) !== undefined);
}

function approvalCondition(definition: JsonObject): Condition {
  const type = "KubernetesAPIApprovalPolicyConformant";
  const annotation = textAt(objectAt(objectAt(definition, "metadata") ?? {}, "annotations"), approvalAnnotation);
  const reject = (reason: string, message: string): Condition => ({ type, status: "False", reason, message });
  const rule = `protected groups must have approval annotation "${approvalAnnotation}"`;
  const link = "see https://github.com/kubernetes/enhancements/pull/1111";
  switch (approvalOf(definition)) {
    case "approved":
      return accept(type, "ApprovedAnnotation", `approved in ${annotation}`);
    case "bypassed":
      return reject("UnapprovedAnnotation", `not approved: ${JSON.stringify(annotation)}`);
    case "missing":
      return reject("MissingAnnotation", `${rule}, ${link}`);
    case "invalid":
      return reject("InvalidAnnotation", `${rule} with either a URL or a reason starting with "unapproved", ${link}`);
  }
}

export function accept(type: string, reason: string, message: string): Condition {
  return { type, status: "True", reason, message };
}

interface Taken {
  /** Plural, singular and short names must be unique together, because kubectl accepts each as a resource name. */
  readonly resources: ReadonlySet<string>;
  readonly kinds: ReadonlySet<string>;
}

function namesTaken(definition: JsonObject, others: readonly JsonObject[]): Taken {
  const [group, name] = [groupOf(definition), textAt(objectAt(definition, "metadata"), "name")];
  const accepted = others
    .filter((other) => groupOf(other) === group && textAt(objectAt(other, "metadata"), "name") !== name)
    .map((other) => objectAt(objectAt(other, "status") ?? {}, "acceptedNames") ?? {});
  const textsOf = (field: string): readonly string[] =>
    accepted.map((names) => textAt(names, field)).filter((text) => text !== "");
  const shortNames = accepted
    .flatMap((names) => listAt(names, "shortNames"))
    .filter((shortName) => typeof shortName === "string");
  return {
    resources: new Set([...textsOf("plural"), ...textsOf("singular"), ...shortNames]),
    kinds: new Set([...textsOf("kind"), ...textsOf("listKind")]),
  };
}

function groupOf(definition: JsonObject): string {
  return textAt(objectAt(definition, "spec"), "group");
}

function conflict(field: string, value: JsonValue, taken: Taken): Condition | undefined {
  const values = singleNames.includes(field) ? [value] : field === "shortNames" && Array.isArray(value) ? value : [];
  const space = field === "kind" || field === "listKind" ? taken.kinds : taken.resources;
  const found = values.filter(
    (candidate): candidate is string => typeof candidate === "string" && space.has(candidate),
  );
  if (found.length === 0) return undefined;
  const reason = `${field.charAt(0).toUpperCase()}${field.slice(1)}Conflict`;
  const message = found.map((name) => `${JSON.stringify(name)} is already in use`).join(", ");
  return { type: "NamesAccepted", status: "False", reason, message };
}

/** Sets one condition. Its transition time changes only if its status does. */
export function setCondition(object: MutableObject, wanted: Condition, nowMs: number): void {
  const status = childOf(object, "status");
  const conditions = listAt(status, "conditions").filter(isObject);
  const at = conditions.findIndex((condition) => textAt(condition, "type") === wanted.type);
  const before = conditions[at] ?? {};
  const same = textAt(before, "status") === wanted.status;
  const { type, status: state, reason, message } = wanted;
  const lastTransitionTime = same ? (before["lastTransitionTime"] ?? null) : timeText(nowMs);
  const next = { ...before, type, status: state, lastTransitionTime, reason, message };
  const all = at < 0 ? [...conditions, next] : conditions.with(at, next);
  status["conditions"] = all.map((condition) => deepCopy(condition));
}

/** Reports whether `object` already has the condition, ignoring the transition time. */
export function hasCondition(object: JsonObject, wanted: Condition): boolean {
  return listAt(objectAt(object, "status") ?? {}, "conditions")
    .filter(isObject)
    .some((condition) => {
      const { lastTransitionTime: _, ...withoutTime } = condition;
      return deepEqual(withoutTime, { ...wanted });
    });
}

/** Returns the Dangling condition, which is true if the flow schema's priority level does not exist. */
export function danglingCondition(flowSchema: JsonObject, levelExists: boolean): Condition {
  const spec = objectAt(flowSchema, "spec") ?? {};
  const name = JSON.stringify(textAt(objectAt(spec, "priorityLevelConfiguration"), "name"));
  const about = `This FlowSchema references the PriorityLevelConfiguration object named ${name}`;
  return levelExists
    ? { type: "Dangling", status: "False", reason: "Found", message: `${about} and it exists` }
    : { type: "Dangling", status: "True", reason: "NotFound", message: `${about} but there is no such object` };
}
