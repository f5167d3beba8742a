// Objects are stored as compact JSON that starts with kind, apiVersion and metadata, without
// `metadata.resourceVersion`. The bytes for clients are the stored bytes with the resource version inserted after
// `"metadata":{`, so serving an object needs no parsing. Other forms (JSON in another order, or Kubernetes' protobuf
// envelope in an imported snapshot) are converted when they are read.
import { utf8, utf8TextStrict } from "@triarch/base";
import {
  childOf,
  setOwn,
  type MutableObject,
  type MutableValue,
  exactJson,
  type JsonObject,
  type JsonValue,
  parseExactJson,
} from "@triarch/apimachinery";
import { memberOf } from "./json-members.ts";
import { metadataText } from "./metadata-text.ts";
import type { StoredResource } from "./types.ts";

/** Decodes Kubernetes' protobuf envelope, or JSON in another order or version. `@triarch/api` implements it. */
export type DecodeForeign = (body: Uint8Array) => {
  readonly apiVersion: string;
  readonly kind: string;
  readonly object: JsonObject;
};

/** Runs `readForeign` on another thread. */
export type ConvertElsewhere = (resource: StoredResource, value: Uint8Array, revision: number) => Promise<EncodedBytes>;

/** One version of an object, as it is sent to clients. */
export interface EncodedBytes {
  readonly bytes: Uint8Array;
  /** The offset of `"metadata":`. An item of a typed list has the same bytes from here on. */
  readonly tailOffset: number;
}

const metadataStart = '"metadata":{';
const protobufMagic = utf8("k8s\0");
/** Covers the kind and apiVersion of every built-in resource. */
const typeMetaBytesMax = 128;

/** `{"kind":"Pod","apiVersion":"v1",` */
export function headText(apiVersion: string, kind: string): string {
  return `{"kind":${JSON.stringify(kind)},"apiVersion":${JSON.stringify(apiVersion)},`;
}

export function apiVersionOf(resource: StoredResource): string {
  return resource.group === "" ? resource.version : `${resource.group}/${resource.version}`;
}

/** Encodes an object for the store. Kind and apiVersion default to the resource's. Do not retain the pooled buffer. */
export function encodeStored(resource: StoredResource, object: JsonObject): Uint8Array {
  return Buffer.from(storedText(resource, object).text);
}

/** Encodes `object` with `revision` as its resource version, or without one if `revision` is 0. */
export function encodeVersion(resource: StoredResource, object: JsonObject, revision: number): EncodedBytes {
  const { text, headLength } = storedText(resource, object);
  const tailOffset = Buffer.byteLength(text.slice(0, headLength));
  // The first buffer comes from Node's pool; only the one that is kept is allocated.
  return { bytes: splice(Buffer.from(text), tailOffset, revision), tailOffset };
}

/**
 * Converts a stored value to the bytes for clients. `head` is the resource's `headText`. A value that starts with it
 * and then with the metadata is in this server's own form.
 *
 * @throws Error if the value cannot be decoded
 */
export function readStored(options: {
  readonly resource: StoredResource;
  readonly head: Uint8Array;
  readonly value: Uint8Array;
  readonly revision: number;
  readonly decodeForeign: DecodeForeign | undefined;
}): EncodedBytes {
  const { resource, head, value, revision } = options;
  if (isOwnForm(value, head)) {
    return { bytes: splice(value, head.length, revision), tailOffset: head.length };
  }
  if (options.decodeForeign === undefined) {
    if (isProtobufRow(value)) throw new Error("stored as protobuf, which is not read here");
    return encodeVersion(resource, parseObject(value), revision);
  }
  return readForeign(resource, options.decodeForeign(value), revision);
}

/** The bytes for clients of a value in another form. */
export function readForeign(
  resource: StoredResource,
  { apiVersion, kind, object }: ReturnType<DecodeForeign>,
  revision: number,
): EncodedBytes {
  return encodeVersion(resource, { ...object, apiVersion, kind }, revision);
}

export function isProtobufRow(value: Uint8Array): boolean {
  return startsWith(value, protobufMagic, 0);
}

export function isOwnForm(value: Uint8Array, head: Uint8Array): boolean {
  return startsWith(value, head, 0) && startsWith(value, metadataBytes, head.length);
}

/** Whether a value of another API server names this apiVersion. Its JSON and its protobuf envelope both begin with it. */
export function namesVersion(value: Uint8Array, apiVersion: string): boolean {
  const start = Buffer.from(value.buffer, value.byteOffset, Math.min(value.length, typeMetaBytesMax));
  return isProtobufRow(value)
    ? start.includes(`\n${String.fromCharCode(apiVersion.length)}${apiVersion}`)
    : start.includes(`"apiVersion":"${apiVersion}"`);
}

