// The status and headers of a response, on HTTP/1.1 and HTTP/2.
import type { ServerResponse } from "node:http";
import { Http2ServerResponse } from "node:http2";

export type HeaderValue = string | string[];

/** @param head alternating names and values, which HTTP/1.1 writes without building a header map */
export function sendHead(
  response: ServerResponse | Http2ServerResponse,
  statusCode: number,
  head: HeaderValue[],
): void {
  if (!(response instanceof Http2ServerResponse)) return void response.writeHead(statusCode, head);
  const { stream } = response;
  if (stream.closed || stream.destroyed) return;
  for (let i = 0; i < head.length; i += 2) response.appendHeader(head[i] as string, head[i + 1] as HeaderValue);
  // `writeHead` would wait for trailers and end the stream in a later turn of the event loop. If the server died in
  // between, the client would have a broken body, which client-go does not retry.
  stream.respond({ ...response.getHeaders(), ":status": statusCode });
}
