// The node service of one registered CSI driver.
import { grpcCodeName, grpcCodes, GrpcError, type Method, socketClient, type GrpcClient } from "@triarch/grpc";
import type { CallObserver } from "../volume-metrics.ts";
import { nodeApi, nodeCapabilities } from "./csi-api.ts";

export type DriverCapabilities = { readonly [Name in keyof typeof nodeCapabilities]: boolean };

/** Kubernetes' limit. */
const callTimeoutMs = 120_000;
/** After these the driver may still be carrying out the call. */
const uncertainCodes: readonly number[] = [
  grpcCodes.cancelled,
  grpcCodes.deadlineExceeded,
  grpcCodes.resourceExhausted,
  grpcCodes.aborted,
  grpcCodes.unavailable,
];

export class Driver {
  readonly name: string;
  readonly #client: GrpcClient;
  readonly #timeCall: CallObserver;

  constructor(name: string, socketPath: string, timeCall: CallObserver) {
    this.name = name;
    this.#client = socketClient(socketPath);
    this.#timeCall = timeCall;
  }

  /** A call is never cancelled, so that a later one cannot overtake it. @throws GrpcError */
  async call<Request, RequestInit, Response, ResponseInit>(
    method: Method<Request, RequestInit, Response, ResponseInit>,
    request: NoInfer<RequestInit>,
  ): Promise<Response> {
    const finish = this.#timeCall(this.name, method.path);
    try {
      const response = await this.#client.call(method, request, { timeoutMs: callTimeoutMs });
      finish(grpcCodeName(grpcCodes.ok));
      return response;
    } catch (cause) {
      const { code = grpcCodes.unknown, message = String(cause) } = cause instanceof GrpcError ? cause : {};
      finish(grpcCodeName(code));
      const subject = `${method.path.split("/").at(-1)} of ${this.name}`;
      throw new GrpcError(code, `${subject}: rpc error: code = ${grpcCodeName(code)} desc = ${message}`, {
        cause,
      });
    }
  }

  /** Not cached: a driver can be upgraded without registering again. */
  async capabilities(): Promise<DriverCapabilities> {
    const { capabilities } = await this.call(nodeApi.getCapabilities, {});
    const has = (type: number): boolean => capabilities.some(({ rpc }) => rpc?.type === type);
    return {
      stage: has(nodeCapabilities.stage),
      statistics: has(nodeCapabilities.statistics),
      expand: has(nodeCapabilities.expand),
      singleNodeMultiWriter: has(nodeCapabilities.singleNodeMultiWriter),
      mountGroup: has(nodeCapabilities.mountGroup),
    };
  }

  close(): void {
    this.#client.close();
  }
}

/** Whether the driver has rejected a call and is no longer working on it. */
export function isFinalError(error: unknown): boolean {
  return error instanceof GrpcError && !uncertainCodes.includes(error.code);
}
