// HorizontalPodAutoscalers are stored as autoscaling/v2. In v1 only the CPU target has a field. Other metrics, the
// scaling behavior, conditions and current metrics are kept in annotations as JSON.
//   v2: spec.metrics[cpu], spec.metrics[others…], spec.behavior, status.conditions, status.currentMetrics
//   v1: spec.targetCPUUtilizationPercentage, and the annotations metrics, behavior, conditions, current-metrics
import {
  childOf,
  deepCopy,
  exactJson,
  isList,
  isObject,
  type JsonObject,
  type JsonValue,
  listAt,
  type MutableObject,
  type MutableValue,
  numberAt,
  objectAt,
  ownField,
  textAt,
  parseUntrustedJson,
} from "@triarch/apimachinery";
import { prune } from "../structure/structure.ts";

export const storedAutoscalerVersion = "autoscaling/v2";
const served = "autoscaling/v1";
const typeNames = {
  [served]: "io.k8s.api.autoscaling.v1.HorizontalPodAutoscaler",
  [storedAutoscalerVersion]: "io.k8s.api.autoscaling.v2.HorizontalPodAutoscaler",
} as const;

const annotationPrefix = "autoscaling.alpha.kubernetes.io/";
const defaultCpuPercentage = 80;

/** Reports whether `convertAutoscaler` supports this version. */
export function isAutoscalerVersion(apiVersion: string): apiVersion is keyof typeof typeNames {
  return apiVersion === served || apiVersion === storedAutoscalerVersion;
}

/** Returns a converted copy. Malformed annotations are ignored, as in Kubernetes. */
export function convertAutoscaler(object: JsonObject, apiVersion: keyof typeof typeNames): JsonObject {
  const next = deepCopy(object);
  if (apiVersion === served) toServed(next);
  else toStored(next);
  next["apiVersion"] = apiVersion;
  return prune(typeNames[apiVersion], next);
}

/** Sets the default CPU target on a v1 object that specifies no metric, in place. */
export function defaultCpuTarget(object: MutableObject): void {
  const spec = childOf(object, "spec");
  if (numberAt(spec, "targetCPUUtilizationPercentage") !== undefined) return;
  const annotations = objectAt(objectAt(object, "metadata") ?? {}, "annotations");
  if (listsObjects(readJson(textAt(annotations, `${annotationPrefix}metrics`))).length > 0) return;
  spec["targetCPUUtilizationPercentage"] = defaultCpuPercentage;
}

function toServed(object: MutableObject): void {
  const spec = childOf(object, "spec");
  const status = childOf(object, "status");
  const notes: Record<string, JsonValue> = {};
  const others = listAt(spec, "metrics").filter(isObject);
  const cpu = others.findIndex((metric) => cpuPercentage(metric, "target") !== undefined);
  const target = cpu < 0 ? undefined : cpuPercentage(others.splice(cpu, 1)[0] ?? {}, "target");
  if (target !== undefined) spec["targetCPUUtilizationPercentage"] = target;
  if (others.length > 0) notes["metrics"] = others.map((metric) => renameMetric(metric, "target", flatten));
  const behavior = objectAt(spec, "behavior");
  if (behavior !== undefined) notes["behavior"] = goBehavior(behavior);
  const measured = listAt(status, "currentMetrics").filter(isObject);
  const current = measured.map((metric) => cpuPercentage(metric, "current")).find((value) => value !== undefined);
  if (current !== undefined) status["currentCPUUtilizationPercentage"] = current;
  if (measured.length > 0) {
    notes["current-metrics"] = measured.map((metric) => renameMetric(metric, "current", flatten));
  }
  if (listAt(status, "conditions").length > 0) notes["conditions"] = listAt(status, "conditions");
  for (const field of ["metrics", "behavior"]) delete spec[field];
  for (const field of ["currentMetrics", "conditions"]) delete status[field];
  if (Object.keys(notes).length === 0) return;
  const annotations = childOf(childOf(object, "metadata"), "annotations");
  for (const [name, value] of Object.entries(notes)) annotations[annotationPrefix + name] = exactJson(value);
}

