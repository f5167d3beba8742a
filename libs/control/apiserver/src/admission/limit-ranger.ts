// LimitRanger: applies a namespace's default requests and limits to containers, and rejects pods and claims outside its
// LimitRanges. The limits are checked on create and on resize.
import { findResource } from "@triarch/api";
import {
  childOf,
  isObject,
  type JsonObject,
  type LimitRange,
  type LimitRangeItem,
  listAt,
  type MutableObject,
  objectAt,
  textAt,
  typed,
} from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import type { ResourceStore } from "@triarch/api-storage";
import { type AdmissionPlugin, type AdmissionRequest, isCore, forbiddenError } from "./admission.ts";
import { configuredObjects } from "./configured.ts";
import { claimViolations, podViolations } from "./limit-checks.ts";

const annotation = "kubernetes.io/limit-ranger";

export function limitRanger(store: ResourceStore): AdmissionPlugin {
  const limitRanges = assertDefined(findResource("", "v1", "limitranges"), "limit ranges are not served");
  const rangesOf = configuredObjects(store, limitRanges);

  /** The limits of each LimitRange. Cost: O(limit ranges of the namespace), from the cache. */
  const limitsIn = async (namespace: string): Promise<readonly (readonly LimitRangeItem[])[]> => {
    const items = await rangesOf(namespace);
    return items.map((item) => typed<LimitRange>(item.object()).spec?.limits ?? []);
  };

  const setDefaults = async ({ namespace, pause }: AdmissionRequest, pod: MutableObject): Promise<void> => {
    for (const limits of await limitsIn(namespace)) await defaultRequirements(pod, limits, pause);
  };

  const validate = async (request: AdmissionRequest, object: JsonObject): Promise<void> => {
    const ofPod = request.resource.resource === "pods";
    const read = { spec: object["spec"] };
    for (const limits of await limitsIn(request.namespace)) {
      if (request.pause !== undefined) await request.pause();
      const found = [...new Set(ofPod ? podViolations(typed(read), limits) : claimViolations(typed(read), limits))];
      if (found.length > 0)
        throw forbiddenError(request, object, found.length === 1 ? found.join() : `[${found.join(", ")}]`);
    }
  };

  return {
    name: "LimitRanger",
    admitCreate: async (request) => {
      if (isCore(request, "pods")) await setDefaults(request, request.object);
    },
    admitUpdate: async (request, next, old) => {
      if (isResize(request) && !isDeleted(old)) await setDefaults(request, next);
    },
    validateCreate: async (request) => {
      if (isCore(request, "pods") || isCore(request, "persistentvolumeclaims")) await validate(request, request.object);
    },
    validateUpdate: async (request, next, old) => {
      if ((isResize(request) || isCore(request, "persistentvolumeclaims")) && !isDeleted(old)) {
        await validate(request, next);
      }
    },
  };
}

function isResize({ resource, subresource }: AdmissionRequest): boolean {
  return resource.group === "" && resource.resource === "pods" && subresource === "resize";
}

function isDeleted(object: JsonObject): boolean {
  return textAt(objectAt(object, "metadata"), "deletionTimestamp") !== "";
}

/** Records the applied defaults in an annotation. */
async function defaultRequirements(
  pod: MutableObject,
  limits: readonly LimitRangeItem[],
  pause: AdmissionRequest["pause"],
): Promise<void> {
  const ofContainers = limits.filter(({ type }) => type === "Container");
  const defaults = {
    request: Object.assign({}, ...ofContainers.map(({ defaultRequest }) => defaultRequest)) as Amounts,
    limit: Object.assign({}, ...ofContainers.map((limit) => limit.default)) as Amounts,
  };
  const spec = childOf(pod, "spec");
  const changes: string[] = [];
  for (const [list, what] of [
    ["containers", "container"],
    ["initContainers", "init container"],
  ] as const) {
    for (const container of listAt(spec, list).filter(isObject) as MutableObject[]) {
      const paused = pause?.();
      if (paused !== undefined) await paused;
      for (const part of ["request", "limit"] as const) {
        const set = setMissing(container, `${part}s`, defaults[part]);
        if (set.length > 0) changes.push(`${set.join(", ")} ${part} for ${what} ${textAt(container, "name")}`);
      }
    }
  }
  if (changes.length === 0) return;
  childOf(childOf(pod, "metadata"), "annotations")[annotation] = `LimitRanger plugin set: ${changes.join("; ")}`;
}

type Amounts = Readonly<Record<string, string>>;

/** @returns the sorted names of the resources that were defaulted */
function setMissing(container: MutableObject, part: "requests" | "limits", defaults: Amounts): readonly string[] {
  const given = objectAt(objectAt(container, "resources") ?? {}, part) ?? {};
  const missing = Object.keys(defaults)
    .filter((name) => given[name] === undefined)
    .sort();
  if (missing.length === 0) return missing;
  const amounts = childOf(childOf(container, "resources"), part);
  for (const name of missing) amounts[name] = defaults[name];
  return missing;
}
