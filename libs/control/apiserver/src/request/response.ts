// The request and response types of handlers. They are independent of the HTTP version and of WebSockets.
import type { IncomingHttpHeaders } from "node:http";
import type { Readable } from "node:stream";
import type { ServedRelease } from "@triarch/api";
import { exactJson, type FailureStatus } from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import type { UserInfo } from "@triarch/auth";
import type { TunnelEnd } from "./tunnel.ts";
import type { RequestInfo } from "./request-info.ts";

export interface ApiRequest {
  readonly method: string;
  /** The URL as received, including the query. */
  readonly url: string;
  /** Without the query. */
  readonly path: string;
  readonly query: URLSearchParams;
  readonly headers: IncomingHttpHeaders;
  /** Empty if the request has no body. */
  readonly body: Uint8Array;
  /** The unread body of a proxied request. Undefined if there is no body or it is in `body`. */
  readonly bodyStream: Readable | undefined;
  /** The protocol in the `Upgrade` header (`websocket`, `SPDY/3.1`); undefined for an ordinary request. */
  readonly upgrade: string | undefined;
  readonly user: UserInfo;
  readonly info: RequestInfo;
  /** Aborted when the client disconnects or the server stops. */
  readonly signal: () => AbortSignal;
  /** Messages for `Warning` headers. Handlers append to it. */
  readonly warnings: string[];
  /** Annotations that admission plugins add to the audit event. */
  readonly auditAnnotations: Map<string, string>;
  /** The Kubernetes release that the server presented when the request was authorized. Default: the current one. */
  readonly release?: ServedRelease | undefined;
}

export interface DocumentResponse {
  readonly kind: "document";
  readonly statusCode: number;
  readonly contentType: string;
  readonly body: Uint8Array | string | PartedBody;
  readonly headers?: Readonly<Record<string, string | string[]>>;
}

/** An empty part yields to the event loop. A promise is awaited before the next part is taken. */
export type BodyPart = Uint8Array | Promise<void>;

/** A body that is encoded incrementally, as fast as the client reads it. */
export interface PartedBody {
  /** Called once. An error after the first part destroys the connection. */
  parts(): Iterable<BodyPart>;
}

/** A response that streams until its source ends: a watch, a log or a proxied response. */
export interface StreamResponse {
  readonly kind: "stream";
  readonly contentType: string;
  /** Default: 200. */
  readonly statusCode?: number;
  readonly headers?: Readonly<Record<string, string | string[]>>;
  /** It begins with the whole state of a resource, which is worth compressing for a client that accepts gzip. */
  readonly isWatchList?: boolean;
  /** Starts the source. Called once, after the response headers have been written. */
  run(sink: StreamSink): void;
}

export interface StreamSink {
  /** @returns false when the client's buffer is full; the source must then wait for the `onDrained` handler */
  write(chunk: Uint8Array): boolean;
  /** The client does not see where one write ends and the next begins. */
  readonly isByteStream?: boolean;
  /** Sets the single handler that is called on each drain. */
  onDrained(handler: () => void): void;
  end(): void;
  /** Called once by a watch, after it has sent its initial events. */
  onStarted?: () => void;
  /** Destroys the connection, so that the client can see that the response is incomplete. */
  abort(): void;
  /** Aborted when the client disconnects or the server stops. */
  readonly signal: AbortSignal;
}

/** A response that turns the connection into a tunnel between the client and the upstream server. */
export interface UpgradeResponse {
  readonly kind: "upgrade";
  /** The headers of the upstream 101 response, as alternating names and values. */
  readonly rawHeaders: readonly string[];
  /** Called once, after the response headers have been written. */
  run(client: TunnelEnd, signal: AbortSignal): void;
  /** Called instead of `run` if the client has already disconnected. */
  abandon(): void;
}

export type ApiResponse = DocumentResponse | StreamResponse | UpgradeResponse;

/** Returns a body as one buffer. @throws Error if one of its items is encoded by another thread */
export function wholeBody(body: DocumentResponse["body"]): Uint8Array {
  if (typeof body === "string") return Buffer.from(body);
  return "parts" in body ? Buffer.concat([...body.parts()].filter((part) => part instanceof Uint8Array)) : body;
}

/** Waits among the parts of a body. The yielded promise never rejects, because a consumer whose client has gone drops it. */
export function* awaited(bytes: Uint8Array | Promise<Uint8Array>): Generator<BodyPart, Uint8Array> {
  if (!(bytes instanceof Promise)) return bytes;
  const settled: PromiseSettledResult<Uint8Array>[] = [];
  yield Promise.allSettled([bytes]).then((results) => void settled.push(...results));
  const result = assertDefined(settled[0], "a promise among the parts is awaited");
  if (result.status === "rejected") throw result.reason;
  return result.value;
}

export const jsonType = "application/json";

export function jsonResponse(document: unknown, statusCode = 200, contentType = jsonType): DocumentResponse {
  return { kind: "document", statusCode, contentType, body: exactJson(document) };
}

export function textResponse(body: string, statusCode = 200): DocumentResponse {
  return { kind: "document", statusCode, contentType: "text/plain; charset=utf-8", body };
}

export function statusResponse(status: FailureStatus): DocumentResponse {
  const retryAfter = status.details?.retryAfterSeconds;
  return {
    ...jsonResponse(status, status.code),
    ...(retryAfter === undefined ? {} : { headers: { "retry-after": String(retryAfter) } }),
  };
}
