export { startRaftNode } from "./start.ts";
export { reseedStateMachine } from "./node/reseed.ts";
export { AbandonedLogError, RaftNodeError } from "./types.ts";
export { haveDiverged, type TermSpan } from "./history/term-spans.ts";
export type * from "./types.ts";
export type { PeerTransport } from "./node/peer-transport.ts";
export type { TransportHandlers } from "./transport/transport.ts";
export { decodeMessages, encodeMessages } from "./transport/wire.ts";
export { defaultLimits } from "./limits.ts";
