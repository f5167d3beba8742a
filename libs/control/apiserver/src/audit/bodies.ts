// Converts request and response bodies to size-limited JSON for the audit log, whatever their wire encoding.
import { decodeProtobuf, isProtobuf, parseJson } from "@triarch/api";
import { documentValuesMax, isObject, type JsonObject, type JsonValue, listAt, objectAt } from "@triarch/apimachinery";
import { utf8Text } from "@triarch/base";
import { type ApiResponse, wholeBody } from "../request/response.ts";
import type { RawRequest } from "../request/raw-request.ts";
import { readYaml } from "../codec/yaml.ts";
import { isInlineYaml, parsedYamlBody } from "../codec/yaml-thread.ts";

/** Larger bodies and streamed lists are omitted, and the event is annotated with `audit.k8s.io/truncated`. */
const bodyBytesMax = 1024 * 1024;

/** The object or patch in the request; undefined if there is none or it cannot be decoded. */
export function objectOfRequest({ body }: Pick<RawRequest, "body">): JsonValue | undefined {
  if (body.length === 0 || body.length > bodyBytesMax) return undefined;
  return documentOf(body);
}

export interface ShownObject {
  readonly object: JsonValue | undefined;
  readonly isTruncated: boolean;
}

export function responseObject(response: ApiResponse): ShownObject {
  if (response.kind !== "document") return { object: undefined, isTruncated: false };
  const { body } = response;
  const isTruncated = (typeof body === "object" && "parts" in body) || body.length > bodyBytesMax;
  if (isTruncated) return { object: undefined, isTruncated };
  const bytes = wholeBody(body);
  const object = documentOf(bytes);
  return { object, isTruncated: object === undefined && !isInlineYaml(bytes) };
}

/** Status codes whose messages may quote the request body. */
const aboutBodies: readonly number[] = [400, 422];

/**
 * Returns a Status response without its constant fields, or only the code for any other response.
 * @param hidesErrorDetails omits error details that may quote the request body
 */
export function responseStatusOf(response: ApiResponse, verb: string, hidesErrorDetails: boolean): JsonObject {
  const code = response.kind === "upgrade" ? 101 : (response.statusCode ?? 200);
  if (response.kind === "document" && (code >= 400 || verb === "delete")) {
    const { object } = responseObject(response);
    if (isObject(object) && object["kind"] === "Status") {
      const { kind: _kind, apiVersion: _apiVersion, ...status } = object;
      if (hidesErrorDetails && aboutBodies.includes(code)) {
        return { metadata: {}, status: status["status"], reason: status["reason"], code };
      }
      return { ...status, code };
    }
  }
  return { metadata: {}, code };
}

/** Accepts one object or a list. */
export function withoutManagedFields(value: unknown): unknown {
  if (!isObject(value as JsonValue)) return value;
  const document = value as JsonObject;
  const items = listAt(document, "items");
  if (items.length > 0) return { ...document, items: items.map(withoutManagedFields) };
  const meta = objectAt(document, "metadata");
  if (meta?.["managedFields"] === undefined) return document;
  const { managedFields: _, ...metadata } = meta;
  return { ...document, metadata };
}

/** Large YAML is logged only if the request handler has already parsed it. */
function documentOf(body: Uint8Array): JsonValue | undefined {
  try {
    if (isProtobuf(body)) return decodeProtobuf(body, undefined, documentValuesMax).object;
    const text = utf8Text(body);
    if (/^\s*[[{]/.test(text)) return parseJson(text, { findDuplicates: false }).value;
    return isInlineYaml(body) ? readYaml(text).value : parsedYamlBody(body);
  } catch {
    return undefined;
  }
}
