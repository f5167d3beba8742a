import { exactJson, parseExactJson } from "@triarch/apimachinery";
import { apiErrorOf, HttpClient, type FinalResponse, type HttpClientOptions, type MasterEvent } from "./http-client.ts";
import { KubeconfigFile } from "./kubeconfig-file.ts";
import { TransportError } from "./types.ts";
import { jsonLines } from "./json-lines.ts";
import { apiVersionOf, resourcePath } from "./resource-refs.ts";
import type { TokenSource } from "./service-account-token.ts";
import type {
  KubeClient,
  KubeObject,
  ListOptions,
  ObjectList,
  PatchType,
  ResourceRef,
  WatchEvent,
  WatchOptions,
} from "./types.ts";

export interface KubeClientOptions extends HttpClientOptions {
  /**
   * Decodes integers past 2^53-1 as `bigint` instead of rounding them. Set it in a program that writes back or copies what
   * it reads, and wrap int64 fields in `Number()` for arithmetic. A `bigint` in a request is always sent exactly.
   */
  readonly exactIntegers?: boolean;
}

/** A `KubeClient` whose list of masters can be inspected and replaced. */
export interface BalancedKubeClient extends KubeClient {
  setServers(urls: readonly string[]): void;
  masters(): readonly { readonly url: string; readonly healthy: boolean }[];
  onMasterEvent(handler: (event: MasterEvent) => void): void;
  /** A client for another identity on the same connections. Closing it does nothing. */
  withToken(tokens: TokenSource): KubeClient;
  /** A client on the same connections whose writes all carry the current fencing token. Closing it does nothing. */
  fenced(fencingToken: () => string): BalancedKubeClient;
}

/** How long to check whether an object is gone after a DELETE of unknown outcome. */
const deleteCheckTimeoutMs = 2_000;

const patchContentTypes: Readonly<Record<PatchType, string>> = {
  json: "application/json-patch+json",
  merge: "application/merge-patch+json",
  strategic: "application/strategic-merge-patch+json",
  apply: "application/apply-patch+yaml",
};

/** A client that follows its kubeconfig: changed masters, certificates and tokens take effect within a second. */
export async function kubeClientFromFile(
  file: string,
  options: Omit<KubeClientOptions, "access">,
): Promise<BalancedKubeClient> {
  const kubeconfig = new KubeconfigFile(file);
  const http = new HttpClient({ ...options, access: await kubeconfig.load() });
  kubeconfig.follow((access) => http.setAccess(access), options.logger);
  return {
    ...balancedClient(http, options),
    close: () => {
      kubeconfig.close();
      return http.close();
    },
  };
}

/** A client with fixed credentials. */
export function createKubeClient(options: KubeClientOptions): BalancedKubeClient {
  return balancedClient(new HttpClient(options), options);
}

type TypedOptions = Pick<KubeClientOptions, "userAgent" | "exactIntegers">;
type Requests = Pick<HttpClient, "request" | "close">;

function balancedClient(http: HttpClient, options: TypedOptions, requests: Requests = http): BalancedKubeClient {
  return {
    ...typedClient(requests, options),
    setServers: (urls) => http.setServers(urls),
    masters: () => http.masters(),
    onMasterEvent: (handler) => http.onMasterEvent(handler),
    withToken: (tokens) => typedClient(withToken(requests, tokens), options),
    fenced: (fencingToken) => balancedClient(http, options, withFencingToken(requests, fencingToken)),
  };
}

function withFencingToken(http: Requests, current: () => string): Requests {
  const isRead = (method: string): boolean => method === "GET" || method === "HEAD";
  return {
    request: (request) => http.request(isRead(request.method) ? request : { ...request, fencingToken: current() }),
    close: () => Promise.resolve(),
  };
}

/** A request that gets 401 was not processed, so it is sent once more with a new token. */
function withToken(http: Requests, tokens: TokenSource): Requests {
  const send: Requests["request"] = async (request) => {
    const token = await tokens.current();
    const response = await http.request({
      ...request,
      headers: { ...request.headers, authorization: `Bearer ${token}` },
    });
    if (response.statusCode === 401) tokens.rejected(token);
    return response;
  };
  return {
    request: async (request) => {
      const response = await send(request);
      return response.statusCode === 401 ? send(request) : response;
    },
    close: () => Promise.resolve(),
  };
}

interface RequestParts {
  readonly query?: URLSearchParams;
  readonly body?: unknown;
  readonly contentType?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly idempotent: boolean;
  readonly signal?: AbortSignal | undefined;
}

