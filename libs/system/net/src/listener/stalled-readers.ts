// Cuts responses whose client has stopped reading. A response with nothing to send is never cut, however long it is quiet.
import type { Writable } from "node:stream";
import type { Platform, PlatformTimer, WithPlatform } from "@triarch/platform";

const checksPerTimeout = 8;
/** Progress inside one large write is not visible, so buffered data extends the timeout at this rate. */
const bytesPerMsMin = 256;

class StalledReaderError extends Error {
  override readonly name = "StalledReaderError";
  readonly code = "ERR_STALLED_READER";
}

interface Blocked {
  /** Counted in checks, so that a pause of this process does not count against the client. */
  waitedMs: number;
  bufferedBytes: number;
}

export class StalledReaders {
  readonly #platform: Platform;
  readonly #timeoutMs: number;
  /** Undefined until an output is first seen blocked. Bounded by the port's connections and streams. */
  readonly #outputs = new Map<Writable, Blocked | undefined>();
  #timer: PlatformTimer | undefined;

  constructor(timeoutMs: number, { platform }: WithPlatform) {
    this.#platform = platform;
    this.#timeoutMs = timeoutMs;
  }

  /**
   * Watches an HTTP/1.1 socket or an HTTP/2 stream until it closes. A stalled one is destroyed with a
   * `StalledReaderError`, so that HTTP/2 clients do not take the part that they received for the whole.
   */
  watch(output: Writable): void {
    if (output.destroyed || this.#outputs.has(output)) return;
    this.#outputs.set(output, undefined);
    output.on("close", () => this.#outputs.delete(output));
    this.#timer ??= this.#platform.timers.every(this.#timeoutMs / checksPerTimeout, () => this.#checkAll()).unref();
  }

  #checkAll(): void {
    for (const [output, blocked] of this.#outputs) this.#check(output, blocked);
    if (this.#outputs.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #check(output: Writable, blocked: Blocked | undefined): void {
    const bufferedBytes = output.writableLength;
    const isBlocked = output.writableNeedDrain || (output.writableEnded && bufferedBytes > 0);
    if (blocked === undefined) {
      if (!isBlocked) return;
      const first = { waitedMs: 0, bufferedBytes };
      this.#outputs.set(output, first);
      output.on("drain", () => (first.waitedMs = 0));
      return;
    }
    const isStalled = isBlocked && bufferedBytes >= blocked.bufferedBytes;
    blocked.waitedMs = isStalled ? blocked.waitedMs + this.#timeoutMs / checksPerTimeout : 0;
    blocked.bufferedBytes = bufferedBytes;
    if (blocked.waitedMs <= this.#timeoutMs + bufferedBytes / bytesPerMsMin) return;
    this.#outputs.delete(output);
    output.on("error", () => undefined);
    output.destroy(new StalledReaderError(`the client did not read its response for ${this.#timeoutMs} ms`));
  }
}
