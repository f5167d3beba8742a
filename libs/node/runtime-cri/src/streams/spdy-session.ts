// A connection to the runtime's streaming server, at a URL that the runtime issued for one use.
import { request as httpRequest } from "node:http";
import type { Socket } from "node:net";
import type { Readable } from "node:stream";
import { SpdyConnection, type SpdyStream } from "@triarch/streaming";
import { dropLateInput } from "./late-input.ts";

export interface SpdySession {
  open(headers: Readonly<Record<string, string>>): SpdyStream;
  /** Drops the connection. */
  close(): void;
}

const upgradeTimeoutMs = 30_000;
const textBytesMax = 16 * 1024;

/** The session is closed when the signal aborts. */
export async function openSession(url: string, protocol: string, signal: AbortSignal): Promise<SpdySession> {
  const socket = await upgrade(url, protocol, signal);
  // The runtime closes the connection when the command exits, whether or not it has read all input.
  dropLateInput(socket);
  const connection = new SpdyConnection({
    transport: socket,
    role: "client",
    onStream: () => false,
    keepsUnread: true,
  });
  const streams: SpdyStream[] = [];
  const close = (): void => {
    signal.removeEventListener("abort", close);
    socket.destroy();
    for (const stream of streams) stream.destroy();
  };
  signal.addEventListener("abort", close);
  // A broken connection ends its streams, which is how the callers see it.
  connection.run().catch(() => socket.destroy());
  return {
    open(headers) {
      const stream = connection.open(new Map(Object.entries(headers)));
      streams.push(stream);
      return stream;
    },
    close,
  };
}

/** The beginning of a stream's text, once the stream has ended or broken. */
export function textOf(stream: Readable): Promise<string> {
  let text = "";
  stream.setEncoding("utf8").on("data", (part: string) => (text = (text + part).slice(0, textBytesMax)));
  return new Promise((resolve) => {
    for (const event of ["end", "close"]) stream.once(event, () => resolve(text));
  });
}

function upgrade(url: string, protocol: string, signal: AbortSignal): Promise<Socket> {
  if (!url.startsWith("http://"))
    throw new Error("the runtime's streaming server uses TLS; turn that off, and bind it to loopback");
  const headers = { connection: "Upgrade", upgrade: "SPDY/3.1", "x-stream-protocol-version": protocol };
  const request = httpRequest(url, { method: "POST", headers, agent: false, signal, timeout: upgradeTimeoutMs });
  return new Promise((resolve, reject) => {
    request.on("error", reject);
    request.once("timeout", () => request.destroy(new Error("the runtime's streaming server did not respond")));
    request.once("response", (response) => {
      void textOf(response).then((text) => reject(new Error(`the runtime rejected the stream: ${text.trim()}`)));
    });
    request.once("upgrade", (_response, socket, head) => {
      socket.setTimeout(0).setNoDelay(true);
      socket.on("error", () => undefined);
      if (head.length > 0) socket.unshift(head);
      resolve(socket);
    });
    request.end();
  });
}
