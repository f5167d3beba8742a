/** Sockets to and from peers: mutual TLS, or plain TCP where no TLS is configured. */
import type { Server, Socket } from "node:net";
import type { SecureContext } from "node:tls";
import { ClientGuard, followSecureContext } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import { transportLimits } from "../limits.ts";
import type { PeerTls } from "../types.ts";

const portDefault = 2380;

/**
 * @param onReady called once the connection is established and the certificates are verified
 * @throws TypeError if `url` is invalid
 */
export function dial(platform: Platform, url: string, tls: PeerTls | undefined, onReady: () => void): Socket {
  const { hostname, port } = new URL(url);
  const host = hostname.replace(/^\[|\]$/g, "");
  const target = { host, port: port === "" ? portDefault : Number(port) };
  const socket =
    tls === undefined
      ? platform.network.connect(target).once("connect", onReady)
      : platform.network
          .connectTls({ ...target, secureContext: clientContext(platform, tls), rejectUnauthorized: true })
          .once("secureConnect", onReady);
  return socket.setNoDelay(true);
}

/** Creates a server that passes on only established connections whose certificates have been verified. */
export function createPeerServer(
  platform: Platform,
  tls: PeerTls | undefined,
  onConnection: (socket: Socket) => void,
  onRejected: (reason: string, address: string) => void,
): Server {
  const accept = (socket: Socket): void => onConnection(socket.setNoDelay(true));
  if (tls === undefined) return platform.network.createServer({}, accept);
  const server = platform.network.createTlsServer(
    {
      ...certificates(tls),
      requestCert: true,
      rejectUnauthorized: true,
      handshakeTimeout: transportLimits.tlsHandshakeTimeoutMs,
    },
    accept,
  );
  followSecureContext(server, () => certificates(tls));
  // A peer names its own member id, so a removed one could name another.
  const guard = new ClientGuard({ revokedFile: tls.revokedFile, caPem: () => tls.ca }, { platform });
  guard.watch(server, "close");
  server.once("close", () => guard.close());
  server.on("tlsClientError", (error, socket) => {
    onRejected(error.message, socket.remoteAddress ?? "unknown");
    socket.destroy(); // Node leaves it open after a handshake timeout
  });
  return server;
}

const clientContexts = new WeakMap<PeerTls, { readonly source: PeerTls; readonly context: SecureContext }>();

/** Parsing the keys takes milliseconds, and a lost leader is redialed several times during the election. */
function clientContext(platform: Platform, tls: PeerTls): SecureContext {
  const { ca, cert, key } = tls;
  const cached = clientContexts.get(tls);
  if (cached?.source.ca === ca && cached.source.cert === cert && cached.source.key === key) return cached.context;
  const context = platform.network.createSecureContext(certificates(tls));
  clientContexts.set(tls, { source: { ca, cert, key }, context });
  return context;
}

function certificates({ ca, cert, key }: PeerTls): object {
  return { ca, cert, key, minVersion: "TLSv1.2", allowPartialTrustChain: true };
}
