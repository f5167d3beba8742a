// Encodes objects for responses. JSON is copied from the cache; other formats are encoded on demand.
import { encodeProtobuf, type ResourceInfo } from "@triarch/api";
import {
  exactJson,
  type FailureStatus,
  type JsonObject,
  objectAt,
  parseExactJson,
  textAt,
} from "@triarch/apimachinery";
import type { EncodedObject } from "@triarch/api-storage";
import { isServedAsStored, servedObject } from "../resources/stored-version.ts";
import { type DocumentResponse, statusResponse } from "../request/response.ts";
import { type Encoding, type Form, negotiateStatus, rejectView } from "./accept.ts";
import { storedBody } from "./messages.ts";
import { metadataOf, tableOf } from "./views.ts";
import { yamlText } from "./yaml-text.ts";

export interface ViewOptions {
  readonly nowMs: number;
  readonly includeObject: string;
  /** Reduces each stored object to what the caller may read. */
  readonly project?: ((object: JsonObject) => JsonObject) | undefined;
}

/** One stored object in the form the client wants. */
export function storedResponse(
  resource: ResourceInfo,
  object: EncodedObject,
  form: Form,
  options: ViewOptions & { readonly statusCode?: number },
): DocumentResponse {
  if (options.project !== undefined) {
    return objectResponse(resource, options.project(servedObject(resource, object.object())), form, options);
  }
  if (form.encoding === "json" && form.view.kind === "plain" && isServedAsStored(resource, object)) {
    return response(object.json(), "json", options.statusCode);
  }
  const body = storedBody(resource, object, form);
  if (body !== undefined) return response(body, "protobuf", options.statusCode);
  return objectResponse(resource, servedObject(resource, object.object()), form, options);
}

/** Encodes an object that does not come from storage: a dry run result, a deleted object or a subresource. */
export function objectResponse(
  resource: Pick<ResourceInfo, "group" | "resource" | "kind">,
  object: JsonObject,
  form: Form,
  options: ViewOptions & { readonly statusCode?: number },
): DocumentResponse {
  const { encoding, view } = form;
  if (view.kind === "table") {
    const table = tableOf(resource, [object], {
      ...options,
      apiVersion: view.apiVersion,
      listMeta: versionOf(object),
      columns: true,
    });
    return documentResponse(table, encoding, options.statusCode);
  }
  if (view.kind === "metadata") {
    if (view.isList) rejectView("PartialObjectMetadataList", internalName(resource, resource.kind));
    return documentResponse(metadataOf(object, view.apiVersion), encoding, options.statusCode);
  }
  return documentResponse(object, encoding, options.statusCode);
}

/** The type name as Kubernetes errors print it, qualified by its group's Go package. */
export function internalName({ group }: Pick<ResourceInfo, "group">, kind: string): string {
  return `*${group === "" ? "core" : (group.split(".")[0] ?? group)}.${kind}`;
}

export function documentResponse(document: JsonObject, encoding: Encoding, statusCode = 200): DocumentResponse {
  switch (encoding) {
    case "json":
      return response(exactJson(document), encoding, statusCode);
    case "yaml":
      return response(yamlText(document), encoding, statusCode);
    case "protobuf": {
      const [apiVersion, kind] = [textAt(document, "apiVersion"), textAt(document, "kind")];
      return response(encodeProtobuf(apiVersion, kind, document), encoding, statusCode);
    }
  }
}

/** Encodes a failure in a format that the client accepts. */
export function failureResponse(status: FailureStatus, accept: string | undefined): DocumentResponse {
  const plain = statusResponse(status);
  const encoding = negotiateStatus(accept);
  if (encoding === "json") return plain;
  return { ...plain, ...documentResponse(parseExactJson(JSON.stringify(status)) as JsonObject, encoding, status.code) };
}

export const contentTypes: Readonly<Record<Encoding, string>> = {
  json: "application/json",
  yaml: "application/yaml",
  protobuf: "application/vnd.kubernetes.protobuf",
};

function response(body: Uint8Array | string, encoding: Encoding, statusCode = 200): DocumentResponse {
  return { kind: "document", statusCode, contentType: contentTypes[encoding], body };
}

function versionOf(object: JsonObject): JsonObject {
  const version = objectAt(object, "metadata")?.["resourceVersion"];
  return version === undefined ? {} : { resourceVersion: version };
}
