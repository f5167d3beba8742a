// Most resources are stored in the version they are served in. Events are served by two groups over one storage, and
// HorizontalPodAutoscalers in two versions: one form is stored, the other is converted on the way in and out.
import {
  apiVersionOf,
  convertToVersion,
  type CustomType,
  findKind,
  type ResourceInfo,
  storageApiVersion,
} from "@triarch/api";
import { type EncodedObject, uidOf } from "@triarch/api-storage";
import {
  deepCopy,
  deepEqual,
  type JsonObject,
  type MutableObject,
  objectAt,
  parseExactJson,
  textAt,
} from "@triarch/apimachinery";
import { assertDefined, utf8Text } from "@triarch/base";
import { isLargeJson } from "../request/large-documents.ts";

/** Returns the resource in its storage version, which is `resource` itself if it has only one version. */
export function storedResource(resource: ResourceInfo): ResourceInfo {
  if (resource.custom !== undefined) return { ...resource, version: resource.custom.storageVersion };
  if (!isConverted(resource)) return resource;
  return assertDefined(findKind(storageApiVersion(resource), resource.kind), "the stored form is not served");
}

/** Whether objects must pass through `servedObject` and `storedObject` instead of being sent as stored bytes. */
export function isConverted(resource: ResourceInfo): boolean {
  // A definition's current schema also applies to objects that were stored earlier.
  return resource.custom !== undefined || storageApiVersion(resource) !== apiVersionOf(resource);
}

/** By the table of a definition's version, which its copies share. An entry lives as long as both that and its object. */
const unchangedCustom = new WeakMap<CustomType["table"], WeakMap<EncodedObject, boolean>>();

/**
 * Whether `servedObject` would return an equal object, so that the stored bytes can be sent. For a custom resource the
 * first call finds that out, unless the object is too large to be parsed on this thread.
 */
export function isServedAsStored(resource: ResourceInfo, item: EncodedObject): boolean {
  const { custom } = resource;
  if (custom === undefined) return !isConverted(resource);
  if (custom.storageVersion !== resource.version) return false;
  return unchangedCustom
    .getOrInsertComputed(custom.table, () => new WeakMap())
    .getOrInsertComputed(item, () => {
      if (isLargeJson(item.json())) return false;
      const stored = parseExactJson(utf8Text(item.json())) as JsonObject;
      return (
        textAt(stored, "apiVersion") === apiVersionOf(resource) && deepEqual(servedObject(resource, stored), stored)
      );
    });
}

/**
 * The result is shared with the cache and must not be mutated.
 * @param resource the resource that `Conversions.prepare` returned for this object
 */
export function servedObject(resource: ResourceInfo, object: JsonObject): JsonObject {
  if (resource.custom !== undefined) return servedCustom(resource, resource.custom, object);
  return isConverted(resource) ? convertToVersion(object, apiVersionOf(resource)) : object;
}

/** The key of a stored object's conversion. */
export function convertedKeyOf(item: EncodedObject): string {
  return `${uidOf(item.json())}/${item.modRevision}`;
}

function convertedKey(object: JsonObject): string {
  const metadata = objectAt(object, "metadata");
  return `${textAt(metadata, "uid")}/${Number(textAt(metadata, "resourceVersion"))}`;
}

/** The resource through which `servedObject` reads these conversions. */
export function withConverted(resource: ResourceInfo, converted: ReadonlyMap<string, Uint8Array>): ResourceInfo {
  const { custom } = resource;
  if (custom?.conversion === undefined || converted.size === 0) return resource;
  return { ...resource, custom: { ...custom, conversion: { ...custom.conversion, converted } } };
}

/** The conversions of `shown` that concern the item: one, or none if no webhook converts it. */
export function convertedOf(shown: ResourceInfo, item: EncodedObject): ReadonlyMap<string, Uint8Array> {
  const converted = shown.custom?.conversion?.converted;
  const key = converted && convertedKeyOf(item);
  const json = key === undefined ? undefined : converted?.get(key);
  return new Map(key === undefined || json === undefined ? [] : [[key, json]]);
}

/** Applies the defaults of the version that the object is stored in, but not those of the requested version. */
function servedCustom(resource: ResourceInfo, custom: CustomType, stored: JsonObject): JsonObject {
  const { conversion } = custom;
  const apiVersion = apiVersionOf(resource);
  if (textAt(stored, "apiVersion") === apiVersion) {
    const { object } = custom.read(stored);
    custom.applyDefaults(object);
    return object;
  }
  const converted = (): JsonObject => {
    const json = assertDefined(
      conversion?.converted?.get(convertedKey(stored)),
      "an object is converted before it is served",
    );
    return parseExactJson(utf8Text(json)) as JsonObject;
  };
  const { object } = custom.read(conversion === undefined ? custom.readStored(stored) : converted());
  object["apiVersion"] = apiVersion;
  return object;
}

export function storedObject(resource: ResourceInfo, object: MutableObject): MutableObject {
  if (resource.custom !== undefined) return { ...object, apiVersion: storageApiVersion(resource) };
  return isConverted(resource) ? deepCopy(convertToVersion(object, storageApiVersion(resource))) : object;
}
