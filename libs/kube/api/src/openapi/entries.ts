// The entries of an OpenAPI document, each encoded on its own: one path or one schema. Documents only concatenate them.
import { exactJson, isObject, type JsonObject, objectAt } from "@triarch/apimachinery";
import { utf8 } from "@triarch/base";
import type { Stages } from "../stages.ts";
import type { ServedRelease } from "../schema/additions.ts";
import { contentHash } from "../schema/content-hash.ts";
import type { ResourceInfo } from "../schema/resource-info.ts";
import { apiVersionOf } from "../schema/resources.ts";
import { componentOf } from "./components.ts";
import { customSchemas, publishedNode } from "./custom-schemas.ts";
import { referencedTypes, resourcePaths } from "./operations.ts";
import { definition, pathItem, v2Definition } from "./v2-document.ts";
import { definitionEntryMessage, namedSchemaParts, pathEntryMessage, schemaMessage } from "./v2-protobuf.ts";

export type OpenApiVersion = "v2" | "v3";

export interface Entry {
  readonly name: string;
  /** `,"NAME":VALUE` */
  readonly json: Uint8Array;
  /** Empty for v3, which has no protobuf form. */
  readonly message: Uint8Array;
  readonly hash: string;
}

export interface TypeEntry extends Entry {
  readonly references: readonly string[];
}

/** The entries that one resource contributes to a document. */
export interface Fragment {
  readonly paths: readonly Entry[];
  /** Only custom resources have their own schemas. */
  readonly schemas: readonly Entry[];
  /** The built-in types that it refers to directly. */
  readonly references: readonly string[];
}

interface EncodedSchema {
  readonly json: string;
  readonly message: Uint8Array;
}

const noMessage = new Uint8Array(0);
const hashedCharactersPerStage = 64 * 1024;

/** `api/v1` or `apis/GROUP/VERSION`. */
export function documentPath(info: { readonly group: string; readonly version: string }): string {
  return info.group === "" ? `api/${info.version}` : `apis/${apiVersionOf(info)}`;
}

/** Yields after each path and each schema node. */
export function* buildFragment(info: ResourceInfo, version: OpenApiVersion): Stages<Fragment> {
  const paths: Entry[] = [];
  for (const [path, v3Item] of Object.entries(resourcePaths(`/${documentPath(info)}`, info))) {
    const item = version === "v2" ? pathItem(v3Item) : v3Item;
    paths.push(yield* entryOf(path, exactJson(item), version === "v2" ? pathEntryMessage(path, item) : noMessage));
  }
  const schemas: Entry[] = [];
  for (const [name, root] of Object.entries(customSchemas(info, version === "v2"))) {
    const { json, message } = yield* encodeCustomSchema(root, version);
    schemas.push(yield* entryOf(name, json, version === "v2" ? definitionEntryMessage(name, message) : noMessage));
  }
  const references = referencedTypes(info).filter((name) => !schemas.some((own) => own.name === name));
  return { paths, schemas, references };
}

export function* buildTypeEntry(typeName: string, version: OpenApiVersion, release: ServedRelease): Stages<TypeEntry> {
  const { schema: v3Schema, references } = componentOf(typeName, release);
  const schema = version === "v2" ? v2Definition(typeName, v3Schema) : v3Schema;
  const message = version === "v2" ? definitionEntryMessage(typeName, schemaMessage(schema)) : noMessage;
  return { ...(yield* entryOf(typeName, exactJson(schema), message)), references };
}

function* entryOf(name: string, value: string, message: Uint8Array): Stages<Entry> {
  const text = `,${JSON.stringify(name)}:${value}`;
  return { name, json: utf8(text), message, hash: yield* hashInStages(text) };
}

export function* hashInStages(text: string): Stages<string> {
  let hash = "";
  for (let start = 0; start < text.length; start += hashedCharactersPerStage) {
    yield;
    hash = contentHash(hash + text.slice(start, start + hashedCharactersPerStage)).toHex();
  }
  return hash;
}

/** Encodes the children first, each with its name, so that no stage handles more than one node. */
function* encodeCustomSchema(source: JsonObject, version: OpenApiVersion): Stages<EncodedSchema> {
  const node = publishedNode(source, version === "v2");
  const { properties: _, items, additionalProperties, ...rest } = node;
  const { fields, propertyParts } = yield* encodeProperties(objectAt(node, "properties"), version);
  const item = isObject(items) ? yield* encodeCustomSchema(items, version) : undefined;
  const value = isObject(additionalProperties) ? yield* encodeCustomSchema(additionalProperties, version) : undefined;
  yield;
  const own = typeof additionalProperties === "boolean" ? { ...rest, additionalProperties } : rest;
  const shown = version === "v2" ? definition(own) : own;
  let members = exactJson(shown).slice(1, -1);
  if (item !== undefined) members = withMember(members, "items", item.json);
  if (value !== undefined) members = withMember(members, "additionalProperties", value.json);
  if (fields !== "") members = withMember(members, "properties", `{${fields}}`);
  const children = { propertyParts, items: item?.message, additionalProperties: value?.message };
  return { json: `{${members}}`, message: version === "v2" ? schemaMessage(shown, children) : noMessage };
}

function* encodeProperties(
  properties: JsonObject | undefined,
  version: OpenApiVersion,
): Stages<{ readonly fields: string; readonly propertyParts: readonly Uint8Array[] }> {
  let fields = "";
  const propertyParts: Uint8Array[] = [];
  for (const name in properties) {
    const property = properties[name];
    if (!isObject(property)) continue;
    const { json, message } = yield* encodeCustomSchema(property, version);
    fields = withMember(fields, name, json);
    if (version === "v2") propertyParts.push(...namedSchemaParts(name, message));
  }
  return { fields, propertyParts };
}

/** Concatenates with `+`, which does not copy the children's text. */
function withMember(members: string, name: string, json: string): string {
  return `${members}${members === "" ? "" : ","}${JSON.stringify(name)}:${json}`;
}
