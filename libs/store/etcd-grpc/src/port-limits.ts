/**
 * Limits on the resources that slow or numerous clients can hold. Trickling bytes never extends a request's timeout.
 */
export interface PortLimits {
  /** Shared among source addresses, see `@triarch/net`. */
  readonly connectionsMax: number;
  /** For each of: the TLS handshake, the HTTP/2 preface, and the next HTTP/1.1 request head. */
  readonly handshakeTimeoutMs: number;
  /** For an HTTP/2 connection without an open call, which includes one whose request head is incomplete. */
  readonly idleTimeoutMs: number;
  /** For the rest of a request message or body that has begun. */
  readonly messageTimeoutMs: number;
  /** For a response whose client reads none of the buffered data. */
  readonly responseStallTimeoutMs: number;
  /** Incomplete messages and bodies of all clients. */
  readonly partialBytesMax: number;
}

export const defaultPortLimits: PortLimits = {
  connectionsMax: 4_096,
  handshakeTimeoutMs: 10_000,
  idleTimeoutMs: 300_000,
  messageTimeoutMs: 30_000,
  responseStallTimeoutMs: 120_000,
  partialBytesMax: 256 * 1024 * 1024,
};
