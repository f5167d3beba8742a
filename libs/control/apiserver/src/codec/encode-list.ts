// Encodes lists for responses. JSON and protobuf are copied from the cache where that has the wanted form.
import { apiVersionOf, inRowOrder, type ResourceInfo, tableFor } from "@triarch/api";
import { isCorruptRow, type EncodedObject, type ListResult } from "@triarch/api-storage";
import { unreadableListError } from "../request/failures.ts";
import type { JsonObject } from "@triarch/apimachinery";
import type { Platform } from "@triarch/platform";
import { type DocumentResponse, wholeBody } from "../request/response.ts";
import { isConverted } from "../resources/stored-version.ts";
import { type Form, rejectView } from "./accept.ts";
import { copiedItems } from "./copied-views.ts";
import { contentTypes, internalName, type ViewOptions } from "./encode.ts";
import { decodeItem, type EncodeElsewhere, encodeItem, encodeStoredItem, isEncodedElsewhere } from "./encode-item.ts";
import { listParts, type ListShape } from "./list-body.ts";
import { messageOfStored } from "./messages.ts";
import { tableOf } from "./views.ts";

/** A list within both bounds is sent whole, with Content-Length. Any other is streamed in parts. */
const wholeItemsMax = 50;
const wholeBytesMax = 64 * 1024;

export interface ListViewOptions extends ViewOptions {
  readonly encodeElsewhere: EncodeElsewhere | undefined;
}

export function listResponse(
  platform: Platform,
  resource: ResourceInfo,
  list: ListResult,
  form: Form,
  options: ListViewOptions,
): DocumentResponse {
  const sizeBytes = sizeOf(resource, list);
  const isWhole = list.items.length <= wholeItemsMax && sizeBytes <= wholeBytesMax;
  const compare = form.view.kind === "table" ? tableFor(resource).compare : undefined;
  const shape = {
    ...listHead(resource, form, options, listMetaOf(list)),
    ...itemEncoding(resource, form, isWhole ? { ...options, encodeElsewhere: undefined } : options),
    items:
      compare === undefined ? list.items : list.items.toSorted((left, right) => compare(left.object(), right.object())),
  };
  return partedResponse(platform, shape, form, isWhole);
}

/** This also finds unreadable items, while the response can still be an error. */
function sizeOf(resource: ResourceInfo, { items }: ListResult): number {
  try {
    return items.reduce((sum, item) => sum + item.json().length, 0);
  } catch (error) {
    throw isCorruptRow(error) ? unreadableListError(resource, items) : error;
  }
}

/** Encodes a list of small objects that are not stored. */
export function documentListResponse(
  platform: Platform,
  resource: ResourceInfo,
  objects: readonly JsonObject[],
  form: Form,
  options: ViewOptions,
): DocumentResponse {
  const items = form.view.kind === "table" ? [...inRowOrder(tableFor(resource), objects)] : objects;
  const encode = (object: JsonObject): Uint8Array => encodeItem(resource, object, { ...options, form });
  return partedResponse(
    platform,
    { ...listHead(resource, form, options, {}), items, encode },
    form,
    items.length <= wholeItemsMax,
  );
}

function partedResponse<Item>(
  platform: Platform,
  shape: ListShape<Item>,
  { encoding }: Form,
  isWhole: boolean,
): DocumentResponse {
  const body = { parts: () => listParts(platform, shape, encoding) };
  return {
    kind: "document",
    statusCode: 200,
    contentType: contentTypes[encoding],
    body: isWhole ? wholeBody(body) : body,
  };
}

function itemEncoding(
  resource: ResourceInfo,
  form: Form,
  { project, encodeElsewhere, nowMs, includeObject }: ListViewOptions,
): Pick<ListShape<EncodedObject>, "encode" | "isCopied" | "sizeOf"> {
  const format = { form, nowMs, includeObject };
  if (project !== undefined)
    return { encode: (item) => encodeItem(resource, project(decodeItem(resource, item.json())), format) };
  if (form.view.kind === "plain" && form.encoding === "json" && !isConverted(resource))
    return { encode: (item) => item.itemTail(), isCopied: true };
  const messageOf = messageOfStored(resource, form);
  if (messageOf !== undefined) {
    const encode = (item: EncodedObject): Uint8Array => messageOf(item).message();
    return form.view.kind === "plain" ? { encode, sizeOf: (item) => item.messageBytes() } : { encode };
  }
  const copy = copiedItems(resource, format);
  const encode = (item: EncodedObject): Uint8Array | Promise<Uint8Array> =>
    encodeElsewhere !== undefined && isEncodedElsewhere(resource, item, form)
      ? encodeElsewhere(resource, item, format)
      : encodeStoredItem(resource, item.json(), format);
  return { encode: (item) => copy?.(item) ?? encode(item) };
}

function listHead(
  resource: ResourceInfo,
  { view }: Form,
  options: ViewOptions,
  metadata: JsonObject,
): Pick<ListShape<never>, "head" | "field"> {
  switch (view.kind) {
    case "plain": {
      // Custom resource lists have an empty `continue` on the last page; built-in lists omit it.
      const shown = resource.custom === undefined ? metadata : { continue: "", ...metadata };
      return { head: { kind: resource.listKind, apiVersion: apiVersionOf(resource), metadata: shown }, field: "items" };
    }
    case "metadata":
      if (!view.isList) rejectView("PartialObjectMetadata", listTypeName(resource));
      return { head: { kind: "PartialObjectMetadataList", apiVersion: view.apiVersion, metadata }, field: "items" };
    case "table": {
      const tableOptions = { ...options, listMeta: metadata, apiVersion: view.apiVersion, columns: true };
      const { rows: _, ...head } = tableOf(resource, [], tableOptions);
      return { head, field: "rows" };
    }
  }
}

function listTypeName(resource: ResourceInfo): string {
  return resource.custom === undefined ? internalName(resource, resource.listKind) : "*unstructured.UnstructuredList";
}

function listMetaOf(list: ListResult): JsonObject {
  return {
    resourceVersion: list.resourceVersion,
    ...(list.continue === undefined ? {} : { continue: list.continue }),
    ...(list.remainingItemCount === undefined ? {} : { remainingItemCount: list.remainingItemCount }),
  };
}
