// Calls to a CRI runtime. Each has a timeout.
import { grpcCodes, hasGrpcCode, type CallOptions, type Method, socketClient, type GrpcClient } from "@triarch/grpc";

const defaultTimeoutMs = 120_000;

export class Connection {
  readonly socketPath: string;
  readonly timeoutMs: number;
  readonly #client: GrpcClient;

  /** @param endpoint `unix:///PATH` or a path */
  constructor(endpoint: string, timeoutMs = defaultTimeoutMs) {
    this.socketPath = endpoint.replace(/^unix:\/\//, "");
    if (!this.socketPath.startsWith("/")) {
      throw new Error(
        `invalid CRI endpoint "${endpoint}"; use a socket, such as unix:///run/containerd/containerd.sock`,
      );
    }
    this.timeoutMs = timeoutMs;
    this.#client = socketClient(this.socketPath);
  }

  call<Request, RequestInit, Response, ResponseInit>(
    method: Method<Request, RequestInit, Response, ResponseInit>,
    request: NoInfer<RequestInit>,
    { timeoutMs = this.timeoutMs, signal }: CallOptions = {},
  ): Promise<Response> {
    return this.#client.call(method, request, { timeoutMs, signal });
  }

  close(): void {
    this.#client.close();
  }
}

export async function unlessMissing<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call;
  } catch (error) {
    if (hasGrpcCode(error, grpcCodes.notFound)) return undefined;
    throw error;
  }
}
