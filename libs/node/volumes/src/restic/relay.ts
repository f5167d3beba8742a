// Serves one repository to restic on loopback, and passes its requests on to the API servers. So restic needs no key of the
// caller, and follows a failover. Other users of the machine do not know the password in the URL.
import { once } from "node:events";
import { hash, timingSafeEqual } from "node:crypto";
import type { IncomingMessage, ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { jsonObjectOf } from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import type { BalancedKubeClient } from "@triarch/client";
import type { Platform } from "@triarch/platform";

export interface RelayOptions {
  readonly client: Pick<BalancedKubeClient, "transfer">;
  readonly path: string;
  /** Bytes have moved, in either direction. */
  readonly onTraffic: (downloadedBytes: number) => void;
  /** `isFinal`: another attempt would be rejected too, although restic would make it. */
  readonly onFailure: (message: string, isFinal: boolean) => void;
}

export interface Relay extends Disposable {
  /** For restic's `--repo`. It holds the password. */
  readonly url: string;
}

const requestHeaders = ["accept", "range", "content-type", "content-length"];
const responseHeaders = ["content-type", "content-length", "content-range"];
const connectionsMax = 64;
const silenceMsMax = 120_000;

export async function startResticRelay(platform: Platform, options: RelayOptions): Promise<Relay> {
  const credentials = `restic:${platform.random.bytes(24).toString("hex")}`;
  const digestOf = (header: string): Buffer => hash("sha256", header, "buffer");
  const expected = digestOf(`Basic ${Buffer.from(credentials).toString("base64")}`);
  const server = platform.network.createHttpServer({ requestTimeout: 0 }, (request, response) => {
    if (!timingSafeEqual(digestOf(request.headers.authorization ?? ""), expected))
      return void response.writeHead(401, { connection: "close" }).end();
    forward(options, request, response).catch((error: unknown) => {
      if (!response.destroyed) options.onFailure(messageOf(error), false);
      response.destroy();
    });
  });
  server.maxConnections = connectionsMax;
  server.timeout = silenceMsMax;
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    url: `rest:http://${credentials}@127.0.0.1:${(server.address() as AddressInfo).port}/`,
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
}

async function forward(options: RelayOptions, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { method = "GET", url = "/" } = request;
  const gone = new AbortController();
  response.once("close", () => response.writableFinished || gone.abort());
  const { statusCode, headers, body } = await options.client.transfer({
    method,
    path: options.path + url,
    headers: pick(request.headers, requestHeaders),
    upload: method === "POST" ? request : undefined,
    signal: gone.signal,
  });
  if (statusCode >= 400 && statusCode !== 404) {
    const message = await text(body);
    // restic deletes a file whose upload has failed, which is never allowed.
    if (method !== "DELETE") options.onFailure(failureText(statusCode, message), [401, 403].includes(statusCode));
    return void response.writeHead(statusCode).end(message);
  }
  options.onTraffic(0);
  const sent = pipeline(body, response.writeHead(statusCode, pick(headers, responseHeaders)));
  body.on("data", (chunk: Buffer) => options.onTraffic(chunk.length));
  await sent;
}

/** The message of a Status, or else the body itself. */
export function failureText(statusCode: number, body: string): string {
  const message = jsonObjectOf(body)?.["message"];
  return (typeof message === "string" ? message : body.trim().slice(0, 500)) || `HTTP ${statusCode}`;
}

function pick(headers: Readonly<Record<string, unknown>>, names: readonly string[]): Record<string, string> {
  return Object.fromEntries(
    names.flatMap((name) => (typeof headers[name] === "string" ? [[name, headers[name]]] : [])),
  );
}
