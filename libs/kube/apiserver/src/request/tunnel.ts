// Joins two upgraded connections, the client's and a kubelet's or pod's, without interpreting the bytes.
// I1: Only the two sockets buffer data. A side that does not read applies backpressure to the other.
// I2: When one side ends cleanly, all pending data is delivered before the other side is ended. When one side fails,
//     the other is destroyed. A client disconnect closes the upstream connection, and so ends the command, even if the
//     command has not read the remaining input.
// I3: Neither socket outlives the other by more than `tunnelLingerMs` without traffic.
import type { Socket } from "node:net";

/** Maximum concurrent tunnels per master. Further requests get 429. */
export const tunnelsMax = 2_000;
/** A tunnel without traffic for this long is closed. Our kubelets' streams send pings more often. */
const tunnelIdleMs = 4 * 60 * 60_000;
/** The idle timeout after one side has ended. */
const tunnelLingerMs = 30_000;
/** Idle time before TCP keep-alive probes start. */
const keepAliveMs = 30_000;

export interface TunnelEnd {
  readonly socket: Socket;
  /** Bytes that were read from the socket before the tunnel was set up. */
  readonly head: Buffer;
}

/** @param signal destroys both sockets when aborted */
export function joinSockets(client: TunnelEnd, upstream: TunnelEnd, signal: AbortSignal): void {
  const cut = (): void => {
    client.socket.destroy();
    upstream.socket.destroy();
  };
  signal.addEventListener("abort", cut, { once: true });
  oneWay(client, upstream, cut);
  oneWay(upstream, client, cut);
  client.socket.once("close", () => {
    const leave = (): void => void upstream.socket.destroy();
    if (upstream.socket.writableFinished) leave();
    else upstream.socket.once("finish", leave);
  });
  const over = (): void => {
    if (client.socket.destroyed && upstream.socket.destroyed) signal.removeEventListener("abort", cut);
  };
  for (const { socket } of [client, upstream]) {
    socket.setNoDelay(true);
    socket.setKeepAlive(true, keepAliveMs);
    socket.setTimeout(tunnelIdleMs);
    socket.once("timeout", cut).once("error", cut).once("close", over);
    socket.once("finish", () => {
      for (const end of [client, upstream]) end.socket.setTimeout(tunnelLingerMs);
    });
  }
  if (signal.aborted || client.socket.destroyed || upstream.socket.destroyed) cut();
}

function oneWay(from: TunnelEnd, to: TunnelEnd, cut: () => void): void {
  if (from.head.length > 0) to.socket.write(from.head);
  from.socket.pipe(to.socket);
  from.socket.once("close", () => {
    // After a clean end, `pipe` has ended the other side, which may still be flushing.
    if (!from.socket.readableEnded) cut();
  });
}
