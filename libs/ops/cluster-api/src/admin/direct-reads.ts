// Reads for a command that has just found the leader. The balanced client would open a connection for each concurrent
// request and each probe, and loading it takes longer than the reads. These share one HTTP/2 connection to one server.
// After that server's first failure, the balanced client takes over.
import { once } from "node:events";
import type { ClientHttp2Session, IncomingHttpHeaders } from "node:http2";
import { typedClient, type BalancedKubeClient, type FinalResponse, type HttpRequest } from "@triarch/client";
import { OperationError } from "@triarch/reporting";
import type { ClusterConnection } from "./admin-access.ts";

/** A slower request is repeated through the balanced client, with the caller's whole timeout. */
const directTimeoutMs = 750;
/** So is one with a larger response. */
const responseBytesMax = 32 * 2 ** 20;

/**
 * The same cluster, whose clients only get and list, and try one server first. A connection from another machine is
 * returned as it is, because only its kubeconfig knows the route.
 */
export function readingFrom(cluster: ClusterConnection, apiUrl: string | undefined): ClusterConnection {
  if (cluster.directory === undefined || apiUrl === undefined) return cluster;
  const connect = async (userAgent: string, timeoutMs?: number): Promise<BalancedKubeClient> => {
    const reads = new DirectReads(cluster, { apiUrl, userAgent, timeoutMs });
    return {
      ...typedClient(cluster.platform, reads, { userAgent }),
      setServers: unsupported,
      servers: unsupported,
      onServerEvent: unsupported,
      withToken: unsupported,
      fenced: unsupported,
      transfer: unsupported,
    };
  };
  return { ...cluster, connect };
}

function unsupported(): never {
  throw new OperationError("unsupported", "this client only gets and lists");
}

interface DirectOptions {
  readonly apiUrl: string;
  readonly userAgent: string;
  readonly timeoutMs: number | undefined;
}

class DirectReads {
  readonly #cluster: ClusterConnection;
  readonly #options: DirectOptions;
  readonly #closed = new AbortController();
  #session: Promise<ClientHttp2Session> | undefined;
  #balanced: Promise<BalancedKubeClient> | undefined;

  constructor(cluster: ClusterConnection, options: DirectOptions) {
    this.#cluster = cluster;
    this.#options = options;
  }

  async request(request: HttpRequest): Promise<FinalResponse> {
    if (request.method !== "GET" || request.streaming === true) unsupported();
    const response = this.#balanced === undefined ? await this.#get(request).catch(() => undefined) : undefined;
    if (response?.statusCode === 200 || response?.statusCode === 404) return response;
    this.#closed.signal.throwIfAborted();
    request.signal?.throwIfAborted();
    this.#balanced ??= this.#cluster.connect(this.#options.userAgent, this.#options.timeoutMs);
    const { method, path, headers = {}, signal = this.#closed.signal } = request;
    const repeated = await (await this.#balanced).raw({ method, path, headers, signal });
    return { ...repeated, body: Buffer.from(repeated.body), afterUnknownOutcome: false };
  }

  async close(): Promise<void> {
    (await this.#session?.catch(() => undefined))?.destroy();
    this.#closed.abort();
    await (await this.#balanced?.catch(() => undefined))?.close();
  }

  async #get({ path, headers: given, signal }: HttpRequest): Promise<FinalResponse> {
    const session = await (this.#session ??= this.#connect());
    const sent = { ":path": path, accept: "application/json", "user-agent": this.#options.userAgent, ...given };
    const stream = session.request(sent, { signal });
    const chunks: Buffer[] = [];
    let sizeBytes = 0;
    let headers: IncomingHttpHeaders = {};
    stream.on("response", (received) => void (headers = received));
    stream.on("data", (chunk: Buffer) => {
      sizeBytes += chunk.length;
      if (sizeBytes > responseBytesMax) stream.destroy(new Error("the response is too large"));
      else chunks.push(chunk);
    });
    using _timer = this.#cluster.platform.timers.after(directTimeoutMs, () => stream.destroy(new Error("timed out")));
    await once(stream, "close");
    const body = Buffer.concat(chunks);
    JSON.parse(body.toString()); // A stream that is cut off may close without an error.
    return { statusCode: Number(headers[":status"]), headers, body, afterUnknownOutcome: false };
  }

  async #connect(): Promise<ClientHttp2Session> {
    const { caPem: ca, certificatePem: cert, keyPem: key } = await this.#cluster.adminTls();
    // The signal destroys the socket, which a destroyed session only ends.
    const options = { ca, cert, key, allowPartialTrustChain: true, signal: this.#closed.signal };
    const session = this.#cluster.platform.network.connectHttp2(this.#options.apiUrl, options);
    return session.on("error", () => undefined); // Each stream reports the error.
  }
}
