// triarch's extension of /readyz: with this query parameter, a ready server streams a byte at a fixed period, and ends the
// stream when it stops being ready. Any other server ignores the parameter and responds with plain text.
export const heartbeatsParameter = "heartbeats";
export const heartbeatsContentType = "application/vnd.triarch.heartbeats";
/** Just below the interval at which clients would otherwise probe, so that failure detection is no slower. */
export const heartbeatPeriodMs = 450;
