// Converts custom resources whose definition has a conversion webhook. Objects are converted ahead of use, a whole list
// at a time, and `servedObject` then finds the results in the resource that it is given. Other resources need no
// preparation.
import {
  apiVersionOf,
  ConversionError,
  conversionReview,
  type CustomConversion,
  readConverted,
  type ResourceInfo,
  storageApiVersion,
} from "@triarch/api";
import {
  internalError,
  type JsonObject,
  type MutableObject,
  objectAt,
  StatusError,
  textAt,
} from "@triarch/apimachinery";
import { assertDefined, utf8Text } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { pauseWhenDue } from "../request/pause.ts";
import { type WebhookClient, WebhookCallError } from "../tunnel/webhook-client.ts";
import type { EncodedObject } from "@triarch/api-storage/internal";
import { ConvertedObjects, type Wanted } from "./converted-objects.ts";
import { convertedKey, storedObject } from "./stored-version.ts";

export interface Conversions {
  /** Like `prepare`, but synchronous. Returns undefined if the webhook would have to be called. */
  ready(resource: ResourceInfo, items: readonly (EncodedObject | undefined)[]): ResourceInfo | undefined;
  /**
   * Converts the items that are stored in another version.
   * @returns the resource to pass to `servedObject` for these items; later conversions and evictions do not affect it
   * @throws StatusError 500
   */
  prepare(resource: ResourceInfo, items: readonly (EncodedObject | undefined)[]): Promise<ResourceInfo>;
  /** As `storedObject`. @throws StatusError 500 */
  toStored(resource: ResourceInfo, object: MutableObject): Promise<MutableObject>;
}

const timeoutMs = 30_000;

export function conversions(
  platform: Platform,
  client: Pick<WebhookClient, "post">,
  newUid: () => string,
): Conversions {
  const convert = async (
    { clientConfig, reviewVersions }: CustomConversion,
    kind: string,
    desiredAPIVersion: string,
    objects: readonly JsonObject[],
  ): Promise<readonly MutableObject[]> => {
    try {
      const request = { uid: newUid(), desiredAPIVersion, objects };
      const review = conversionReview(reviewVersions, request);
      return readConverted(await client.post(clientConfig, review, timeoutMs), request);
    } catch (error) {
      if (!(error instanceof ConversionError || error instanceof WebhookCallError)) throw error;
      const what = `conversion webhook for ${textAt(objects[0], "apiVersion")}, Kind=${kind} failed`;
      throw new StatusError(internalError(`${what}: ${error.message}`), { cause: error });
    }
  };
  /** The cache lasts until the definition changes. */
  const known = new WeakMap<CustomConversion, ConvertedObjects>();
  const knownOf = (conversion: CustomConversion): ConvertedObjects => {
    const made = known.get(conversion) ?? new ConvertedObjects();
    known.set(conversion, made);
    return made;
  };
  return {
    ready: (resource, items) => {
      const other = inOtherVersions(resource, items);
      if (other === undefined) return resource;
      const shown = withConverted(resource, other, knownOf(other.conversion));
      return shown.missing.length === 0 ? shown.resource : undefined;
    },
    prepare: async (resource, items) => {
      const conversion = resource.custom?.conversion;
      const others = conversion === undefined ? [] : items.filter((item) => isInOtherVersion(resource, item));
      if (conversion === undefined || others.length === 0) return resource;
      const known = knownOf(conversion);
      const readStored = (object: JsonObject): JsonObject => resource.custom?.readStored(object) ?? object;
      const wanted: Wanted[] = [];
      const pause = pauseWhenDue(platform);
      for (const item of others) {
        wanted.push(wantedOf(item));
        await pause();
      }
      const { missing, converted, resource: shown } = withConverted(resource, { conversion, wanted }, known);
      const made = await known.convert(missing, (objects) =>
        convert(conversion, resource.kind, apiVersionOf(resource), objects.map(readStored)),
      );
      missing.forEach(({ key }, i) => converted.set(key, made[i] ?? {}));
      return shown;
    },
    toStored: async (resource, object) => {
      const conversion = resource.custom?.conversion;
      const version = storageApiVersion(resource);
      if (conversion === undefined || version === apiVersionOf(resource)) return storedObject(resource, object);
      const given = {
        ...object,
        kind: resource.kind,
        apiVersion: apiVersionOf(resource),
        metadata: { ...objectAt(object, "metadata") },
      };
      const [made] = await convert(conversion, resource.kind, version, [given]);
      return made ?? {};
    },
  };
}

interface Others {
  readonly conversion: CustomConversion;
  readonly wanted: readonly Wanted[];
}

/** @returns undefined where nothing has to be converted */
function inOtherVersions(resource: ResourceInfo, items: readonly (EncodedObject | undefined)[]): Others | undefined {
  const conversion = resource.custom?.conversion;
  if (conversion === undefined) return undefined;
  const wanted = items.filter((item) => isInOtherVersion(resource, item)).map(wantedOf);
  return wanted.length === 0 ? undefined : { conversion, wanted };
}

/** Reads only what precedes the metadata. */
function isInOtherVersion(resource: ResourceInfo, item: EncodedObject | undefined): item is EncodedObject {
  if (item === undefined) return false;
  const head = utf8Text(item.json().subarray(0, -item.itemTail().length));
  return !head.includes(`"apiVersion":${JSON.stringify(apiVersionOf(resource))}`);
}

function wantedOf(item: EncodedObject): Wanted {
  return { key: convertedKey(item.object()), item };
}

interface Shown {
  /** The resource through which `servedObject` reads `converted`. */
  readonly resource: ResourceInfo;
  readonly converted: Map<string, JsonObject>;
  readonly missing: readonly Wanted[];
}

function withConverted(resource: ResourceInfo, { conversion, wanted }: Others, known: ConvertedObjects): Shown {
  const converted = new Map<string, JsonObject>();
  const missing: Wanted[] = [];
  for (const entry of wanted) {
    const object = known.get(entry.key);
    if (object === undefined) missing.push(entry);
    else converted.set(entry.key, object);
  }
  const custom = assertDefined(resource.custom, "only custom resources are converted by webhooks");
  const shown = { ...resource, custom: { ...custom, conversion: { ...conversion, converted } } };
  return { resource: shown, converted, missing };
}
