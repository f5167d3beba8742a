// Finds the built-in flow schemas and priority levels that must be restored to their defaults. Mandatory objects
// (exempt, catch-all) are always restored, because the server depends on them. Suggested objects are restored while
// their auto-update annotation is "true". An object without the annotation is restored only if it was never edited.
import {
  childOf,
  deepCopy,
  deepEqual,
  type JsonObject,
  type MutableObject,
  numberAt,
  objectAt,
  textAt,
} from "@triarch/apimachinery";
import { exemptName } from "@triarch/flow-control";
import { mandatoryNames } from "./built-in-configuration.ts";

const autoUpdateAnnotation = "apf.kubernetes.io/autoupdate-spec";

export interface RepairPlan {
  readonly isMissing: boolean;
  /** The names of the objects that `corrected` would change. */
  readonly drifted: readonly string[];
}

/** @param builtIn the desired objects, with defaults applied */
export function planRepair(builtIn: readonly JsonObject[], stored: readonly JsonObject[]): RepairPlan {
  const byName = new Map(stored.map((object) => [nameOf(object), object]));
  return {
    isMissing: builtIn.some((object) => !byName.has(nameOf(object))),
    drifted: builtIn.flatMap((object) => {
      const name = nameOf(object);
      const found = byName.get(name);
      return found === undefined || deepEqual(corrected(object, found), found) ? [] : [name];
    }),
  };
}

/** Returns the desired state of a stored object. */
export function corrected(builtIn: JsonObject, stored: JsonObject): MutableObject {
  const next = deepCopy(stored);
  const isKept = mandatoryNames.has(nameOf(builtIn)) || isOurs(stored);
  const annotations = childOf(childOf(next, "metadata"), "annotations");
  annotations[autoUpdateAnnotation] = String(isKept);
  if (isKept) next["spec"] = deepCopy(specFor(builtIn, stored));
  return next;
}

function isOurs(stored: JsonObject): boolean {
  const metadata = objectAt(stored, "metadata") ?? {};
  const autoUpdate = textAt(objectAt(metadata, "annotations"), autoUpdateAnnotation);
  if (autoUpdate === "true" || autoUpdate === "false") return autoUpdate === "true";
  return numberAt(metadata, "generation") === 1;
}

/** Administrators may edit `spec.exempt` of the exempt level, so it is preserved. */
function specFor(builtIn: JsonObject, stored: JsonObject): JsonObject {
  const spec = objectAt(builtIn, "spec") ?? {};
  const exempt = objectAt(objectAt(stored, "spec") ?? {}, "exempt");
  const hasOwn = nameOf(builtIn) === exemptName && spec["type"] === "Exempt" && exempt !== undefined;
  return hasOwn ? { ...spec, exempt } : spec;
}

function nameOf(object: JsonObject): string {
  return textAt(objectAt(object, "metadata"), "name");
}
