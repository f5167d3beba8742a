// What client and server share: methods, status codes and the framing of messages. The store has its own gRPC layer,
// which a kubelet cannot import without loading the whole store.
import type { MessageType } from "./message.ts";

export const grpcCodes = {
  ok: 0,
  canceled: 1,
  unknown: 2,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  alreadyExists: 6,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  aborted: 10,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  dataLoss: 15,
  unauthenticated: 16,
} as const;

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
const headerBytes = 5;

export function frame(message: Uint8Array): Buffer {
  const header = Buffer.alloc(headerBytes);
  header.writeUInt32BE(message.length, 1);
  return Buffer.concat([header, message]);
}

/** @throws LocalGrpcError for a message that is compressed, too large or incomplete */
export async function* messagesOf(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let pending: Buffer[] = [];
  let pendingBytes = 0;
  let neededBytes = headerBytes;
  for await (const chunk of chunks) {
    pending.push(chunk);
    pendingBytes += chunk.length;
    if (pendingBytes < neededBytes) continue;
    let rest = Buffer.concat(pending);
    for (neededBytes = frameBytes(rest); rest.length >= neededBytes; neededBytes = frameBytes(rest)) {
      yield rest.subarray(headerBytes, neededBytes);
      rest = rest.subarray(neededBytes);
    }
    [pending, pendingBytes] = [[rest], rest.length];
  }
  if (pendingBytes > 0) throw new LocalGrpcError(grpcCodes.internal, "the stream ended inside a gRPC message");
}

/** The size of the first frame, or of a header while that is incomplete. */
function frameBytes(bytes: Buffer): number {
  if (bytes.length < headerBytes) return headerBytes;
  if (bytes[0] !== 0) throw new LocalGrpcError(grpcCodes.unimplemented, "compressed gRPC messages are not supported");
  const length = bytes.readUInt32BE(1);
  if (length > messageBytesMax) {
    throw new LocalGrpcError(grpcCodes.resourceExhausted, `a gRPC message of ${length} bytes is too large`);
  }
  return headerBytes + length;
}
