/**
 * Options for an HTTP/2 server, which closes a connection that resets more streams than this, at once and then per second.
 * Node's 1,000 and 33 would disconnect a client that merely restarts its watches a few times.
 */
export const streamResetLimits = { streamResetBurst: 20_000, streamResetRate: 1_000 } as const;
