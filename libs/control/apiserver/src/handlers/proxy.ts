// The proxy of pods, services and nodes: any method and path, bodies of any length in both directions, upgrades too.
import { failure, pathNotFound, serviceUnavailable, StatusError } from "@triarch/apimachinery";
import { connectionFailureText } from "@triarch/base";
import type { Readable } from "node:stream";
import { request as send } from "undici";
import type { ApiResponse, ApiRequest } from "../request/response.ts";
import { hostNamed, requestHeaders, responseHeaders, upgradeHeaders } from "../tunnel/forwarded-headers.ts";
import { passBody } from "../tunnel/pass-body.ts";
import { findUpstream } from "./proxy-upstream.ts";
import type { Upstream } from "../tunnel/service-resolver.ts";
import { htmlBytesMax, type ProxyPlace, rewriteLink, rewrittenPage } from "../tunnel/rewrite.ts";
import { upgradeResponse } from "../tunnel/upgrade-response.ts";
import type { ResourceCall } from "./api.ts";
import { admitConnection } from "./connect.ts";

const pathPattern = /^(\/api\/v1\/(?:namespaces\/[^/]+\/)?(?:pods|services|nodes)\/[^/]+\/proxy)(\/.*)?$/;

/** @throws StatusError 400 | 404 | 503 */
export async function handleProxy(call: ResourceCall): Promise<ApiResponse> {
  const { request } = call;
  const [, prefix, path = ""] = pathPattern.exec(request.path) ?? [];
  if (prefix === undefined) throw new StatusError(pathNotFound());
  await admitConnection(call, path);
  const upstream = await findUpstream(call);
  const question = request.url.indexOf("?");
  const query = question < 0 ? "" : request.url.slice(question);
  const url = new URL(upstream.origin);
  const place = { prefix, hosts: [url.host, hostNamed(request.headers)] };
  if (request.upgrade !== undefined) {
    const target = `${upstream.origin}${path === "" ? "/" : path}${query}`;
    const headers = { ...upgradeHeaders(request.headers), ...forwarded(request, prefix + path) };
    return upgradeResponse(call.api.platform, request, {
      url: new URL(target),
      method: request.method,
      headers,
      tls: upstream.tls,
    });
  }
  if (path === "" && (request.method === "GET" || request.method === "HEAD")) return toFolder(request.path, query);
  return pass(request, upstream, { place, path: `${path === "" ? "/" : path}${query}`, uri: prefix + path });
}

/** Redirects to the path with a trailing slash, which the root page's relative links need. */
function toFolder(path: string, query: string): ApiResponse {
  const headers = { location: `${path}/${query}` };
  return { kind: "document", statusCode: 301, contentType: "text/plain", body: "", headers };
}

function forwarded(request: ApiRequest, uri: string): Record<string, string> {
  return {
    "x-forwarded-uri": uri,
    "x-forwarded-host": hostNamed(request.headers),
    "x-forwarded-proto": "https",
  };
}

interface Passing {
  readonly place: ProxyPlace;
  readonly path: string;
  /** The URI that the client requested. */
  readonly uri: string;
}

async function pass(request: ApiRequest, upstream: Upstream, { place, path, uri }: Passing): Promise<ApiResponse> {
  const length = request.headers["content-length"];
  const hasBody = request.bodyStream !== undefined && (length !== undefined || "transfer-encoding" in request.headers);
  const response = await send(upstream.origin + path, {
    dispatcher: upstream.dispatcher,
    method: request.method,
    headers: {
      ...requestHeaders(request.headers),
      ...(hasBody && length !== undefined ? { "content-length": length } : {}),
      ...forwarded(request, uri),
    },
    body: hasBody ? (request.bodyStream ?? null) : null,
    signal: request.signal(),
  }).catch((error: unknown) => {
    if (request.signal().aborted) throw new StatusError(failure(499, "ClientClosedRequest", "the client is gone"));
    const why = `error trying to reach service: ${connectionFailureText(error)}`;
    throw new StatusError(serviceUnavailable(why), { cause: error });
  });
  const { "content-type": type, ...headers } = responseHeaders(response.headers);
  const { location } = headers;
  if (typeof location === "string") headers["location"] = rewriteLink(location, place);
  const contentType = typeof type === "string" ? type : undefined;
  const head = { statusCode: response.statusCode, contentType: contentType ?? "", headers };
  const isPage = contentType?.toLowerCase().startsWith("text/html") === true && request.method !== "HEAD";
  const page = isPage ? await wholePage(response.body) : { kind: "long" as const, begin: [] };
  if (page.kind === "long") {
    return { kind: "stream", ...head, run: (sink) => passBody(page.begin, response.body, sink) };
  }
  const rewritten = rewrittenPage(page.bytes, String(headers["content-encoding"] ?? ""), place);
  if (rewritten !== undefined) delete headers["content-encoding"];
  delete headers["content-length"];
  return { kind: "document", ...head, headers, body: rewritten ?? page.bytes };
}

type Page =
  | { readonly kind: "whole"; readonly bytes: Buffer }
  /** The page is too large to rewrite. `begin` holds the part already read. */
  | { readonly kind: "long"; readonly begin: readonly Buffer[] };

async function wholePage(body: Readable): Promise<Page> {
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  for await (const chunk of body.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
    chunks.push(chunk);
    sizeBytes += chunk.length;
    if (sizeBytes > htmlBytesMax) return { kind: "long", begin: chunks };
  }
  return { kind: "whole", bytes: Buffer.concat(chunks) };
}
