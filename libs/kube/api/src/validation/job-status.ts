// Validates a Job's status. Any controller may manage a Job, so the API server enforces the lifecycle: a finished Job
// stays finished, and counts do not decrease. Most rules apply only to changed fields, because the status may briefly
// disagree with a changed spec.
import {
  duplicate,
  type FieldError,
  invalid,
  invalidAltogether,
  type JobSpec,
  type JobStatus,
  type JsonObject,
  objectAt,
  ownField,
  required,
  semanticEqual,
  typed,
} from "@triarch/apimachinery";
import { checkNonNegative, type Errors, immutable } from "./basics.ts";
import { goStruct } from "./changes.ts";
import { countIndexes, overlappingIndex } from "./job-indexes.ts";

type Status = Partial<JobStatus>;
type ConditionType = "Complete" | "Failed" | "FailureTarget" | "SuccessCriteriaMet" | "Suspended";

/** A Job's spec with its new and old status. */
interface Change {
  readonly spec: Partial<JobSpec>;
  /** The new status and the old one, as documents. */
  readonly documents: readonly [JsonObject, JsonObject];
  readonly status: Status;
  readonly before: Status;
}

const isIndexed = (spec: Partial<JobSpec>): boolean => spec.completionMode === "Indexed";

function holds(status: Status, type: ConditionType, value = "True"): boolean {
  return (status.conditions ?? []).some((condition) => condition.type === type && condition.status === value);
}

const isFinished = (status: Status): boolean => holds(status, "Complete") || holds(status, "Failed");

export function validateJobStatus(next: JsonObject, old: JsonObject): readonly FieldError[] {
  const documents = [objectAt(next, "status") ?? {}, objectAt(old, "status") ?? {}] as const;
  const change: Change = {
    spec: typed<Partial<JobSpec>>(objectAt(next, "spec") ?? {}),
    documents,
    status: typed<Status>(documents[0]),
    before: typed<Status>(documents[1]),
  };
  const errors: Errors = [];
  for (const field of ["active", "succeeded", "failed", "ready", "terminating"] as const) {
    checkNonNegative(errors, `status.${field}`, change.status[field]);
  }
  checkUncounted(errors, change.status);
  checkOutcome(errors, change);
  checkFinished(errors, change);
  checkIndexes(errors, change);
  checkCounts(errors, change);
  checkCriteria(errors, change);
  checkCourse(errors, change);
  return errors;
}

function checkUncounted(errors: Errors, { uncountedTerminatedPods: pods = {} }: Status): void {
  const seen = new Set<string>();
  for (const field of ["succeeded", "failed"] as const) {
    (pods[field] ?? []).forEach((uid, i) => {
      const path = `status.uncountedTerminatedPods.${field}[${i}]`;
      if (uid === "") errors.push(invalid(path, uid, "must not be empty"));
      else if (seen.has(uid)) errors.push(duplicate(path, uid));
      seen.add(uid);
    });
  }
}

const changedFor = ({ status, before }: Change, ...types: readonly ConditionType[]): boolean =>
  types.some((type) => holds(status, type) !== holds(before, type));

function fieldChanged({ documents: [next, old] }: Change, ...fields: readonly (keyof JobStatus)[]): boolean {
  return fields.some((field) => !semanticEqual(ownField(next, field), ownField(old, field)));
}

function checkOutcome(errors: Errors, change: Change): void {
  const { status } = change;
  const { completionTime, startTime } = status;
  const [complete, failed] = [holds(status, "Complete"), holds(status, "Failed")];
  const clash = (text: string): number => errors.push(invalidAltogether("status.conditions", text));
  if (complete && failed && changedFor(change, "Complete", "Failed")) {
    clash("cannot set Complete=True and Failed=true conditions");
  }
  if (complete && holds(status, "FailureTarget") && changedFor(change, "Complete", "FailureTarget")) {
    clash("cannot set Complete=True and FailureTarget=true conditions");
  }
  if (changedFor(change, "Complete") || fieldChanged(change, "completionTime")) {
    if (completionTime !== undefined && !complete) {
      const text = "cannot set completionTime when there is no Complete=True condition";
      errors.push(invalid("status.completionTime", completionTime, text));
    }
    if (completionTime === undefined && complete) {
      errors.push(required("status.completionTime", "completionTime is required for Complete jobs"));
    }
  }
  if (completionTime !== undefined && startTime !== undefined && fieldChanged(change, "startTime", "completionTime")) {
    // Both times are in canonical form, so they can be compared as strings.
    if (completionTime < startTime) {
      errors.push(invalid("status.completionTime", completionTime, "must be equal to or after `startTime`"));
    }
  }
  if (failed && !holds(status, "FailureTarget")) {
    if (changedFor(change, "Failed") || fieldChanged(change, "failedIndexes")) {
      clash("cannot set Failed=True condition without the FailureTarget=true condition");
    }
  }
  if (complete && !holds(status, "SuccessCriteriaMet") && changedFor(change, "Complete", "SuccessCriteriaMet")) {
    clash("cannot set Complete=True condition without the SuccessCriteriaMet=true condition");
  }
}

