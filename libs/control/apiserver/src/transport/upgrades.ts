// Handles the HTTP/1.1 `upgrade` event, which has three outcomes:
// - a tunnel, with any inner protocol, to a kubelet or pod (exec, attach, portforward, proxy) or to a subresource of an
//   aggregated API server;
// - a WebSocket for a watch or log, which is passed to the existing listeners;
// - a plain HTTP rejection with a Status, so that clients fall back. They would not understand the WebSocket library's
//   error.
import { STATUS_CODES, type IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { resources } from "@triarch/api";
import { badRequest } from "@triarch/apimachinery";
import { type DocumentResponse, statusResponse, type UpgradeResponse, wholeBody } from "../request/response.ts";
import { parseRequestInfo, type ResourceRequest } from "../request/request-info.ts";

interface UpgradingServer {
  listeners(event: "upgrade"): unknown[];
  removeAllListeners(event: "upgrade"): unknown;
  on(event: "upgrade", listener: UpgradeListener): unknown;
}

type UpgradeListener = (request: IncomingMessage, socket: Socket, head: Buffer) => void;

const tunnelled: ReadonlySet<string> = new Set([
  "pods/exec",
  "pods/attach",
  "pods/portforward",
  "pods/proxy",
  "services/proxy",
  "nodes/proxy",
]);
const proxied: ReadonlySet<string> = new Set(["pods/proxy", "services/proxy", "nodes/proxy"]);
const ownGroups: ReadonlySet<string> = new Set(resources.map(({ group }) => group));

/** Runs ahead of the existing `upgrade` listeners, which then receive only this server's own WebSocket handshakes. */
export function takeUpgrades(server: UpgradingServer, tunnel: UpgradeListener): void {
  const others = server.listeners("upgrade") as UpgradeListener[];
  server.removeAllListeners("upgrade");
  server.on("upgrade", (request, socket, head) => {
    const wanted = request.headers.upgrade ?? "";
    socket.on("error", () => socket.destroy());
    if (isTunnelled(request.url ?? "/")) return tunnel(request, socket, head);
    if (request.method === "GET" && wanted.toLowerCase() === "websocket") {
      for (const listener of others) listener.call(server, request, socket, head);
      return;
    }
    writeDocument(
      socket,
      statusResponse(badRequest(`nothing at this path can be upgraded to ${wanted}; nothing was done`)),
    );
  });
}

/** Whether requests to this path are streamed upstream, with no limit on the body size. */
export function isProxyPath(url: string): boolean {
  if (!url.includes("/proxy")) return false;
  const info = resourceAt(url);
  return info?.group === "" && proxied.has(`${info.resource}/${info.subresource}`);
}

function isTunnelled(url: string): boolean {
  const info = resourceAt(url);
  if (info === undefined || info.subresource === "") return false;
  return info.group === "" ? tunnelled.has(`${info.resource}/${info.subresource}`) : !ownGroups.has(info.group);
}

/** Undefined for a non-resource path or a malformed one. */
function resourceAt(url: string): ResourceRequest | undefined {
  const question = url.indexOf("?");
  const path = question < 0 ? url : url.slice(0, question);
  try {
    const info = parseRequestInfo("GET", path, new URLSearchParams());
    return info.kind === "resource" ? info : undefined;
  } catch {
    return undefined;
  }
}

/** Writes an ordinary response on a connection that requested an upgrade, then closes it. */
export function writeDocument(socket: Socket, response: DocumentResponse): void {
  const body = wholeBody(response.body);
  const headers = Object.entries(response.headers ?? {}).flatMap(([name, value]) =>
    [value].flat().map((item) => `${name}: ${item}`),
  );
  const head = [
    `HTTP/1.1 ${response.statusCode} ${STATUS_CODES[response.statusCode] ?? "Unknown"}`,
    `content-type: ${response.contentType}`,
    `content-length: ${body.byteLength}`,
    "connection: close",
    ...headers,
    "\r\n",
  ];
  socket.write(head.join("\r\n"));
  socket.end(body);
}

/** Relays the upstream 101 response. */
export function writeSwitching(socket: Socket, { rawHeaders }: UpgradeResponse): void {
  const lines = ["HTTP/1.1 101 Switching Protocols"];
  for (let i = 0; i + 1 < rawHeaders.length; i += 2) lines.push(`${rawHeaders[i]}: ${rawHeaders[i + 1]}`);
  socket.write(`${lines.join("\r\n")}\r\n\r\n`);
}