function typedClient(http: Requests, options: TypedOptions): KubeClient {
  const parse: (text: string) => unknown = options.exactIntegers === true ? parseExactJson : JSON.parse;
  const send = (method: string, path: string, parts: RequestParts): Promise<FinalResponse> =>
    http.request({
      method,
      path: withQuery(path, parts.query),
      headers: {
        ...(parts.body !== undefined && { "content-type": parts.contentType ?? "application/json" }),
        ...parts.headers,
      },
      body: parts.body === undefined ? undefined : exactJson(parts.body),
      idempotent: parts.idempotent,
      signal: parts.signal,
    });
  const call = async <T>(method: string, path: string, parts: RequestParts): Promise<T> =>
    parse(successBody(await send(method, path, parts)).toString("utf8")) as T;

  return {
    get: (ref, key, getOptions) =>
      call("GET", resourcePath(ref, key), { idempotent: true, signal: getOptions?.signal }),

    async list<T extends KubeObject>(ref: ResourceRef, listOptions: ListOptions = {}): Promise<ObjectList<T>> {
      return call("GET", resourcePath(ref, { namespace: listOptions.namespace }), {
        query: listQuery(listOptions),
        headers: acceptHeader(listOptions, "PartialObjectMetadataList"),
        idempotent: true,
        signal: listOptions.signal,
      });
    },

    create(ref, object, createOptions) {
      const query = new URLSearchParams({ fieldManager: options.userAgent });
      if (createOptions?.dryRun === true) query.set("dryRun", "All");
      const body = { apiVersion: apiVersionOf(ref), kind: ref.kind, ...object };
      return call("POST", resourcePath(ref, { namespace: object.metadata?.namespace }), {
        query,
        body,
        idempotent: false,
      });
    },

    update(ref, object, updateOptions) {
      const { namespace, name } = object.metadata ?? {};
      if (name === undefined) throw new TypeError("update needs metadata.name");
      const body = { apiVersion: apiVersionOf(ref), kind: ref.kind, ...object };
      const path = resourcePath(ref, { namespace, name, subresource: updateOptions?.subresource });
      // With a resourceVersion, a repeated write can only conflict; it cannot undo a later one.
      const idempotent = isPrecondition(object.metadata?.resourceVersion);
      const query = new URLSearchParams({ fieldManager: options.userAgent });
      return call("PUT", path, { query, body, idempotent, signal: updateOptions?.signal });
    },

    patch(ref, key, patch, patchOptions) {
      const query = new URLSearchParams({ fieldManager: patchOptions.fieldManager ?? options.userAgent });
      if (patchOptions.force === true) query.set("force", "true");
      return call("PATCH", resourcePath(ref, { ...key, subresource: patchOptions.subresource }), {
        query,
        body: patch,
        contentType: patchContentTypes[patchOptions.type],
        idempotent: isPrecondition((patch as KubeObject | null)?.metadata?.resourceVersion),
      });
    },

    async delete(ref, key, deleteOptions) {
      const body = { apiVersion: "v1", kind: "DeleteOptions", ...deleteOptions };
      const path = resourcePath(ref, key);
      // Without a precondition, a repeated DELETE could remove a new object of the same name.
      const idempotent = Boolean(body.preconditions?.uid ?? body.preconditions?.resourceVersion);
      try {
        const response = await send("DELETE", path, { body, idempotent });
        if (response.statusCode !== 404 || !response.afterUnknownOutcome) successBody(response);
      } catch (error) {
        if (idempotent || !(error instanceof TransportError) || error.notSent) throw error;
        const signal = AbortSignal.timeout(deleteCheckTimeoutMs);
        const current = await send("GET", path, { idempotent: true, signal }).catch(() => undefined);
        if (current?.statusCode !== 404) throw error;
      }
    },

    createSubresource(ref, key, subresource, object) {
      return call("POST", resourcePath(ref, { ...key, subresource }), { body: object, idempotent: false });
    },

    async *watch<T extends KubeObject>(ref: ResourceRef, watchOptions: WatchOptions): AsyncGenerator<WatchEvent<T>> {
      const query = listQuery(watchOptions);
      query.set("watch", "true");
      if (watchOptions.allowWatchBookmarks !== false) query.set("allowWatchBookmarks", "true");
      if (watchOptions.timeoutSeconds !== undefined) query.set("timeoutSeconds", String(watchOptions.timeoutSeconds));
      const { statusCode, body, stream } = await http.request({
        idempotent: true,
        streaming: true,
        method: "GET",
        path: withQuery(resourcePath(ref, { namespace: watchOptions.namespace }), query),
        headers: acceptHeader(watchOptions, "PartialObjectMetadata"),
        signal: watchOptions.signal,
      });
      if (stream === undefined) throw apiErrorOf(statusCode, body);
      try {
        for await (const line of jsonLines(stream, parse)) yield line as WatchEvent<T>;
      } catch (error) {
        throw new TransportError(`the watch was interrupted: ${(error as Error).message}`, false, { cause: error });
      }
    },

    async raw({ method, path, ...parts }) {
      const idempotent = method === "GET" || method === "HEAD";
      const { statusCode, headers, body } = await send(method, path, { ...parts, idempotent });
      return { statusCode, headers, body };
    },

    close: () => http.close(),
  };
}

/** @throws ApiError for a status outside 2xx */
function successBody({ statusCode, body }: FinalResponse): Buffer {
  if (statusCode < 200 || statusCode > 299) throw apiErrorOf(statusCode, body);
  return body;
}

function withQuery(path: string, query: URLSearchParams | undefined): string {
  return query === undefined || query.size === 0 ? path : `${path}?${query.toString()}`;
}

function acceptHeader({ metadataOnly }: ListOptions, kind: string): Record<string, string> {
  return metadataOnly === true ? { accept: `application/json;as=${kind};g=meta.k8s.io;v=v1,application/json` } : {};
}

function listQuery(options: ListOptions): URLSearchParams {
  const query = new URLSearchParams();
  if (options.labelSelector !== undefined) query.set("labelSelector", options.labelSelector);
  if (options.fieldSelector !== undefined) query.set("fieldSelector", options.fieldSelector);
  if (options.resourceVersion !== undefined) query.set("resourceVersion", options.resourceVersion);
  if (options.limit !== undefined) query.set("limit", String(options.limit));
  if (options.continue !== undefined) query.set("continue", options.continue);
  return query;
}

/** A write whose resourceVersion is empty or zero is unconditional. */
function isPrecondition(resourceVersion: string | undefined): boolean {
  return Number(resourceVersion) > 0;
}
