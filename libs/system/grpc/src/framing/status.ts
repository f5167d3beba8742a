// The status of a gRPC call. It is in the trailers, or in the headers of a response that has no messages.

export const grpcCodes = {
  ok: 0,
  cancelled: 1,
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

export interface GrpcStatus {
  readonly code: number;
  readonly message: string | undefined;
}

export function statusTrailers(code: number, message: string): Record<string, string> {
  return { "grpc-status": String(code), "grpc-message": encodeGrpcMessage(message) };
}

/** @returns undefined if the headers or trailers have no status. A malformed code is read as `unknown`. */
export function statusOf(fields: Readonly<Record<string, unknown>>): GrpcStatus | undefined {
  const { "grpc-status": code, "grpc-message": message } = fields;
  if (code === undefined) return undefined;
  return {
    code: typeof code === "string" && /^\d+$/.test(code) ? Number(code) : grpcCodes.unknown,
    message: typeof message === "string" ? decodeGrpcMessage(message) : undefined,
  };
}

/** `grpc-message` is percent-encoded outside printable ASCII. HTTP/2 also forbids a space at either end. */
export function encodeGrpcMessage(text: string): string {
  return text.toWellFormed().replace(/[^ -$&-~]|^ | $/gu, (character) => encodeURIComponent(character));
}

export function decodeGrpcMessage(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
