import type { IncomingMessage } from "node:http";
import { parseUntrustedJson } from "@triarch/base";
import { type OutboundRequest, outboundRequest } from "@triarch/net";
import type { Platform } from "@triarch/platform";
import { redirectChainMax, redirectTarget } from "../request/webhook-url.ts";

const responseBytesMax = 1024 * 1024;

/** The response had a status other than 2xx. */
export class HttpStatusError extends Error {
  override readonly name = "HttpStatusError";
  readonly statusCode: number;
  readonly retryAfterSeconds: number | undefined;

  constructor(url: URL, { statusCode = 0, headers }: IncomingMessage) {
    super(`${url.href} returned HTTP ${statusCode}`);
    this.statusCode = statusCode;
    const retryAfter = headers["retry-after"] ?? "";
    this.retryAfterSeconds = /^\d+$/.test(retryAfter) ? Number(retryAfter) : undefined;
  }
}

/** A request to an identity provider or a review webhook. @throws HttpStatusError | Error */
export async function requestJson(platform: Platform, firstUrl: string, request: OutboundRequest): Promise<unknown> {
  const { method = "GET" } = request;
  let url = new URL(firstUrl);
  for (let sent = 0; sent < redirectChainMax; sent++) {
    const response = await outboundRequest(url.href, request, { platform });
    const { statusCode = 0, headers } = response;
    const body = await readBody(url, response);
    if (statusCode >= 200 && statusCode < 300) return parseBody(url, body);
    const target = redirectTarget({ method, url }, { statusCode, location: headers.location });
    if (target === undefined) throw new HttpStatusError(url, response);
    url = target;
  }
  throw new Error(`${firstUrl} stopped after ${redirectChainMax} redirects`);
}

async function readBody(url: URL, response: AsyncIterable<Buffer>): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  for await (const chunk of response) {
    sizeBytes += chunk.length;
    if (sizeBytes > responseBytesMax) throw new Error(`${url.href} returned more than ${responseBytesMax} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

function parseBody(url: URL, body: Buffer): unknown {
  try {
    return parseUntrustedJson(new TextDecoder().decode(body));
  } catch {
    // The parser's message would quote the response, which may repeat a token.
    throw new Error(`${url.href} did not return JSON`);
  }
}
