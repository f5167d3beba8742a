import type * as http from "node:http";
import type * as http2 from "node:http2";
import type * as https from "node:https";
import type * as net from "node:net";
import type * as tls from "node:tls";
import type { Pool } from "undici";

export type DispatcherOptions = Pool.Options;

/** Sockets, servers and clients, with the behaviour and the errors of the Node functions that they are named after. */
export interface Network {
  connect(options: net.NetConnectOpts): net.Socket;
  createServer(options: net.ServerOpts, onConnection: (socket: net.Socket) => void): net.Server;
  /** Valid only on this network. */
  createSecureContext(options: tls.SecureContextOptions): tls.SecureContext;
  connectTls(options: tls.ConnectionOptions): tls.TLSSocket;
  createTlsServer(options: tls.TlsOptions, onConnection: (socket: tls.TLSSocket) => void): tls.Server;
  /** HTTP/1.1, with TLS if the URL has `https:`. An `agent` must be of this network. */
  request(
    url: string | URL,
    options: https.RequestOptions,
    onResponse?: (response: http.IncomingMessage) => void,
  ): http.ClientRequest;
  createHttpAgent(options: http.AgentOptions): http.Agent;
  createHttpsAgent(options: https.AgentOptions): https.Agent;
  createHttpServer(options: http.ServerOptions, onRequest: http.RequestListener): http.Server;
  createHttpsServer(options: https.ServerOptions, onRequest: http.RequestListener): https.Server;
  connectHttp2(url: string, options: http2.SecureClientSessionOptions): http2.ClientHttp2Session;
  createHttp2Server(options: http2.ServerOptions): http2.Http2Server;
  createSecureHttp2Server(options: http2.SecureServerOptions): http2.Http2SecureServer;
  /** @returns the options with which undici's `Pool` or `Agent` connects through this network */
  dispatcherOptions(options: DispatcherOptions): DispatcherOptions;
}

/** Each module costs a thread memory, so it is loaded with its first use. */
const load = process.getBuiltinModule.bind(process);

export const systemNetwork: Network = {
  connect: (options) => load("node:net").connect(options),
  createServer: (options, onConnection) => load("node:net").createServer(options, onConnection),
  createSecureContext: (options) => load("node:tls").createSecureContext(options),
  connectTls: (options) => load("node:tls").connect(options),
  createTlsServer: (options, onConnection) => load("node:tls").createServer(options, onConnection),
  request(url, options, onResponse) {
    const client = new URL(url).protocol === "https:" ? load("node:https") : load("node:http");
    return client.request(url, options, onResponse);
  },
  createHttpAgent: (options) => new (load("node:http").Agent)(options),
  createHttpsAgent: (options) => new (load("node:https").Agent)(options),
  createHttpServer: (options, onRequest) => load("node:http").createServer(options, onRequest),
  createHttpsServer: (options, onRequest) => load("node:https").createServer(options, onRequest),
  connectHttp2: (url, options) => load("node:http2").connect(url, options),
  createHttp2Server: (options) => load("node:http2").createServer(options),
  createSecureHttp2Server: (options) => load("node:http2").createSecureServer(options),
  dispatcherOptions: (options) => options,
};
