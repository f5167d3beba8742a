// A supervisor's client of one API server. Unlike the balanced client it neither probes nor retries: an idle host stays
// idle, and the reconciler's next pass is the retry. Each request reads the certificate files, so it follows a rotation.
import type { IncomingMessage } from "node:http";
import type { Agent, RequestOptions } from "node:https";
import {
  ApiError,
  TransportError,
  typedClient,
  type FinalResponse,
  type HttpRequest,
  type KubeClient,
} from "@triarch/client";
import { readTls, type Topology } from "@triarch/host-files";
import { isCode, messageOf, OperationError } from "@triarch/reporting";
import { perPlatform, type Platform, type WithPlatform } from "@triarch/platform";

export interface ServerClientOptions {
  /** An index into `urls.api`, which wraps around. Default: 0, this machine's own server. */
  readonly server?: number;
  /** The client certificate. Default: admin. */
  readonly identity?: string;
  /** The user to impersonate. Without one, the client has the rights of its certificate. */
  readonly user?: string;
  /** For each request. Default: 10 s. */
  readonly timeoutMs?: number;
}

/** A larger response is an `ApiError` 413, on which `eachObject` requests smaller pages. */
const responseBytesMax = 4 * 1024 * 1024;
const userAgent = "triarch-supervisor";
/** Reads share connections, which the agent separates by server and credentials. */
const readAgentOf = perPlatform(({ network }) =>
  network.createHttpsAgent({ keepAlive: true, maxFreeSockets: 2, timeout: 10_000 }),
);
/** A write is not repeated, so it reuses only a connection that has just worked, long before the server would close it. */
const writeAgentOf = perPlatform(({ network }) =>
  network.createHttpsAgent({ keepAlive: true, maxFreeSockets: 1, timeout: 1_000, maxCachedSessions: 0 }),
);

/** It cannot watch, and needs no `close`. */
export function serverClient(
  platform: Platform,
  topology: Pick<Topology, "paths" | "urls">,
  options: ServerClientOptions = {},
): KubeClient {
  const requests = {
    request: (request: HttpRequest) => send(platform, topology, options, request),
    close: () => Promise.resolve(),
  };
  return typedClient(platform, requests, { userAgent });
}

/** Whether a server passes its readiness check. */
export function isApiReady(topology: Topology, apiServer: string, { platform }: WithPlatform): Promise<boolean> {
  const server = topology.servers.findIndex(({ name }) => name === apiServer);
  const client = serverClient(platform, topology, { server, timeoutMs: 2_000 });
  return client.raw({ method: "GET", path: "/readyz" }).then(
    ({ statusCode }) => statusCode === 200,
    () => false,
  );
}

async function send(
  platform: Platform,
  { paths, urls }: Pick<Topology, "paths" | "urls">,
  options: ServerClientOptions,
  request: HttpRequest,
): Promise<FinalResponse> {
  const { server = 0, identity = "admin", user, timeoutMs = 10_000 } = options;
  const { method, path, body = "" } = request;
  if (request.streaming === true) throw new OperationError("unsupported", "a supervisor's client cannot watch");
  const url = urls.api[server % urls.api.length];
  if (url === undefined) throw new TransportError("this host knows no such API server", true);
  const { caPem: ca, certificatePem: cert, keyPem: key } = await readTls(paths, identity, { platform });
  const timeout = platform.timers.timeout(timeoutMs);
  const signal = AbortSignal.any(request.signal === undefined ? [timeout] : [timeout, request.signal]);
  const headers = {
    ...request.headers,
    ...(user !== undefined && { "impersonate-user": user }),
    "user-agent": userAgent,
    // Without a length, Node sends the body of a DELETE unframed.
    "content-length": Buffer.byteLength(body),
  };
  const exchangeOn = (agent: Agent | false): Promise<FinalResponse> =>
    exchange(
      platform,
      url,
      { method, path, headers, ca, cert, key, allowPartialTrustChain: true, signal, agent },
      body,
    );
  try {
    if (method !== "GET") return await exchangeOn(writeAgentOf(platform));
    return await exchangeOn(readAgentOf(platform)).catch((error: unknown) => {
      if (isCode(error, "ECONNRESET") || isCode(error, "EPIPE")) return exchangeOn(false);
      throw error;
    });
  } catch (error) {
    if (error instanceof ApiError) throw error;
    const message = timeout.aborted ? `no response in ${timeoutMs / 1000} s` : messageOf(error);
    throw new TransportError(message, isCode(error, "ECONNREFUSED"), { cause: error });
  }
}

async function exchange(
  platform: Platform,
  url: string,
  options: RequestOptions,
  body: string | Uint8Array,
): Promise<FinalResponse> {
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    platform.network.request(url, options, resolve).on("error", reject).end(body);
  });
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    sizeBytes += chunk.length;
    if (sizeBytes > responseBytesMax)
      throw new ApiError(413, { message: `the response is larger than ${responseBytesMax} bytes` });
    chunks.push(chunk);
  }
  const { statusCode = 0, headers } = response;
  return { statusCode, headers, body: Buffer.concat(chunks), afterUnknownOutcome: false };
}
