// What triarch's API server makes of an object: the steps of a write, run on a copy.
import {
  apiVersionOf,
  defaultObject,
  findingText,
  findKind,
  readObject,
  type ResourceInfo,
  resources,
  strategyFor,
  validateBounded,
} from "@triarch/api";
import {
  deepCopy,
  type FieldError,
  fieldErrorText,
  isList,
  isObject,
  type JsonObject,
  type JsonValue,
  objectAt,
  StatusError,
  textAt,
  withRaisedWorkLimits,
} from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import { metadataOf, type SourceObject } from "../source-object.ts";
import { cannotRun, needsChange, type Remark, unchanged } from "./findings.ts";
import { hasEnded } from "./workloads.ts";

/** No rule that the check runs depends on the time. */
const context = { nowMs: 0 };
/** An error can quote a whole container. */
const errorLengthMax = 300;
/** The field managers of the old control plane, which stays behind. */
const controlPlaneManager = /^(kube-|k3s|deploy@|helm-controller|api-priority-and-fairness)/;

export function apiRemarks(source: SourceObject, object: JsonObject): Remark[] {
  if (hasEnded(source) || !resources.some(({ group }) => group === source.group)) return [];
  const apiVersion = textAt(object, "apiVersion");
  const resource = findKind(apiVersion, source.kind);
  if (resource === undefined) return [unservedRemark(source, apiVersion)];
  const { object: stored, findings } = readObject(resource, object);
  // Components write the status again, and `selfLink` is not stored.
  const lost = findings.filter(({ path }) => !/^(status|metadata)\b/.test(path));
  defaultObject(resource, stored);
  return [
    ...lost.map((finding) => needsChange(`${findingText(finding)}; it has no effect here, so remove it`)),
    ...updateErrors(resource, stored).map((error) => needsChange(`every update is rejected until you fix ${error}`)),
    ...writerRemarks(source, resource),
  ];
}

function unservedRemark({ group, kind }: SourceObject, apiVersion: string): Remark {
  const served = resources.find((resource) => resource.group === group && resource.kind === kind);
  if (served === undefined) return cannotRun(`${apiVersion} ${kind} is not served`);
  return needsChange(`${apiVersion} is not served; after the move, create the object as ${apiVersionOf(served)}`);
}

/** Of an update that changes nothing. */
function updateErrors(resource: ResourceInfo, object: JsonObject): readonly string[] {
  const strategy = strategyFor(resource);
  // A row of a snapshot has no resourceVersion.
  const stored = { ...object, metadata: { ...objectAt(object, "metadata"), resourceVersion: "1" } };
  const next = deepCopy(stored);
  strategy.prepareForUpdate(next, stored, context);
  return errorsOf(() => strategy.validateUpdate(next, stored));
}

/** The object is served, but the program that wrote it may still use the earlier version. */
function writerRemarks(source: SourceObject, resource: ResourceInfo): Remark[] {
  return (metadataOf(source).managedFields ?? []).flatMap(({ manager = "", apiVersion = "" }) => {
    if (controlPlaneManager.test(manager) || findKind(apiVersion, source.kind) !== undefined) return [];
    const served = apiVersionOf(resource);
    return unchanged(
      `${manager} last wrote it as ${apiVersion}, which is not served; its next write must use ${served}`,
    );
  });
}

/** A stored template may have fields and values that a new pod may not. */
export function newPodRemarks(given: JsonObject): Remark[] {
  const resource = assertDefined(findKind("v1", "Pod"), "pods are served");
  const strategy = strategyFor(resource);
  const { object: before } = readObject(resource, given);
  const pod = deepCopy(before);
  strategy.prepareForCreate(pod, context);
  return [
    ...droppedPaths(before["spec"], pod["spec"], "spec").map((path) =>
      needsChange(`new pods lose ${path}, because its feature gate is off; remove it`),
    ),
    ...errorsOf(() => strategy.validateCreate(pod, context)).map((error) =>
      needsChange(`new pods are rejected until you fix ${error}`),
    ),
  ];
}

function droppedPaths(before: JsonValue | undefined, after: JsonValue | undefined, path: string): string[] {
  if (after === undefined) return before === undefined ? [] : [path];
  if (isList(before) && isList(after))
    return before.flatMap((item, index) => droppedPaths(item, after[index], `${path}[${index}]`));
  if (!isObject(before) || !isObject(after)) return [];
  return Object.entries(before).flatMap(([name, value]) => droppedPaths(value, after[name], `${path}.${name}`));
}

function errorsOf(validate: () => readonly FieldError[]): readonly string[] {
  try {
    return withRaisedWorkLimits(() => validateBounded(validate)).map((error) =>
      fieldErrorText(error).slice(0, errorLengthMax),
    );
  } catch (error) {
    if (error instanceof StatusError) return [`this: ${error.message}`];
    throw error;
  }
}
