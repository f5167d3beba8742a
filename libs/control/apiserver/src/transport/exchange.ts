// One request and its response as Node delivers them, and their translation into a `RawRequest`.
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Platform } from "@triarch/platform";
import { isExtensionPath } from "../request/extension.ts";
import type { RawRequest } from "../request/raw-request.ts";
import type { ClientSignal } from "./client-signal.ts";
import { http2StreamOf } from "./deadlines.ts";
import { certificateOf } from "./peer.ts";
import { isProxyPath } from "./upgrades.ts";

export interface Exchange {
  /** The audit ID. */
  readonly id: string;
  readonly incoming: IncomingMessage;
  readonly outgoing: ServerResponse;
  /** The body is streamed upstream or to an extension, without being buffered or limited. */
  readonly isProxied: boolean;
}

/** HTTP/2 allows any word as a method, and one such as `LIST` must not reach the handlers as a verb. */
export const servedMethods: ReadonlySet<string> = new Set(["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"]);

export function openExchange(platform: Platform, incoming: IncomingMessage, outgoing: ServerResponse): Exchange {
  const { headers } = incoming;
  const url = incoming.url ?? "/";
  const isProxied = isProxyPath(url) || isExtensionPath(url);
  const stream = http2StreamOf(incoming);
  if (stream?.endAfterHeaders === false) {
    // HTTP/2 needs no header for a body to follow. With this one, later code can treat both protocols alike.
    if (headers["content-length"] === undefined) headers["transfer-encoding"] = "chunked";
    // Node ends the body of a reset stream normally, so the backend would treat a truncated body as complete.
    if (isProxied) stream.once("aborted", () => incoming.destroy());
  }
  return { id: givenAuditId(headers["audit-id"]) ?? platform.random.uuid(), incoming, outgoing, isProxied };
}

/** Whether a body must be read before the handler runs. The body of a GET or HEAD is ignored. */
export function hasBufferedBody({ incoming: { method, headers }, isProxied }: Exchange): boolean {
  if (method === "GET" || method === "HEAD" || isProxied) return false;
  return headers["content-length"] !== undefined || headers["transfer-encoding"] !== undefined;
}

export function rawRequestOf(
  { id, incoming, isProxied }: Exchange,
  body: Uint8Array,
  signal: ClientSignal,
): RawRequest {
  return {
    id,
    method: incoming.method ?? "GET",
    url: incoming.url ?? "/",
    headers: incoming.headers,
    rawHeaders: incoming.rawHeaders,
    body,
    certificate: certificateOf(incoming),
    remoteAddress: incoming.socket.remoteAddress,
    bodyStream: isProxied ? incoming : undefined,
    upgrade: undefined,
    signal: () => signal.get(),
  };
}

/** A client may choose its request's audit ID. IDs that are unsafe to log are ignored. */
function givenAuditId(header: string | readonly string[] | undefined): string | undefined {
  return typeof header === "string" && /^[\w.-]{1,64}$/.test(header) ? header : undefined;
}
