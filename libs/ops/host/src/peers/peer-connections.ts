// Keeps a server's connections to the other supervisors open between the reconciler's passes, because a TLS handshake costs
// far more than the request that follows it.
import type { Agent } from "node:https";
import { isDeepStrictEqual } from "node:util";
import type { ClientTls } from "@triarch/host-files";
import { isCode } from "@triarch/reporting";
import { perPlatform, type Platform } from "@triarch/platform";
import { callServer, checkIsServer, Unavailable } from "../join/join-client.ts";
import { callPeer, peerTimeoutMs } from "./peer-client.ts";

/** Only a handshake shows that a certificate has expired, or that a firewall rejects new connections. */
const ageMsMax = 30_000;
const idleMsMax = 10_000;

interface Connection {
  readonly agent: Agent;
  readonly tls: ClientTls;
  readonly openedAtMs: number;
}

/** Bound: the servers that were called within `ageMsMax`. One that is removed finishes its requests, and closes when idle. */
const connectionsOf = perPlatform(() => new Map<string, Connection>());

/** `callPeer` for a request that may be sent twice. After any failure, the next call gets a new connection. */
export async function pollPeer<T>(
  platform: Platform,
  { apiUrl, tls }: { readonly apiUrl: string; readonly tls: ClientTls },
  action: string,
  body: object,
): Promise<T> {
  const { agent } = connectionTo(platform, apiUrl, tls);
  const isReused = Object.keys(agent.freeSockets).length > 0;
  // The agent checks the identity, because Node closes the connection of a request that does.
  const options = {
    agent,
    checkServerIdentity: undefined,
    cert: tls.certificatePem,
    key: tls.keyPem,
    timeoutMs: peerTimeoutMs,
  };
  try {
    return await callServer<T>({ apiUrl, caPem: tls.caPem }, action, { body, ...options, platform });
  } catch (error) {
    connectionsOf(platform).delete(apiUrl);
    for (const socket of Object.values(agent.freeSockets).flat()) socket?.destroy();
    const wasClosed =
      error instanceof Unavailable && (isCode(error.cause, "ECONNRESET") || isCode(error.cause, "EPIPE"));
    if (isReused && wasClosed) return callPeer<T>(apiUrl, tls, action, body, { platform });
    throw error;
  }
}

function connectionTo(platform: Platform, apiUrl: string, tls: ClientTls): Connection {
  const connections = connectionsOf(platform);
  const nowMs = platform.clock.monotonicMs();
  for (const [url, { openedAtMs }] of connections) if (nowMs - openedAtMs >= ageMsMax) connections.delete(url);
  const open = connections.get(apiUrl);
  if (open !== undefined && isDeepStrictEqual(open.tls, tls)) return open;
  const agent = platform.network.createHttpsAgent({
    keepAlive: true,
    maxFreeSockets: 1,
    timeout: idleMsMax,
    // A resumed session would skip the check of the certificates.
    maxCachedSessions: 0,
    checkServerIdentity: checkIsServer,
  });
  const connection = { agent, tls, openedAtMs: nowMs };
  connections.set(apiUrl, connection);
  return connection;
}
