// Encodes one item of a list, or one event of a watch. Any thread can do it.
import { apiVersionOf, encodeProtobuf, protobufMessage, type ResourceInfo, watchFrame } from "@triarch/api";
import { type EncodedObject, parseMetadata } from "@triarch/api-storage";
import { exactJson, type JsonObject, objectAt, parseExactJson, textAt } from "@triarch/apimachinery";
import { utf8, utf8Text } from "@triarch/base";
import { convertedOf, isConverted, servedObject } from "../resources/stored-version.ts";
import type { Form } from "./accept.ts";
import { isLargeJson, largeValuesMin, largeYamlValuesMin } from "../request/large-documents.ts";
import { metadataOf, rowOf, tableOf } from "./views.ts";
import { yamlText } from "./yaml-text.ts";

export interface ItemFormat {
  readonly form: Form;
  readonly nowMs: number;
  readonly includeObject: string;
  /** Absent in a list. Only the first event of a watch has the columns of a table. */
  readonly event?: { readonly type: string; readonly isFirst: boolean } | undefined;
  /** Replaces the object's own, for one that has left a watch's selection. */
  readonly resourceVersion?: string | undefined;
}

/** `encodeStoredItem` on another thread. */
export type EncodeElsewhere = (resource: ResourceInfo, item: EncodedObject, format: ItemFormat) => Promise<Uint8Array>;

export function isEncodedElsewhere(shown: ResourceInfo, item: EncodedObject, { encoding }: Form): boolean {
  const valuesMin = encoding === "yaml" ? largeYamlValuesMin : largeValuesMin;
  if (isLargeJson(item.json(), valuesMin)) return true;
  const isConvertedHere = shown.custom?.conversion?.converted !== undefined;
  return (
    isConvertedHere &&
    convertedOf(shown, item)
      .values()
      .some((json) => isLargeJson(json, valuesMin))
  );
}

/** Bypasses the cache of decoded objects, because a long list would evict everything else. */
export function decodeItem(resource: ResourceInfo, json: Uint8Array): JsonObject {
  return servedObject(resource, parseExactJson(utf8Text(json)) as JsonObject);
}

export function encodeStoredItem(resource: ResourceInfo, json: Uint8Array, format: ItemFormat): Uint8Array {
  const needsMetadataOnly = format.form.view.kind === "metadata" && !isConverted(resource);
  const object = needsMetadataOnly
    ? { kind: resource.kind, metadata: parseMetadata(json) }
    : decodeItem(resource, json);
  return encodeItem(resource, object, format);
}

export function encodeItem(resource: ResourceInfo, given: JsonObject, format: ItemFormat): Uint8Array {
  const { form, event, resourceVersion } = format;
  const object =
    resourceVersion === undefined ? given : { ...given, metadata: { ...objectAt(given, "metadata"), resourceVersion } };
  if (event !== undefined) return encodeEvent(form, event.type, eventObject(resource, object, format));
  const item = listItem(resource, object, format);
  if (form.encoding === "yaml") return utf8(yamlText([item]));
  const json = utf8(exactJson(item));
  if (form.encoding === "json") return json;
  if (form.view.kind === "plain") return protobufMessage(apiVersionOf(resource), resource.kind, json).slice();
  return protobufMessage(form.view.apiVersion, textAt(item, "kind"), json).slice();
}

/** JSON events are lines, and protobuf events are frames. */
export function encodeEvent({ encoding }: Form, type: string, object: JsonObject): Uint8Array {
  if (encoding !== "protobuf") return utf8(`${exactJson({ type, object })}\n`);
  return watchFrame(type, encodeProtobuf(textAt(object, "apiVersion"), textAt(object, "kind"), object));
}

function listItem(
  resource: ResourceInfo,
  object: JsonObject,
  { form: { view }, nowMs, includeObject }: ItemFormat,
): JsonObject {
  if (view.kind === "metadata") return metadataOf(object, view.apiVersion);
  if (view.kind === "table")
    return rowOf(resource, object, { nowMs, includeObject, apiVersion: view.apiVersion, listMeta: {} });
  if (resource.custom !== undefined) return object;
  // Items of a typed list carry neither kind nor apiVersion.
  const { kind: _kind, apiVersion: _apiVersion, ...item } = object;
  return item;
}

function eventObject(
  resource: ResourceInfo,
  object: JsonObject,
  { form: { view }, nowMs, includeObject, event }: ItemFormat,
): JsonObject {
  if (view.kind === "plain") return object;
  if (view.kind === "metadata") return metadataOf(object, view.apiVersion);
  const metadata = objectAt(object, "metadata") ?? {};
  // A client that requested no objects still needs the annotation that marks the end of the initial events.
  const endsState = objectAt(metadata, "annotations")?.["k8s.io/initial-events-end"] === "true";
  return tableOf(resource, [object], {
    nowMs,
    includeObject: endsState && includeObject === "None" ? "Metadata" : includeObject,
    apiVersion: view.apiVersion,
    listMeta: { resourceVersion: metadata["resourceVersion"] ?? "" },
    columns: event?.isFirst === true,
  });
}
