// Joins a client's data stream to a connection to the pod's port. kubectl ends its whole session at any message on an
// error stream, so only a failure to connect is reported there. A connection that breaks later ends like any other.
import { addAbortListener } from "node:events";
import type { Duplex } from "node:stream";
import { messageOf, type Timers } from "@triarch/base";
import { joinStreams } from "@triarch/net";
import { ConnectFailure, type PortRequest, type StreamingTarget } from "./streaming-target.ts";

export interface ForwardedStreams {
  readonly data: Duplex;
  /** Carries the reason if the connection cannot be made. It ends when the connection to the pod has closed. */
  readonly error: Duplex;
}

export interface ForwardingParts {
  readonly target: StreamingTarget;
  readonly timers: Timers;
  /** Aborted when the server stops. */
  readonly closing: AbortSignal;
}

/** Resolves when the connection to the pod has closed. */
export async function forward(
  { target, timers, closing }: ForwardingParts,
  request: PortRequest,
  { data, error }: ForwardedStreams,
): Promise<void> {
  const gone = new AbortController();
  data.once("close", () => gone.abort());
  error.resume();
  try {
    const remote = await target.connect(request, AbortSignal.any([closing, gone.signal]));
    const stop = addAbortListener(closing, () => remote.destroy());
    joinStreams(data, remote, { timers });
    if (!remote.destroyed) await new Promise((resolve) => remote.once("close", resolve));
    stop[Symbol.dispose]();
    if (remote.errored instanceof ConnectFailure) throw remote.errored;
    error.end();
  } catch (failure) {
    const { namespace, pod, port } = request;
    error.end(`an error occurred forwarding to port ${port} of pod ${namespace}/${pod}: ${messageOf(failure)}`);
    if (data.writable) data.end();
    data.resume();
  }
}