function checkFinished(errors: Errors, change: Change): void {
  const { spec, status, before } = change;
  if (!isFinished(status)) return;
  const { active = 0, uncountedTerminatedPods: pods } = status;
  const isNews = !isFinished(before);
  if (active > 0 && (isNews || fieldChanged(change, "active"))) {
    errors.push(invalid("status.active", active, "active>0 is invalid for finished job"));
  }
  const neverRuns = spec.suspend === true && spec.completions === 0;
  if (status.startTime === undefined && (isNews || fieldChanged(change, "startTime")) && !neverRuns) {
    errors.push(required("status.startTime", "startTime is required for finished job"));
  }
  const uncounted = (pods?.succeeded ?? []).length + (pods?.failed ?? []).length;
  if (uncounted > 0 && (isNews || fieldChanged(change, "uncountedTerminatedPods"))) {
    const shown = goStruct("io.k8s.api.batch.v1.UncountedTerminatedPods", { ...pods });
    errors.push(invalid("status.uncountedTerminatedPods", shown, "must be empty for finished job"));
  }
}

function checkIndexes(errors: Errors, change: Change): void {
  const { spec, status } = change;
  const { completedIndexes = "", failedIndexes } = status;
  const [newCompleted, newFailed] = [fieldChanged(change, "completedIndexes"), fieldChanged(change, "failedIndexes")];
  const { completions, backoffLimitPerIndex } = spec;
  const read = (field: "completedIndexes" | "failedIndexes", text: string): void => {
    const counted = countIndexes(text, completions ?? 0);
    if (typeof counted === "number") return;
    errors.push(invalid(`status.${field}`, text, `error parsing ${field}: ${counted.why}`));
  };
  if (newCompleted && completions !== undefined) read("completedIndexes", completedIndexes);
  if (newFailed && failedIndexes !== undefined && completions !== undefined && backoffLimitPerIndex !== undefined) {
    read("failedIndexes", failedIndexes);
  }
  if (newCompleted && completedIndexes !== "" && !isIndexed(spec)) {
    const text = "cannot set non-empty completedIndexes when non-indexed completion mode";
    errors.push(invalid("status.completedIndexes", completedIndexes, text));
  }
  if (failedIndexes === undefined) return;
  if (newFailed && backoffLimitPerIndex === undefined) {
    const text = "cannot set non-null failedIndexes when backoffLimitPerIndex is null";
    errors.push(invalid("status.failedIndexes", failedIndexes, text));
  }
  if (completions === undefined || !(newCompleted || newFailed)) return;
  const index = overlappingIndex(completedIndexes, failedIndexes, completions);
  if (index === undefined) return;
  const text = `failedIndexes and completedIndexes overlap at index: ${index}`;
  errors.push(invalid("status.failedIndexes", failedIndexes, text));
}

function checkCounts(errors: Errors, change: Change): void {
  const { status, before } = change;
  const { terminating = 0, ready, active = 0 } = status;
  if (terminating > 0 && isFinished(status) && (!isFinished(before) || fieldChanged(change, "terminating"))) {
    errors.push(invalid("status.terminating", terminating, "terminating>0 is invalid for finished job"));
  }
  if (ready !== undefined && ready > active && fieldChanged(change, "ready", "active")) {
    errors.push(invalid("status.ready", ready, "cannot set more ready pods than active"));
  }
}

function checkCriteria(errors: Errors, { spec, status }: Change): void {
  const met = holds(status, "SuccessCriteriaMet");
  const clash = (text: string): number => errors.push(invalidAltogether("status.conditions", text));
  if (met && holds(status, "Failed")) clash("cannot set SuccessCriteriaMet=True and Failed=true conditions");
  if (met && holds(status, "FailureTarget")) {
    clash("cannot set SuccessCriteriaMet=True and FailureTarget=true conditions");
  }
  if (spec.successPolicy !== undefined && !met && holds(status, "Complete")) {
    clash("cannot set Complete=True for Job with SuccessPolicy unless SuccessCriteriaMet=True");
  }
}

/** Rejects updates that revert a terminal condition, a counter or a timestamp. */
function checkCourse(errors: Errors, change: Change): void {
  const { spec, status, before } = change;
  const clash = (text: string): number => errors.push(invalidAltogether("status.conditions", text));
  for (const type of ["Failed", "Complete", "FailureTarget"] as const) {
    if (holds(before, type) && !holds(status, type)) clash(`cannot disable the terminal ${type}=True condition`);
  }
  // An elastic Indexed Job that is scaled down may lose indexes that had succeeded.
  const shrinks = isIndexed(spec) && spec.completions === spec.parallelism;
  for (const field of ["failed", "succeeded"] as const) {
    const count = status[field] ?? 0;
    if (count < (before[field] ?? 0) && !(field === "succeeded" && shrinks)) {
      errors.push(invalid(`status.${field}`, count, `cannot decrease the ${field} counter`));
    }
  }
  const { completionTime, startTime } = status;
  if (completionTime !== undefined && before.completionTime !== undefined && completionTime !== before.completionTime) {
    errors.push(immutable("status.completionTime", completionTime));
  }
  const resumes = holds(before, "Suspended") && holds(status, "Suspended", "False");
  if (before.startTime !== undefined && before.startTime !== startTime && !resumes && spec.suspend !== true) {
    errors.push(invalid("status.startTime", startTime, "field is immutable for unsuspended job once set"));
  }
  const [met, wasMet] = [holds(status, "SuccessCriteriaMet"), holds(before, "SuccessCriteriaMet")];
  if (wasMet && !met) clash("cannot disable the SuccessCriteriaMet=True condition");
  if (holds(before, "Complete") && !wasMet && met) {
    clash("cannot set SuccessCriteriaMet=True for Job already has Complete=true conditions");
  }
}
