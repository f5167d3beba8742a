// exec, attach and portforward: translates the request to the kubelet's API and turns the connection into a tunnel. The
// client and the kubelet negotiate the inner protocol (WebSocket channels, SPDY).
import { badRequest, StatusError } from "@triarch/apimachinery";
import type { ApiResponse } from "../request/response.ts";
import { isTrue } from "../request/request-info.ts";
import { kubeletsOf, nodeOfPod, podOf } from "./pod-on-node.ts";
import { upgradeHeaders } from "../tunnel/forwarded-headers.ts";
import { upgradeResponse } from "../tunnel/upgrade-response.ts";
import type { ResourceCall } from "./api.ts";
import { admitConnection } from "./connect.ts";
import { containerOf } from "./pod-log.ts";

/** Maps the API's stream parameters to the kubelet's. */
const streams = { stdin: "input", stdout: "output", stderr: "error", tty: "tty" } as const;

export async function handleExec(call: ResourceCall): Promise<ApiResponse> {
  return handleCommand(call, "exec");
}

export async function handleAttach(call: ResourceCall): Promise<ApiResponse> {
  return handleCommand(call, "attach");
}

/** @throws StatusError 400 | 404 | 500 | 503 */
async function handleCommand(call: ResourceCall, kind: "exec" | "attach"): Promise<ApiResponse> {
  await admitConnection(call);
  const { query } = call.request;
  const pod = await podOf(call);
  const container = containerOf(pod, call.info.name, query.get("container") ?? "");
  const parameters = new URLSearchParams();
  if (kind === "exec") for (const part of query.getAll("command")) parameters.append("command", part);
  for (const [ours, kubelets] of Object.entries(streams)) if (isTrue(query.get(ours))) parameters.set(kubelets, "1");
  return tunnelTo(
    call,
    await nodeOfPod(call.api, pod),
    [kind, call.info.namespace, call.info.name, container],
    parameters,
  );
}

export async function handlePortForward(call: ResourceCall): Promise<ApiResponse> {
  await admitConnection(call);
  const pod = await podOf(call);
  const parameters = new URLSearchParams();
  for (const port of call.request.query.getAll("ports")) parameters.append("port", port);
  return tunnelTo(
    call,
    await nodeOfPod(call.api, pod),
    ["portForward", call.info.namespace, call.info.name],
    parameters,
  );
}

async function tunnelTo(
  { api, request }: ResourceCall,
  node: Awaited<ReturnType<typeof nodeOfPod>>,
  parts: readonly string[],
  query: URLSearchParams,
): Promise<ApiResponse> {
  if (request.upgrade === undefined) throw new StatusError(badRequest("Upgrade request required"));
  const kubelets = kubeletsOf(api);
  const path = `/${parts.map(encodeURIComponent).join("/")}`;
  return upgradeResponse(api.platform, request, {
    url: new URL(`${kubelets.urlOf(node)}${path}${query.size === 0 ? "" : `?${query.toString()}`}`),
    method: request.method,
    headers: upgradeHeaders(request.headers),
    tls: kubelets.tls,
  });
}
