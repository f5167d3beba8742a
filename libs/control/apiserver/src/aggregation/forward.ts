// Forwards a request to an aggregated API server with the user's identity. Watches and upgrades are passed through.
import { serviceUnavailable, StatusError } from "@triarch/apimachinery";
import { connectionFailureText } from "@triarch/base";
import { request as send } from "undici";
import type { Platform } from "@triarch/platform";
import { type ApiResponse, type ApiRequest, textResponse } from "../request/response.ts";
import { requestHeaders, responseHeaders, upgradeHeaders } from "../tunnel/forwarded-headers.ts";
import { passBody } from "../tunnel/pass-body.ts";
import { upgradeResponse } from "../tunnel/upgrade-response.ts";
import { identityHeaders, withoutIdentity } from "./front-proxy.ts";
import type { RemoteApi, RemoteApis } from "./remote-apis.ts";

/** This server's own check takes precedence over the stored status: another server may be unable to reach the pods. */
function isReachable({ discovery }: RemoteApis, api: RemoteApi): boolean {
  const known = discovery.known(api.name);
  return known === undefined ? api.isAvailable : known.problem === undefined;
}

/** @throws StatusError 503 */
export async function forward(
  platform: Platform,
  apis: RemoteApis,
  api: RemoteApi,
  request: ApiRequest,
): Promise<ApiResponse> {
  if (!isReachable(apis, api)) return textResponse("service unavailable\n", 503);
  const { origin, host, dispatcher, tls } = await apis.upstream(api);
  const { method, url, body, user, upgrade } = request;
  const identity = { host, ...identityHeaders(user) };
  if (upgrade !== undefined) {
    const headers = { ...withoutIdentity(upgradeHeaders(request.headers)), ...identity };
    return upgradeResponse(platform, request, { url: new URL(origin + url), method, headers, tls });
  }
  const response = await send(origin + url, {
    dispatcher,
    method,
    headers: { ...withoutIdentity(requestHeaders(request.headers)), ...identity },
    body: body.byteLength === 0 ? null : body,
    ...(method === "DELETE" && { reset: false }), // or undici closes the connection after its body
    signal: request.signal(),
  }).catch((error: unknown) => {
    throw new StatusError(serviceUnavailable(`error trying to reach service: ${connectionFailureText(error)}`), {
      cause: error,
    });
  });
  const { "content-type": contentType = "", ...headers } = responseHeaders(response.headers);
  return {
    kind: "stream",
    statusCode: response.statusCode,
    contentType: String(contentType),
    headers,
    run: (sink) => passBody([], response.body, sink),
  };
}
