export { SpdyConnection } from "./spdy/spdy-connection.ts";
export { SpdyError } from "./spdy/spdy-error.ts";
export type { SpdyStream } from "./spdy/spdy-stream.ts";
export { createStreamingServer } from "./streaming-server.ts";
export type { StreamingServerOptions } from "./streaming-server.ts";
export { ConnectFailure, StreamRefused } from "./streaming-target.ts";
export type { CommandRequest, CommandStreams, PortRequest, StreamingTarget, TerminalSize } from "./streaming-target.ts";
