import { parseUntrustedJson } from "@triarch/base";
import { type OutboundRequest, outboundRequest } from "@triarch/outbound";
import type { Platform } from "@triarch/platform";

const responseBytesMax = 1024 * 1024;

/** A request to an identity provider or a review webhook. Redirects are not followed. @throws Error */
export async function requestJson(platform: Platform, url: string, request: OutboundRequest): Promise<unknown> {
  const response = await outboundRequest(url, request, { platform });
  const { statusCode = 0 } = response;
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    sizeBytes += chunk.length;
    if (sizeBytes > responseBytesMax) throw new Error(`${url} returned more than ${responseBytesMax} bytes`);
    chunks.push(chunk);
  }
  if (statusCode < 200 || statusCode >= 300) throw new Error(`${url} returned HTTP ${statusCode}`);
  try {
    return parseUntrustedJson(new TextDecoder().decode(Buffer.concat(chunks)));
  } catch {
    // The parser's message would quote the response, which may repeat a token.
    throw new Error(`${url} did not return JSON`);
  }
}
