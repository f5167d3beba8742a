// What client and server share: methods, errors and the limit on messages.
import type { MessageType } from "@triarch/protobuf";
import { FrameDecoder, type FrameFailure } from "./framing/frames.ts";
import { grpcCodes } from "./framing/status.ts";

/** The name that Go's gRPC gives a code in messages and metrics, such as `NotFound`. */
export function grpcCodeName(code: number): string {
  if (code === grpcCodes.cancelled) return "Canceled";
  const [name = "unknown"] = Object.entries(grpcCodes).find(([, value]) => value === code) ?? [];
  return code === grpcCodes.ok ? "OK" : `${name.charAt(0).toUpperCase()}${name.slice(1)}`;
}

/** A longer path is truncated silently. */
export const socketPathBytesMax = 107;

export class GrpcError extends Error {
  override readonly name = "GrpcError";
  readonly code: number;

  constructor(code: number, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

export function hasGrpcCode(error: unknown, code: number): boolean {
  return error instanceof GrpcError && error.code === code;
}

export interface Method<Request, RequestInit, Response, ResponseInit> {
  /** `/PACKAGE.SERVICE/METHOD` */
  readonly path: string;
  readonly request: MessageType<Request, RequestInit>;
  readonly response: MessageType<Response, ResponseInit>;
}

export function method<Request, RequestInit, Response, ResponseInit>(
  path: string,
  request: MessageType<Request, RequestInit>,
  response: MessageType<Response, ResponseInit>,
): Method<Request, RequestInit, Response, ResponseInit> {
  return { path, request, response };
}

/** The limit of containerd and of Kubernetes' kubelet, with room for the fields around a full command output. */
const messageBytesMaxDefault = 17 * 1024 * 1024;

/** @throws GrpcError for a message that is compressed, too large or incomplete */
export async function* messagesOf(
  chunks: AsyncIterable<Buffer>,
  messageBytesMax = messageBytesMaxDefault,
): AsyncGenerator<Uint8Array> {
  const decoder = new FrameDecoder(messageBytesMax, frameError);
  for await (const chunk of chunks) yield* decoder.push(chunk);
  if (decoder.pendingBytes > 0) throw new GrpcError(grpcCodes.internal, "the stream ended inside a gRPC message");
}

function frameError(failure: FrameFailure): GrpcError {
  return failure.code === "compressed"
    ? new GrpcError(grpcCodes.unimplemented, "compressed gRPC messages are not supported")
    : new GrpcError(grpcCodes.resourceExhausted, `a gRPC message of ${failure.sizeBytes} bytes is too large`);
}
