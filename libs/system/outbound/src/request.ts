import { type Agent, type IncomingMessage, request as httpRequest } from "node:http";
import { request as httpsRequest } from "node:https";

export interface OutboundRequest {
  readonly agent: Agent;
  /** Also aborts the reading of the response. */
  readonly signal: AbortSignal;
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}

/** Sends a request and returns the response once its headers arrive. @throws the signal's reason if it aborts */
export function outboundRequest(url: string, { body, signal, ...options }: OutboundRequest): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const send = new URL(url).protocol === "https:" ? httpsRequest : httpRequest;
    let response: IncomingMessage | undefined;
    const request = send(url, options, (received) => resolve((response = received)));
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
