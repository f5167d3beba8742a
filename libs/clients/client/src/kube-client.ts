import { Readable } from "node:stream";
import type { Platform, WithPlatform } from "@triarch/platform";
import { HttpClient, type FinalResponse, type HttpClientOptions, type ServerEvent } from "./http-client.ts";
import { KubeconfigFile } from "./kubeconfig-file.ts";
import type { TokenSource } from "./service-account-token.ts";
import type { OutgoingRequest } from "./transport.ts";
import { typedClient, type Requests, type TypedOptions } from "./typed-client.ts";
import type { KubeClient } from "./types.ts";

export interface KubeClientOptions extends HttpClientOptions {
  /**
   * Decodes integers past 2^53-1 as `bigint` instead of rounding them. Set it in a program that writes back or copies what
   * it reads, and wrap int64 fields in `Number()` for arithmetic. A `bigint` in a request is always sent exactly.
   */
  readonly exactIntegers?: boolean;
}

export interface TransferRequest extends OutgoingRequest {
  readonly signal?: AbortSignal | undefined;
}

export interface TransferResponse extends Pick<FinalResponse, "statusCode" | "headers"> {
  readonly body: Readable;
}

/** A `KubeClient` whose list of servers can be inspected and replaced. */
export interface BalancedKubeClient extends KubeClient {
  setServers(urls: readonly string[]): void;
  servers(): readonly { readonly url: string; readonly healthy: boolean }[];
  onServerEvent(handler: (event: ServerEvent) => void): void;
  /** `servers` shows one as unhealthy from now on. The event comes 300 ms later, and not at all if it responds first. */
  onSuspicion?(handler: () => void): void;
  /**
   * Sends a request of any length once, to a healthy server. It has no deadline, and fails with that server.
   * @throws TransportError
   */
  transfer(request: TransferRequest): Promise<TransferResponse>;
  /** A client for another identity on the same connections. Closing it does nothing. */
  withToken(tokens: TokenSource): KubeClient;
  /** A client on the same connections whose writes all carry the current fencing token. Closing it does nothing. */
  fenced(fencingToken: () => string): BalancedKubeClient;
}

/** A client that follows its kubeconfig: changed servers, certificates and tokens take effect within a second. */
export async function kubeClientFromFile(
  file: string,
  options: Omit<KubeClientOptions, "access">,
  { platform }: WithPlatform,
): Promise<BalancedKubeClient> {
  const kubeconfig = new KubeconfigFile(platform, file);
  const http = new HttpClient(platform, { ...options, access: await kubeconfig.load() });
  kubeconfig.follow((access) => http.setAccess(access), options.logger);
  return {
    ...balancedClient(platform, http, options),
    close: () => {
      kubeconfig.close();
      return http.close();
    },
  };
}

/** A client with fixed credentials. */
export function createKubeClient(options: KubeClientOptions, { platform }: WithPlatform): BalancedKubeClient {
  return balancedClient(platform, new HttpClient(platform, options), options);
}

function balancedClient(
  platform: Platform,
  http: HttpClient,
  options: TypedOptions,
  requests: Requests = http,
): BalancedKubeClient {
  return {
    ...typedClient(platform, requests, options),
    setServers: (urls) => http.setServers(urls),
    servers: () => http.servers(),
    onServerEvent: (handler) => http.onServerEvent(handler),
    onSuspicion: (handler) => http.onSuspicion(handler),
    transfer: async (request) => {
      const response = await http.request({ ...request, idempotent: false, streaming: true, isTransfer: true });
      return { ...response, body: response.stream ?? Readable.from([response.body], { objectMode: false }) };
    },
    withToken: (tokens) => typedClient(platform, withToken(requests, tokens), options),
    fenced: (fencingToken) => balancedClient(platform, http, options, withFencingToken(requests, fencingToken)),
  };
}

function withFencingToken(http: Requests, current: () => string): Requests {
  const isRead = (method: string): boolean => method === "GET" || method === "HEAD";
  return {
    request: (request) => http.request(isRead(request.method) ? request : { ...request, fencingToken: current() }),
    close: () => Promise.resolve(),
  };
}

/** A request that gets 401 was not processed, so it is sent once more with a new token. */
function withToken(http: Requests, tokens: TokenSource): Requests {
  const send: Requests["request"] = async (request) => {
    const token = await tokens.current();
    const response = await http.request({
      ...request,
      headers: { ...request.headers, authorization: `Bearer ${token}` },
    });
    if (response.statusCode === 401) tokens.rejected(token);
    return response;
  };
  return {
    request: async (request) => {
      const response = await send(request);
      return response.statusCode === 401 ? send(request) : response;
    },
    close: () => Promise.resolve(),
  };
}
