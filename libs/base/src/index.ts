export { assert, assertDefined, assertNever } from "./assert.ts";
export { backoffDelayMs, nextBackoffMs } from "./backoff.ts";
export type { BackoffBounds } from "./backoff.ts";
export { BoundedMap } from "./bounded-map.ts";
export { BoundedQueue } from "./bounded-queue.ts";
export { BytePool } from "./byte-pool.ts";
export { fromByteString, toByteString } from "./byte-string.ts";
export type { ByteString } from "./byte-string.ts";
export {
  compareBytes,
  concatBytes,
  emptyBytes,
  equalBytes,
  prefixEnd,
  utf8,
  utf8Text,
  utf8TextStrict,
} from "./bytes.ts";
export { systemClock } from "./clock.ts";
export type { Clock } from "./clock.ts";
export { confinedNames, confinedPath, isFileName, PathError } from "./confined-path.ts";
export { crc32c } from "./crc32c.ts";
export { decodeText } from "./decode-text.ts";
export { parseDurationMs, parseGoDurationNanos } from "./duration.ts";
export { flatText } from "./flat-text.ts";
export { Heap } from "./heap.ts";
export { ignoreMissing } from "./ignore-missing.ts";
export { messageOf } from "./message-of.ts";
export { retry } from "./retry.ts";
export type { RetryPolicy } from "./retry.ts";
export { seededRng } from "./rng.ts";
export type { Rng } from "./rng.ts";
export { distanceMaxMs, distanceMinMs, lossAllowanceMs, RoundTrips } from "./round-trips.ts";
export { parseScenario } from "./scenario.ts";
export { serialQueue } from "./serial-queue.ts";
export { systemTimers } from "./timers.ts";
export type { Timer, Timers } from "./timers.ts";
export { isNestedTooDeeply, jsonDepthMax, parseUntrustedJson } from "./untrusted-json.ts";
export { connectionFailureText } from "./tls-failure.ts";
export { lookupTable } from "./lookup-table.ts";
export { version } from "./version.ts";
