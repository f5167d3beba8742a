// Encodes objects as protobuf messages without the envelope. Messages of stored objects are encoded once and shared;
// the others are encoded per response.
import { apiVersionOf, firstField, inEnvelope, protobufMessage, type ResourceInfo, typeNameOfKind } from "@triarch/api";
import { isConverted } from "../resources/stored-version.ts";
import { type EncodedObject, type EncodeForeign, metadataJson } from "@triarch/api-storage";
import { utf8 } from "@triarch/base";
import type { Form } from "./accept.ts";

const metadataKind = "PartialObjectMetadata";
/** A longer object is mostly data, whose message would be encoded and cached for nothing. */
const wholeMessageBytesMax = 32 * 1024;
const [metadataStart, metadataEnd] = [utf8('{"metadata":'), utf8("}")];

/** A list first reads each item's length, and later its message. */
export interface MessageItem {
  messageBytes(): number;
  message(): Uint8Array;
}

function hasMessage(resource: ResourceInfo): boolean {
  return typeNameOfKind(apiVersionOf(resource), resource.kind) !== undefined;
}

/** Returns the encoder of stored objects for this format, or undefined if they must be decoded first. */
export function messageOfStored(
  resource: ResourceInfo,
  { encoding, view }: Form,
): ((object: EncodedObject) => MessageItem) | undefined {
  if (encoding !== "protobuf" || view.kind === "table" || isConverted(resource)) return undefined;
  return view.kind === "plain" ? (object) => object : (object) => metadataItem(resource, view.apiVersion, object);
}

/** Returns a stored object as a complete protobuf body, or undefined if it must be decoded first. */
export function storedBody(resource: ResourceInfo, object: EncodedObject, form: Form): Uint8Array | undefined {
  const { view } = form;
  if (view.kind === "metadata" && view.isList) return undefined;
  const item = messageOfStored(resource, form)?.(object);
  if (item === undefined) return undefined;
  return view.kind === "metadata"
    ? inEnvelope(view.apiVersion, metadataKind, item.message())
    : inEnvelope(apiVersionOf(resource), resource.kind, item.message());
}

/** The protobuf under which Kubernetes stores a built-in object. */
export const encodeForeign: EncodeForeign = (resource, json) =>
  inEnvelope(apiVersionOf(resource), resource.kind, protobufMessage(apiVersionOf(resource), resource.kind, json));

/**
 * A PartialObjectMetadata has only its metadata, in field 1 like every object, so its message is a prefix of the
 * object's own message.
 */
function metadataItem(resource: ResourceInfo, apiVersion: string, object: EncodedObject): MessageItem {
  const message =
    hasMessage(resource) && object.json().length <= wholeMessageBytesMax
      ? (): Uint8Array => firstField(object.message())
      : (): Uint8Array => metadataMessage(apiVersion, object);
  return { messageBytes: () => message().length, message };
}

/** The message of a PartialObjectMetadata, without reading what follows the metadata. */
export function metadataMessage(apiVersion: string, object: EncodedObject): Uint8Array {
  const json = Buffer.concat([metadataStart, metadataJson(object.json()) ?? utf8("{}"), metadataEnd]);
  return protobufMessage(apiVersion, metadataKind, json).slice();
}