function toStored(object: MutableObject): void {
  defaultCpuTarget(object);
  const spec = childOf(object, "spec");
  const status = childOf(object, "status");
  const [metrics, behavior, measured, conditions] = takeNotes(object);
  const target = numberAt(spec, "targetCPUUtilizationPercentage");
  const others = listsObjects(metrics).map((metric) => renameMetric(metric, "target", unflatten));
  spec["metrics"] = [...(target === undefined ? [] : [cpuMetric(target)]), ...others];
  if (isObject(behavior)) spec["behavior"] = schemaBehavior(behavior);
  const averageUtilization = numberAt(status, "currentCPUUtilizationPercentage");
  if (averageUtilization !== undefined) {
    status["currentMetrics"] = [{ type: "Resource", resource: { name: "cpu", current: { averageUtilization } } }];
  }
  if (isList(measured)) {
    status["currentMetrics"] = listsObjects(measured).map((metric) => renameMetric(metric, "current", unflatten));
  }
  if (isList(conditions)) status["conditions"] = listsObjects(conditions).map(deepCopy);
  delete spec["targetCPUUtilizationPercentage"];
  delete status["currentCPUUtilizationPercentage"];
}

/** Removes the annotations that encode v2 fields from the object, and returns their parsed values. */
function takeNotes(object: MutableObject): readonly (JsonValue | undefined)[] {
  const metadata = childOf(object, "metadata");
  const annotations = childOf(metadata, "annotations");
  const notes = ["metrics", "behavior", "current-metrics", "conditions"].map((name) => {
    const text = textAt(annotations, annotationPrefix + name);
    delete annotations[annotationPrefix + name];
    return readJson(text);
  });
  if (Object.keys(annotations).length === 0) delete metadata["annotations"];
  return notes;
}

function readJson(text: string): JsonValue | undefined {
  try {
    return text === "" ? undefined : (parseUntrustedJson(text) as JsonValue);
  } catch {
    return undefined;
  }
}

function listsObjects(value: JsonValue | undefined): readonly JsonObject[] {
  return isList(value) ? value.filter(isObject) : [];
}

type Reading = "target" | "current";

/** Returns the target or current utilization if the metric is the CPU resource metric. */
function cpuPercentage(metric: JsonObject, reading: Reading): number | undefined {
  const resource = objectAt(metric, "resource");
  if (textAt(metric, "type") !== "Resource" || textAt(resource, "name") !== "cpu") return undefined;
  return numberAt(objectAt(resource ?? {}, reading), "averageUtilization");
}

function cpuMetric(percentage: number): MutableObject {
  const target = { type: "Utilization", averageUtilization: percentage };
  return { type: "Resource", resource: { name: "cpu", target } };
}

/** The fields that hold a metric's source. A metric of type `Pods` uses `pods`, for example. */
const sources = ["object", "pods", "resource", "containerResource", "external"];

function renameMetric(
  metric: JsonObject,
  reading: Reading,
  rename: (name: string, source: JsonObject, reading: Reading) => MutableObject,
): MutableObject {
  const next: MutableObject = { type: textAt(metric, "type") };
  for (const name of sources) {
    const source = objectAt(metric, name);
    if (source !== undefined) next[name] = rename(name, source, reading);
  }
  return next;
}

/** Maps the v2 names of a metric's values to the v1 names, which start with `target` or `current`. */
function valueNames(name: string, reading: Reading): readonly (readonly [v2: string, v1: string])[] {
  return [
    ["value", `${reading}Value`],
    // Only the average value of an Object metric has no prefix.
    ["averageValue", name === "object" ? "averageValue" : `${reading}AverageValue`],
    ["averageUtilization", `${reading}AverageUtilization`],
  ];
}

