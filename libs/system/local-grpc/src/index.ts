export { GrpcClient } from "./client.ts";
export type { CallOptions } from "./client.ts";
export { field, message } from "./message.ts";
export type { Init, MessageType, Value } from "./message.ts";
export { grpcCodeName, grpcCodes, hasGrpcCode, LocalGrpcError, method } from "./protocol.ts";
export type { Method } from "./protocol.ts";
export { handle, serveGrpc } from "./server.ts";
export type { GrpcServer, Handler } from "./server.ts";
