// Converts custom resources whose definition has a conversion webhook. Objects are converted ahead of use, a whole list
// at a time, and `servedObject` then finds the results in the resource that it is given. Other resources need no
// preparation.
import { apiVersionOf, type CustomConversion, type ResourceInfo, storageApiVersion } from "@triarch/api";
import type { EncodedObject } from "@triarch/api-storage";
import { type MutableObject, objectAt } from "@triarch/apimachinery";
import { utf8Text } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { countValues, isLargeJson } from "../request/large-documents.ts";
import { pauseWhenDue } from "../request/pause.ts";
import { type ConversionParts, convertObjects, convertStored, type ConvertStored } from "./convert-stored.ts";
import { ConvertedObjects, partValuesMax, type Wanted } from "./converted-objects.ts";
import { convertedKeyOf, storedObject, withConverted } from "./stored-version.ts";

export interface Conversions {
  /** Like `prepare`, but synchronous. Returns undefined if the webhook would have to be called. */
  ready(resource: ResourceInfo, items: readonly (EncodedObject | undefined)[]): ResourceInfo | undefined;
  /**
   * Converts the items that are stored in another version.
   * @param options.dryRun the items were not stored, so their revisions do not identify them
   * @returns the resource to pass to `servedObject` for these items; later conversions and evictions do not affect it
   * @throws StatusError 500
   */
  prepare(
    resource: ResourceInfo,
    items: readonly (EncodedObject | undefined)[],
    options?: { readonly dryRun: boolean },
  ): Promise<ResourceInfo>;
  /** As `storedObject`. @throws StatusError 500 */
  toStored(resource: ResourceInfo, object: MutableObject): Promise<MutableObject>;
}

export interface ConversionOptions extends ConversionParts {
  /** For large objects. Absent on the threads that convert them. */
  readonly convertElsewhere?: ConvertStored;
}

export function conversions(platform: Platform, options: ConversionOptions): Conversions {
  const convert: ConvertStored = (resource, stored) =>
    options.convertElsewhere !== undefined && stored.some((json) => isLargeJson(json))
      ? options.convertElsewhere(resource, stored)
      : convertStored(options, resource, stored);
  /** The cache lasts until the definition changes. */
  const caches = new WeakMap<CustomConversion, ConvertedObjects>();
  const cacheOf = (conversion: CustomConversion): ConvertedObjects => {
    const made = caches.get(conversion) ?? new ConvertedObjects();
    caches.set(conversion, made);
    return made;
  };
  return {
    ready: (resource, items) => {
      const conversion = resource.custom?.conversion;
      if (conversion === undefined) return resource;
      const wanted = items.filter((item) => isInOtherVersion(resource, item)).map(wantedOf);
      const { converted, missing } = cacheOf(conversion).find(wanted);
      return missing.length === 0 ? withConverted(resource, converted) : undefined;
    },
    prepare: async (resource, items, { dryRun } = { dryRun: false }) => {
      const conversion = resource.custom?.conversion;
      if (conversion === undefined) return resource;
      const wanted: Wanted[] = [];
      const pause = pauseWhenDue(platform);
      for (const item of items) {
        if (isInOtherVersion(resource, item)) wanted.push(wantedOf(item));
        await pause();
      }
      const cache = dryRun ? new ConvertedObjects() : cacheOf(conversion);
      const { converted, missing } = cache.find(wanted);
      await cache.convert(missing, converted, (stored) => convert(resource, stored));
      return withConverted(resource, converted);
    },
    toStored: async (resource, object) => {
      const version = storageApiVersion(resource);
      if (resource.custom?.conversion === undefined || version === apiVersionOf(resource))
        return storedObject(resource, object);
      const given = {
        ...object,
        kind: resource.kind,
        apiVersion: apiVersionOf(resource),
        metadata: { ...objectAt(object, "metadata") },
      };
      const [made] = await convertObjects(options, resource, version, [given]);
      return made ?? {};
    },
  };
}

/** Reads only what precedes the metadata. */
function isInOtherVersion(resource: ResourceInfo, item: EncodedObject | undefined): item is EncodedObject {
  if (item === undefined) return false;
  const head = utf8Text(item.json().subarray(0, -item.itemTail().length));
  return !head.includes(`"apiVersion":${JSON.stringify(apiVersionOf(resource))}`);
}

function wantedOf(item: EncodedObject): Wanted {
  const json = item.json();
  return { key: convertedKeyOf(item), json, values: countValues(json, partValuesMax) };
}
