// Connects a `RouteExtension` to the server's requests, authorizers and storage.
import { findResource, type ResourceInfo } from "@triarch/api";
import { StorageError, type ResourceStore } from "@triarch/api-storage";
import { badRequest, StatusError } from "@triarch/apimachinery";
import { nodeNameOf } from "@triarch/auth";
import { assertDefined } from "@triarch/base";
import type { CoreObjects, RouteExtension } from "../request/extension.ts";
import type { ApiRequest, ApiResponse } from "../request/response.ts";
import { passBody } from "../tunnel/pass-body.ts";
import type { Api } from "./api.ts";

export async function handleExtension(
  { identity }: Pick<Api, "identity">,
  extension: RouteExtension,
  { method, path, headers, bodyStream, upgrade, user, signal }: ApiRequest,
  onAuthorized: () => void,
): Promise<ApiResponse> {
  if (bodyStream === undefined || upgrade !== undefined)
    throw new StatusError(badRequest("this path takes only plain HTTP requests"));
  const response = await extension.handle({
    method,
    path,
    headers,
    body: bodyStream,
    userName: user.name,
    nodeName: nodeNameOf(user),
    signal: signal(),
    hasPermission: async (permission) => {
      const attributes = { kind: "resource", subresource: "", namespace: "", name: "", ...permission } as const;
      return (await identity.authorizers.decide(user, attributes)).allowed;
    },
    onAuthorized,
  });
  const { "content-type": contentType = "", ...others } = response.headers;
  const { statusCode, body } = response;
  return { kind: "stream", statusCode, contentType, headers: others, run: (sink) => passBody([], body, sink) };
}

export function coreObjects(store: ResourceStore): CoreObjects {
  const served = (resource: string): ResourceInfo =>
    assertDefined(findResource("", "v1", resource), `${resource} are not served`);
  const versions = { cached: "0", linearizable: "" };
  return {
    get: (resource, namespace, name, read) =>
      store
        .get(served(resource), { namespace, name }, { resourceVersion: versions[read] })
        .then((found) => found.object(), ignoreNotFound),
    list: async (resource, read) =>
      (await store.list(served(resource), { resourceVersion: versions[read] })).items.map((item) => item.object()),
    update: async (resource, name, change) => {
      await store
        .update(served(resource), { namespace: "", name }, (current) => {
          const object = current && change(current.object());
          return object === undefined ? { kind: "none" } : { kind: "put", object };
        })
        .catch(ignoreNotFound);
    },
  };
}

function ignoreNotFound(error: unknown): undefined {
  if (!(error instanceof StorageError) || error.failure.code !== "notFound") throw error;
}
