// Builds the response to an upgrade request: a tunnel if the upstream accepts, otherwise the upstream's rejection.
import type { IncomingMessage } from "node:http";
import { failure, StatusError } from "@triarch/apimachinery";
import { connectionFailureText } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { ApiResponse, ApiRequest } from "../request/response.ts";
import { type Headers, responseHeaders } from "./forwarded-headers.ts";
import { joinSockets } from "../request/tunnel.ts";
import { requestUpgrade, type UpgradeRequest } from "./upstream-upgrade.ts";

/** An upstream's rejection body is truncated to this size. */
const rejectionBytesMax = 64 * 1024;

/** @throws StatusError 500, as in Kubernetes, if the upstream cannot be reached */
export async function upgradeResponse(
  platform: Platform,
  request: ApiRequest,
  upgrade: Omit<UpgradeRequest, "signal">,
): Promise<ApiResponse> {
  const result = await requestUpgrade(platform, { ...upgrade, signal: request.signal() }).catch((error: unknown) => {
    const status = failure(500, undefined, `error dialing backend: ${connectionFailureText(error)}`);
    throw new StatusError(status, { cause: error });
  });
  if (result.kind === "rejected") return relayRejection(result.response);
  return {
    kind: "upgrade",
    rawHeaders: result.rawHeaders,
    run: (client, signal) => joinSockets(platform.timers, client, result, signal),
    abandon: () => void result.socket.destroy(),
  };
}

/** Relays the rejection unchanged, because clients display its text. */
async function relayRejection(response: IncomingMessage): Promise<ApiResponse> {
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    chunks.push(chunk);
    sizeBytes += chunk.length;
    if (sizeBytes > rejectionBytesMax) break;
  }
  response.destroy();
  const { "content-type": contentType = "text/plain", ...headers }: Headers = responseHeaders(response.headers);
  delete headers["content-length"];
  return {
    kind: "document",
    statusCode: response.statusCode ?? 502,
    contentType: String(contentType),
    body: Buffer.concat(chunks).subarray(0, rejectionBytesMax),
    headers,
  };
}