function flatten(name: string, source: JsonObject, reading: Reading): MutableObject {
  const flat: MutableObject = {};
  const metric = objectAt(source, "metric");
  const described = objectAt(source, "describedObject");
  const selector = objectAt(metric ?? {}, "selector");
  if (described !== undefined) flat["target"] = deepCopy(described);
  if (metric !== undefined) flat["metricName"] = textAt(metric, "name");
  if (selector !== undefined) flat[name === "external" ? "metricSelector" : "selector"] = deepCopy(selector);
  for (const field of ["name", "container"]) if (textAt(source, field) !== "") flat[field] = textAt(source, field);
  const values = objectAt(source, reading) ?? {};
  for (const [from, to] of valueNames(name, reading)) copyTo(flat, to, ownField(values, from));
  // v1 cannot omit the average value of the other sources, and writes it after the utilization.
  if (reading !== "current" || name === "object" || name === "external") return flat;
  const { currentAverageValue = "0", ...rest } = flat;
  return { ...rest, currentAverageValue };
}

function unflatten(name: string, flat: JsonObject, reading: Reading): MutableObject {
  const source: MutableObject = {};
  const described = objectAt(flat, "target");
  const selector = objectAt(flat, name === "external" ? "metricSelector" : "selector");
  if (described !== undefined) source["describedObject"] = deepCopy(described);
  if (ownField(flat, "metricName") !== undefined) {
    source["metric"] = {
      name: textAt(flat, "metricName"),
      ...(selector === undefined ? {} : { selector: deepCopy(selector) }),
    };
  }
  for (const field of ["name", "container"]) if (textAt(flat, field) !== "") source[field] = textAt(flat, field);
  const values: MutableObject = {};
  for (const [to, from] of valueNames(name, reading)) copyTo(values, to, ownField(flat, from));
  const type = ["averageUtilization", "averageValue", "value"].find((field) => field in values) ?? "value";
  const typeNamesOf: Readonly<Record<string, string>> = {
    averageUtilization: "Utilization",
    averageValue: "AverageValue",
    value: "Value",
  };
  if (reading === "target") values["type"] = typeNamesOf[type] ?? "";
  source[reading] = values;
  return source;
}

function copyTo(target: MutableObject, key: string, value: JsonValue | undefined): void {
  if (value !== undefined && value !== null) target[key] = value as MutableValue;
}

/** The annotation holds Go's internal struct, so field names are capitalized and no field is omitted. */
function goBehavior(behavior: JsonObject): JsonObject {
  const rules = (name: string): JsonValue => {
    const found = objectAt(behavior, name);
    if (found === undefined) return null;
    const policies = listAt(found, "policies").filter(isObject);
    return {
      StabilizationWindowSeconds: numberAt(found, "stabilizationWindowSeconds") ?? null,
      SelectPolicy: ownField(found, "selectPolicy") ?? null,
      Policies: policies.map((policy) => ({
        Type: textAt(policy, "type"),
        Value: numberAt(policy, "value") ?? 0,
        PeriodSeconds: numberAt(policy, "periodSeconds") ?? 0,
      })),
      Tolerance: ownField(found, "tolerance") ?? null,
    };
  };
  return { ScaleUp: rules("scaleUp"), ScaleDown: rules("scaleDown") };
}

function schemaBehavior(go: JsonObject): MutableObject {
  const lowerFirst = (value: JsonValue): MutableValue => {
    if (isList(value)) return value.map(lowerFirst);
    if (!isObject(value)) return value;
    const present = Object.entries(value).filter(([, field]) => field !== null && field !== undefined);
    return Object.fromEntries(
      present.map(([key, field]) => [key.charAt(0).toLowerCase() + key.slice(1), lowerFirst(field ?? null)]),
    );
  };
  return lowerFirst(go) as MutableObject;
}
