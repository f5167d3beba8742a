// The `Network` port of one task. Its sockets are streams with the members of Node's sockets, and its servers are Node's own.
import * as net from "node:net";
import * as tls from "node:tls";
import type { Network } from "@triarch/platform";
import type { Task } from "../time/task.ts";
import type { OnUnixBind } from "./host.ts";
import { dispatcherOptions } from "./http/dispatcher.ts";
import { http1Client } from "./http/http1-client.ts";
import { createHttpServer, createHttpsServer } from "./http/http1-server.ts";
import { connectHttp2, createHttp2Server, createSecureHttp2Server } from "./http/http2.ts";
import type { NetworkStack } from "./lan.ts";
import { attachServer } from "./tcp/server.ts";
import { connectTcp } from "./tcp/socket.ts";
import { connectTls } from "./tls/client.ts";
import { SecureContext } from "./tls/context.ts";
import { acceptTls } from "./tls/server.ts";

/** @param wallMs the machine's clock, against which certificates are verified */
export function networkPort(stack: NetworkStack, task: Task, wallMs: () => number, onUnixBind?: OnUnixBind): Network {
  const host = { stack, task, wallMs, onUnixBind };
  return {
    ...http1Client(host),
    connect: (options) => connectTcp(host, options) as unknown as net.Socket,
    createServer: (options, onConnection) => attachServer(host, net.createServer(onConnection), options),
    createSecureContext: (options) => new SecureContext(options),
    connectTls: (options) => connectTls(host, options) as unknown as tls.TLSSocket,
    createTlsServer: (options, onConnection) =>
      attachServer(host, acceptTls(host, tls.createServer(onConnection), options), options),
    createHttpServer: (options, onRequest) => createHttpServer(host, options, onRequest),
    createHttpsServer: (options, onRequest) => createHttpsServer(host, options, onRequest),
    connectHttp2: (url, options) => connectHttp2(host, url, options),
    createHttp2Server: (options) => createHttp2Server(host, options),
    createSecureHttp2Server: (options) => createSecureHttp2Server(host, options),
    dispatcherOptions: (options) => dispatcherOptions(host, options),
  };
}
