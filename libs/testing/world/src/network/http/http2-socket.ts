// HTTP/2 is native code, and reads a JavaScript stream through Node's internal `JSStreamSocket`. Node would create that
// wrapper itself, but then `session.socket` has no addresses and no certificate, and never appears to be connecting.
import type { Socket } from "node:net";
import { PassThrough, type Duplex } from "node:stream";
import { TLSSocket } from "node:tls";
import type { BaseSocket } from "../tcp/base-socket.ts";
import { TlsSocket } from "../tls/socket.ts";

type StreamSocketClass = new (stream: Duplex) => Socket;

const tcpMembers = ["localAddress", "localPort", "remoteAddress", "remotePort", "remoteFamily", "address"] as const;
const tlsMembers = [
  "encrypted",
  "authorized",
  "authorizationError",
  "alpnProtocol",
  "servername",
  "getPeerCertificate",
  "getPeerX509Certificate",
  "getProtocol",
] as const;

const StreamSocket = findStreamSocketClass();

export function wrapForHttp2(socket: BaseSocket): Socket {
  const wrapper = new StreamSocket(socket);
  forward(wrapper, socket, tcpMembers);
  if (socket instanceof TlsSocket) forward(wrapper, socket, tlsMembers);
  if (socket instanceof TlsSocket ? socket.secureConnecting : socket.connecting) {
    Object.assign(wrapper, { connecting: true });
    socket.once(socket instanceof TlsSocket ? "secureConnect" : "connect", () => {
      Object.assign(wrapper, { connecting: false }).emit("connect");
    });
  }
  return wrapper;
}

function forward<S extends object>(wrapper: Socket, socket: S, members: readonly (keyof S)[]): void {
  for (const member of members) {
    const get = (): unknown => {
      const value = socket[member];
      return typeof value === "function" ? value.bind(socket) : value;
    };
    Object.defineProperty(wrapper, member, { get });
  }
}

/** Node does not export the class, but a TLS socket wraps a plain stream in it too. */
function findStreamSocketClass(): StreamSocketClass {
  const probe = new TLSSocket(new PassThrough());
  const { _handle: handle } = probe as unknown as { _handle: { _parentWrap: { constructor: StreamSocketClass } } };
  const found = handle._parentWrap.constructor;
  probe.destroy();
  return found;
}