/** Replaces the resource version in an object's bytes. */
export function withRevision({ bytes, tailOffset }: EncodedBytes, from: number, to: number): EncodedBytes {
  const insertAt = tailOffset + metadataStart.length;
  const oldLength = from === 0 ? 0 : versionText(from, true).length - (isFollowed(bytes, insertAt, from) ? 0 : 1);
  const bare = new Uint8Array(bytes.length - oldLength);
  bare.set(bytes.subarray(0, insertAt));
  bare.set(bytes.subarray(insertAt + oldLength), insertAt);
  return { bytes: splice(bare, tailOffset, to), tailOffset };
}

/**
 * Returns the JSON of `metadata.labels`, which is much cheaper than parsing the object and enough for selectors.
 *
 * @returns undefined if there are no labels
 * @throws Error if the metadata is malformed
 */
export function labelsJson({ bytes, tailOffset }: EncodedBytes): Uint8Array | undefined {
  return memberOf(bytes, tailOffset + metadataStart.length - 1, labelsName);
}

/** Reads `metadata.uid` without parsing the rest. */
export function uidOf(json: Uint8Array): string {
  const metadata = metadataJson(json);
  const value = metadata && memberOf(metadata, 0, uidName);
  const uid: unknown = value && JSON.parse(utf8TextStrict(value));
  return typeof uid === "string" ? uid : "";
}

/** It does not read the bytes after the metadata. */
export function metadataJson(json: Uint8Array): Uint8Array | undefined {
  return memberOf(json, 0, metadataName);
}

export function parseMetadata(json: Uint8Array): JsonObject {
  const value = metadataJson(json);
  return value === undefined ? {} : parseObject(value);
}

/**
 * Parses only what field selectors can read of a custom resource: its type, its name, and the scalars at `paths`, such as
 * `.spec.color`. The objects on those paths are present if they exist, so that their defaults apply.
 */
export function selectableOutline(json: Uint8Array, paths: readonly string[]): JsonObject {
  const outline: MutableObject = {};
  for (const path of [".apiVersion", ".kind", ".metadata.name", ".metadata.namespace", ...paths]) {
    let [holder, bytes] = [outline, json];
    for (const name of path.split(".").slice(1)) {
      const value = memberOf(bytes, 0, utf8(JSON.stringify(name)));
      if (value === undefined || value[0] === openingBracket) break;
      if (value[0] !== openingBrace) {
        setOwn(holder, name, parseExactJson(utf8TextStrict(value)) as MutableValue);
        break;
      }
      [holder, bytes] = [childOf(holder, name), value];
    }
  }
  return outline;
}

export function parseObject(value: Uint8Array): JsonObject {
  const parsed = parseExactJson(utf8TextStrict(value)) as JsonValue;
  if (parsed === null || typeof parsed !== "object" || Array.isArray(parsed)) throw new Error("not a JSON object");
  return parsed as JsonObject;
}

const metadataBytes = utf8(metadataStart);
const metadataName = utf8('"metadata"');
const uidName = utf8('"uid"');
const labelsName = utf8('"labels"');
const openingBrace = 0x7b;
const openingBracket = 0x5b;
const closingBrace = 0x7d;
const comma = 0x2c;

function storedText(resource: StoredResource, object: JsonObject): { text: string; headLength: number } {
  const { kind, apiVersion, metadata, ...rest } = object;
  if (metadata === null || typeof metadata !== "object" || Array.isArray(metadata)) throw new Error("no metadata");
  const head = headText(
    typeof apiVersion === "string" && apiVersion !== "" ? apiVersion : apiVersionOf(resource),
    typeof kind === "string" && kind !== "" ? kind : resource.kind,
  );
  const tail = exactJson(rest);
  const text = `${head}"metadata":${metadataText(metadata as JsonObject)}${tail === "{}" ? "}" : `,${tail.slice(1)}`}`;
  return { text, headLength: head.length };
}

function versionText(revision: number, followed: boolean): string {
  return `"resourceVersion":"${revision}"${followed ? "," : ""}`;
}

function isFollowed(bytes: Uint8Array, insertAt: number, revision: number): boolean {
  return bytes[insertAt + versionText(revision, false).length] === comma;
}

function splice(stored: Uint8Array, tailOffset: number, revision: number): Uint8Array {
  if (revision === 0) return new Uint8Array(stored);
  const insertAt = tailOffset + metadataStart.length;
  const version = versionText(revision, stored[insertAt] !== closingBrace);
  const bytes = new Uint8Array(stored.length + version.length);
  bytes.set(stored.subarray(0, insertAt));
  for (let i = 0; i < version.length; i++) bytes[insertAt + i] = version.charCodeAt(i);
  bytes.set(stored.subarray(insertAt), insertAt + version.length);
  return bytes;
}

function startsWith(bytes: Uint8Array, part: Uint8Array, offset: number): boolean {
  if (bytes.length < offset + part.length) return false;
  for (let i = 0; i < part.length; i++) if (bytes[offset + i] !== part[i]) return false;
  return true;
}
