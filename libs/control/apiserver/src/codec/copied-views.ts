// Builds the items of a Table or a list of metadata around the stored bytes of the metadata, which are half of most
// objects. A Table parses only what its cells read.
import { type KindTable, renderCells, type ResourceInfo, showsWholeMetadata, tableFor } from "@triarch/api";
import { type Brief, briefsWithout, type EncodedObject, metadataJson } from "@triarch/api-storage";
import { exactJson, type JsonObject, parseExactJson } from "@triarch/apimachinery";
import { utf8, utf8Text } from "@triarch/base";
import { isLargeJson } from "../request/large-documents.ts";
import { isServedAsStored } from "../resources/stored-version.ts";
import type { ItemFormat } from "./encode-item.ts";
import { metadataMessage } from "./messages.ts";

/** @returns undefined if the item must be decoded */
type CopyItem = (item: EncodedObject) => Uint8Array | undefined;

const [endOfMetadata, endOfRow] = [utf8("}"), utf8("}}")];
const briefsByTable = new WeakMap<KindTable, (json: Uint8Array) => Brief>();

/** @returns undefined if no item of that format can be copied */
export function copiedItems(resource: ResourceInfo, { form, nowMs, includeObject }: ItemFormat): CopyItem | undefined {
  const { view, encoding } = form;
  if (encoding === "protobuf" && view.kind === "metadata")
    return (item) => (isServedAsStored(resource, item) ? metadataMessage(view.apiVersion, item) : undefined);
  if (encoding !== "json") return undefined;
  if (view.kind === "plain") return (item) => (isServedAsStored(resource, item) ? item.json() : undefined);
  if (resource.custom === undefined && !showsWholeMetadata(resource.kind)) return undefined;
  const start = `{"kind":"PartialObjectMetadata","apiVersion":${JSON.stringify(view.apiVersion)},"metadata":`;
  if (view.kind === "metadata") {
    const startBytes = utf8(start);
    return (item) => {
      const metadata = isServedAsStored(resource, item) ? metadataJson(item.json()) : undefined;
      return metadata && Buffer.concat([startBytes, metadata, endOfMetadata]);
    };
  }
  if (includeObject !== "" && includeObject !== "Metadata") return undefined;
  const table = tableFor(resource);
  const briefOf = briefsByTable.getOrInsertComputed(table, ({ unread = {} }) => briefsWithout(unread));
  return (item) => {
    if (!isServedAsStored(resource, item)) return undefined;
    const { json, metadata } = briefOf(item.json());
    if (metadata === undefined || isLargeJson(json)) return undefined;
    const cells = exactJson(renderCells(table, parseExactJson(utf8Text(json)) as JsonObject, nowMs));
    return Buffer.concat([Buffer.from(`${cells.slice(0, -1)},"object":${start}`), metadata, endOfRow]);
  };
}
