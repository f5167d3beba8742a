// How a stream ends. A completed write shows only that the kernel has the data: megabytes can still be on their way, and
// closing the socket then loses them as soon as the reader sends anything, such as a ping. So the writer half-closes, and
// the connection is released when the reader closes it, or when nothing has moved for `endedSilenceMs`.
import type { Duplex, Readable, Writable } from "node:stream";
import type { Timers } from "@triarch/base";

/** Progress inside the kernel's buffers is not visible, so this must be enough for the slowest reader to empty them. */
export const endedSilenceMs = 60 * 60_000;
/** For `ws`, whose own timeout runs from the call of `close`, whatever is still unsent. Use `closeWhenSilent` with it. */
export const withoutCloseTimeout = { closeTimeout: 2 ** 31 - 1 } as const;
const checksPerSilence = 8;

export interface SilenceOptions {
  readonly timers: Timers;
  /** Default: `endedSilenceMs`. */
  readonly silenceMs?: number | undefined;
}

/** Destroys the streams once none of them has delivered data or drained for long. Their input must have a consumer. */
export function closeWhenSilent(streams: readonly Duplex[], { timers, silenceMs }: SilenceOptions): void {
  const isOver = (): boolean => streams.every((stream) => stream.destroyed);
  if (isOver()) return;
  // Counted in checks, so that a pause of this process does not count against the peer.
  let silentChecks = 0;
  const moved = (): void => void (silentChecks = 0);
  const timer = timers.every((silenceMs ?? endedSilenceMs) / checksPerSilence, () => {
    silentChecks += 1;
    if (silentChecks > checksPerSilence) for (const stream of streams) stream.destroy();
  });
  for (const stream of streams) {
    stream.on("data", moved).on("drain", moved);
    stream.once("close", () => isOver() && timer.cancel());
  }
}

/**
 * Node destroys a socket at its first failed write, with all that the peer had sent before it closed. After this call,
 * such writes are dropped instead, and reading continues to the end.
 *
 * @param wouldFail is asked right before each write, which is then not attempted
 */
export function readPastFailedWrites(
  stream: Duplex,
  wouldFail = (): boolean => false,
): { readonly hasFailed: boolean } {
  const writes = { hasFailed: false };
  const isDropped = (): boolean => (writes.hasFailed ||= wouldFail());
  const noting = (done: () => void) => (error?: Error | null) => {
    writes.hasFailed ||= Boolean(error);
    done();
  };
  const write = stream._write.bind(stream);
  const writev = stream._writev?.bind(stream);
  stream._write = (chunk, encoding, done) => (isDropped() ? done() : write(chunk, encoding, noting(done)));
  if (writev !== undefined) stream._writev = (chunks, done) => (isDropped() ? done() : writev(chunks, noting(done)));
  return writes;
}

/** Passes on what a broken stream had received but not yet delivered. Call it after "close". */
export function passUnread(broken: Readable, target: Writable): void {
  for (let chunk: unknown = broken.read(); chunk !== null && target.writable; chunk = broken.read())
    target.write(chunk);
}
