// One stream of a SPDY connection as an ordinary duplex stream: `end` sends FIN, `destroy` resets it.
import { Duplex } from "node:stream";
import type { SpdyHeaders } from "./headers.ts";

/** The operations that a stream needs from its connection. */
export interface StreamWire {
  /** Calls back when the bytes have been flushed, or with an error. */
  sendData(streamId: number, bytes: Buffer, callback: (error?: Error | null) => void): void;
  sendFin(streamId: number, callback: (error?: Error | null) => void): void;
  /** @param reset false if both sides ended cleanly */
  forget(streamId: number, reset: boolean): void;
}

/** Maximum unread bytes per stream. Beyond it, the whole connection is paused until the reader catches up. */
export const streamBufferBytesMax = 1024 * 1024;

export class SpdyStream extends Duplex {
  readonly id: number;
  readonly headers: SpdyHeaders;
  readonly #wire: StreamWire;
  #onDrain: (() => void) | undefined;
  #finReceived = false;
  #finSent = false;

  constructor(id: number, headers: SpdyHeaders, wire: StreamWire) {
    super({ allowHalfOpen: true });
    this.id = id;
    this.headers = headers;
    this.#wire = wire;
    // A reset shows as "close". Callers that need the error add their own listener.
    this.on("error", () => undefined);
  }

  /** Whether both sides have sent all their data. */
  get isComplete(): boolean {
    return this.#finSent && this.#finReceived;
  }

  /** Resolves when the stream can accept more data. */
  async receive(bytes: Buffer, fin: boolean): Promise<void> {
    if (this.destroyed || this.#finReceived) return;
    if (bytes.length > 0) this.push(bytes);
    if (fin) {
      this.#finReceived = true;
      this.push(null);
    }
    if (this.readableLength < streamBufferBytesMax) return;
    await new Promise<void>((resolve) => (this.#onDrain = resolve));
  }

  override _read(): void {
    this.#onDrain?.();
    this.#onDrain = undefined;
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, callback: (error?: Error | null) => void): void {
    this.#wire.sendData(this.id, chunk, callback);
  }

  override _final(callback: (error?: Error | null) => void): void {
    this.#finSent = true;
    this.#wire.sendFin(this.id, callback);
  }

  override _destroy(error: Error | null, callback: (error?: Error | null) => void): void {
    this._read();
    this.#wire.forget(this.id, !this.isComplete);
    callback(error);
  }
}
