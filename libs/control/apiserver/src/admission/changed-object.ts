// Applies the mutations of webhooks and policies, which may see an object in another API version.
import {
  apiVersionOf,
  convertToVersion,
  defaultObject,
  readObject,
  type ResourceInfo,
  strategyFor,
} from "@triarch/api";
import {
  childOf,
  deepCopy,
  deepEqual,
  internalError,
  type JsonObject,
  type MutableObject,
  numberAt,
  objectAt,
  StatusError,
} from "@triarch/apimachinery";
import type { AdmissionRequest } from "./admission.ts";

/**
 * Mutates the object that a request writes, or its replica count for the scale subresource. Parameters and results are
 * as for `changeInPlace`.
 */
export function changeWritten(
  { resource, subresource }: AdmissionRequest,
  object: MutableObject,
  seen: ResourceInfo,
  change: (shown: JsonObject) => JsonObject,
): boolean {
  const access = subresource === "scale" ? strategyFor(resource).scale : undefined;
  if (access === undefined) return changeInPlace(object, resource, seen, change);
  const countOf = (scale: JsonObject): number => numberAt(objectAt(scale, "spec"), "replicas") ?? 0;
  const scale = access.get(object);
  const replicas = countOf(change(scale));
  if (replicas === countOf(scale)) return false;
  access.set(object, replicas);
  return true;
}

/**
 * Applies `change` to `object`, leaving it canonical, defaulted and in its original version.
 * @param seen the resource whose version `change` expects
 * @returns whether the object changed
 * @throws StatusError 500 if the result cannot be decoded
 */
function changeInPlace(
  object: MutableObject,
  own: ResourceInfo,
  seen: ResourceInfo,
  change: (shown: JsonObject) => JsonObject,
): boolean {
  const marked = (candidate: JsonObject, resource: ResourceInfo): JsonObject => ({
    ...candidate,
    kind: resource.kind,
    apiVersion: apiVersionOf(resource),
  });
  const { object: read, findings } = readObject(
    seen,
    change(marked(convertToVersion(object, apiVersionOf(seen)), seen)),
  );
  const wrong = findings.find(({ kind }) => kind === "wrongType");
  if (wrong?.kind === "wrongType") throw new StatusError(internalError(wrong.message));
  defaultObject(seen, read);
  const next = marked(convertToVersion(marked(read, seen), apiVersionOf(own)), own);
  if (deepEqual(next, marked(object, own))) return false;
  replaceContents(object, deepCopy(next));
  return true;
}

/** Callers hold references to the object and to its metadata, so both keep their identity. */
function replaceContents(target: MutableObject, source: MutableObject): void {
  const metadata = childOf(target, "metadata");
  const next = childOf(source, "metadata");
  for (const key of Object.keys(metadata)) Reflect.deleteProperty(metadata, key);
  for (const key of Object.keys(target)) Reflect.deleteProperty(target, key);
  Object.assign(target, source, { metadata: Object.assign(metadata, next) });
}
