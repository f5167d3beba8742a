// The shared gRPC framing, with etcd's size limit and error messages.
import { FrameDecoder as SharedFrameDecoder, type FrameFailure } from "@triarch/grpc";
import { GrpcError, grpcCodes } from "./status.ts";

export { encodeFrame } from "@triarch/grpc";

/** The largest message that the server accepts: etcd's 1.5 MiB request limit plus 512 KiB of overhead. */
export const receiveBytesMax = 2_097_152;

/** `push` throws `GrpcError` for a compressed or too large message. */
export class FrameDecoder extends SharedFrameDecoder {
  constructor(messageBytesMax = receiveBytesMax) {
    super(messageBytesMax, frameError);
  }
}

function frameError(failure: FrameFailure): GrpcError {
  if (failure.code === "compressed") {
    return new GrpcError(grpcCodes.unimplemented, "grpc: compressed messages are not supported");
  }
  const text = `grpc: received message larger than max (${failure.sizeBytes} vs. ${failure.messageBytesMax})`;
  return new GrpcError(grpcCodes.resourceExhausted, text);
}
