export { encodeFrame, FrameDecoder, frameHeader, messageBytes } from "./frames.ts";
export type { FrameFailure } from "./frames.ts";
export { decodeGrpcMessage, encodeGrpcMessage, grpcCodes, statusOf, statusTrailers } from "./status.ts";
export type { GrpcStatus } from "./status.ts";
