// What client and server share: methods, errors and the limit on messages.
import { FrameDecoder, grpcCodes as sharedCodes, type FrameFailure } from "@triarch/grpc-framing";
import type { MessageType } from "./message.ts";

const { cancelled: canceled, ...otherCodes } = sharedCodes;
/** Code 1 has Go's spelling, from which `grpcCodeName` derives its name. */
export const grpcCodes = { ...otherCodes, canceled } as const;

/** The name that Go's gRPC gives a code in messages and metrics, such as `NotFound`. */
export function grpcCodeName(code: number): string {
  const [name = "unknown"] = Object.entries(grpcCodes).find(([, value]) => value === code) ?? [];
  return code === grpcCodes.ok ? "OK" : `${name.charAt(0).toUpperCase()}${name.slice(1)}`;
}

/** A longer path is truncated silently. */
export const socketPathBytesMax = 107;

export class LocalGrpcError extends Error {
  override readonly name = "LocalGrpcError";
  readonly code: number;

  constructor(code: number, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

export function hasGrpcCode(error: unknown, code: number): boolean {
  return error instanceof LocalGrpcError && error.code === code;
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
const messageBytesMax = 17 * 1024 * 1024;

/** @throws LocalGrpcError for a message that is compressed, too large or incomplete */
export async function* messagesOf(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const decoder = new FrameDecoder(messageBytesMax, frameError);
  for await (const chunk of chunks) {
    for (const message of decoder.push(chunk)) yield Buffer.from(message.buffer, message.byteOffset, message.length);
  }
  if (decoder.pendingBytes > 0) throw new LocalGrpcError(grpcCodes.internal, "the stream ended inside a gRPC message");
}

function frameError(failure: FrameFailure): LocalGrpcError {
  return failure.code === "compressed"
    ? new LocalGrpcError(grpcCodes.unimplemented, "compressed gRPC messages are not supported")
    : new LocalGrpcError(grpcCodes.resourceExhausted, `a gRPC message of ${failure.sizeBytes} bytes is too large`);
}
