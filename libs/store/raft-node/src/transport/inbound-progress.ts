/** How far an inbound connection has come, and when it has taken too long or holds too much. */
import { transportLimits } from "../limits.ts";
import type { Hello } from "./handshake.ts";

export interface InboundProgress {
  /** Undefined until it has been accepted. */
  hello: Hello | undefined;
  readonly openedMs: number;
  heardMs: number;
  /** Memory of the incomplete frame, and when that frame began. */
  partialBytes: number;
  partialSinceMs: number;
}

/** For a connection that this member is reading from. */
export function isOverdue(progress: InboundProgress, nowMs: number): boolean {
  const { hello, openedMs, heardMs, partialBytes, partialSinceMs } = progress;
  const { handshakeTimeoutMs, frameTimeoutMs, snapshotStallMs, silenceMaxMs } = transportLimits;
  if (hello === undefined) return nowMs - openedMs > handshakeTimeoutMs;
  if (partialBytes > 0 && nowMs - partialSinceMs > frameTimeoutMs) return true;
  if (hello.kind === "state") return false; // this member is the sender, which has its own timeout
  return nowMs - heardMs > (hello.kind === "snapshot" ? snapshotStallMs : 2 * silenceMaxMs);
}

/** @returns the connection to close while incomplete frames exceed their budget. Cost: O(connections). */
export function overBudget<Key>(connections: ReadonlyMap<Key, Pick<InboundProgress, "partialBytes">>): Key | undefined {
  let totalBytes = 0;
  let largest: { readonly key: Key; readonly partialBytes: number } | undefined;
  for (const [key, { partialBytes }] of connections) {
    totalBytes += partialBytes;
    if (partialBytes > (largest?.partialBytes ?? 0)) largest = { key, partialBytes };
  }
  return totalBytes > transportLimits.partialBytesMax ? largest?.key : undefined;
}
