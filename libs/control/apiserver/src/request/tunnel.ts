// Joins two upgraded connections, the client's and a kubelet's or pod's. `joinStreams` decides how they end.
import type { Socket } from "node:net";
import type { Timers } from "@triarch/base";
import { joinStreams } from "@triarch/net";

/** Maximum concurrent tunnels per server. Further requests get 429. */
export const tunnelsMax = 2_000;
/** A tunnel without traffic for this long is closed. Our kubelets' streams send pings more often. */
const tunnelIdleMs = 4 * 60 * 60_000;
/** Idle time before TCP keep-alive probes start. */
const keepAliveMs = 30_000;

export interface TunnelEnd {
  readonly socket: Socket;
  /** Bytes that were read from the socket before the tunnel was set up. */
  readonly head: Buffer;
}

/** @param signal destroys both sockets when aborted */
export function joinSockets(timers: Timers, client: TunnelEnd, upstream: TunnelEnd, signal: AbortSignal): void {
  const cut = (): void => {
    client.socket.destroy();
    upstream.socket.destroy();
  };
  signal.addEventListener("abort", cut, { once: true });
  const over = (): void => {
    if (client.socket.destroyed && upstream.socket.destroyed) signal.removeEventListener("abort", cut);
  };
  for (const { socket } of [client, upstream]) {
    socket.setNoDelay(true);
    socket.setKeepAlive(true, keepAliveMs);
    socket.setTimeout(tunnelIdleMs);
    socket.once("timeout", cut).once("close", over);
  }
  if (client.head.length > 0) upstream.socket.write(client.head);
  if (upstream.head.length > 0) client.socket.write(upstream.head);
  joinStreams(client.socket, upstream.socket, { timers });
  if (signal.aborted) cut();
}
