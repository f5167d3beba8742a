import type { Agent, IncomingMessage } from "node:http";
import type { WithPlatform } from "@triarch/platform";

export interface OutboundRequest {
  readonly agent: Agent;
  /** Also aborts the reading of the response. */
  readonly signal: AbortSignal;
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}

/** Sends a request and returns the response once its headers arrive. @throws the signal's reason if it aborts */
export function outboundRequest(
  url: string,
  { body, signal, ...options }: OutboundRequest,
  { platform }: WithPlatform,
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    let response: IncomingMessage | undefined;
    const request = platform.network.request(url, options, (received) => resolve((response = received)));
    // Node reports the abort of a request only once it has a socket, which a silent proxy never provides.
    const abort = (): void => {
      const reason = signal.reason as Error;
      reject(reason);
      (response ?? request).destroy(reason);
    };
    signal.addEventListener("abort", abort, { once: true });
    request.on("close", () => signal.removeEventListener("abort", abort));
    request.on("error", reject);
    request.end(body);
  });
}
