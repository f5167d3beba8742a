// The response side of one gRPC call: its deadline, messages and status.
import { once } from "node:events";
import { constants, type ServerHttp2Stream } from "node:http2";
import { encodeFrame, frameHeader, messageBytes, statusTrailers } from "@triarch/grpc";
import type { Platform, PlatformTimer } from "@triarch/platform";
import { responseSent } from "./ping-guard.ts";
import { mayWrite, writeDeadlineGraceMs, writeFailure } from "./resend-safety.ts";
import { GrpcError, grpcCodes, grpcErrorOf } from "./status.ts";

/** The bytes buffered in a stream for a slow client, beyond which `Outgoing.send` returns false. */
export const sendBufferBytesMax = 1024 * 1024;
/** Messages up to this size are written in one piece. */
const wholeBytesMax = 64 * 1024;
/** After a call fails, further client data is discarded for this long, and then the stream is reset. */
const lingerMs = 5_000;

/** Messages to the client of a streaming method. */
export interface Outgoing<T> {
  /** Returns false if the client is slow and the caller should wait for `onDrain`. The message is queued either way. */
  send(message: T): boolean;
  onDrain(handler: () => void): void;
}

/** Encodes a message. A large one may be returned in pieces. */
export type Encode = (message: never) => Uint8Array | readonly Uint8Array[];

export function piecesOf(encoded: Uint8Array | readonly Uint8Array[]): readonly Uint8Array[] {
  return encoded instanceof Uint8Array ? [encoded] : encoded;
}

/** One call's response: headers once, frames, then trailers once. */
export class Call {
  readonly #platform: Platform;
  readonly stream: ServerHttp2Stream;
  readonly #mayWrite: boolean;
  readonly #onFinished: (code: number) => void;
  /** Created lazily, because few methods use it and an abort costs as much as the rest of ending a call. */
  #abort: AbortController | undefined;
  #deadline: PlatformTimer | undefined;
  #linger: PlatformTimer | undefined;
  #trailers: Record<string, string> | undefined;
  ended = false;

  constructor(platform: Platform, stream: ServerHttp2Stream, path: string, onFinished: (code: number) => void) {
    this.#platform = platform;
    this.stream = stream;
    this.#mayWrite = mayWrite(path);
    this.#onFinished = onFinished;
    // These events are emitted once. `once` would cost a wrapper and a removal for each, in every call.
    stream.on("aborted", () => stream.destroy()); // a paused stream would otherwise never close
    stream.on("close", () => {
      this.#deadline?.cancel();
      this.#linger?.cancel();
      this.#abort?.abort();
      this.#end(grpcCodes.cancelled);
    });
  }

  get signal(): AbortSignal {
    if (this.#abort === undefined) {
      this.#abort = new AbortController();
      if (this.stream.closed || this.stream.destroyed) this.#abort.abort();
    }
    return this.#abort.signal;
  }

  setDeadline(text: string | string[] | undefined): void {
    if (typeof text !== "string") return;
    const ms = grpcTimeoutMs(text);
    if (ms === undefined) throw new GrpcError(grpcCodes.internal, `grpc: malformed grpc-timeout "${text}"`);
    const delayMs = Math.ceil(ms) + (this.#mayWrite ? writeDeadlineGraceMs : 0);
    if (delayMs > 2 ** 31 - 1) return;
    this.#deadline = this.#platform.timers.after(delayMs, () =>
      this.fail(new GrpcError(grpcCodes.deadlineExceeded, "context deadline exceeded")),
    );
  }

  begin(): void {
    if (this.stream.headersSent || this.stream.destroyed) return;
    responseSent(this.stream.session);
    this.stream.respond({ ":status": 200, "content-type": "application/grpc" }, { waitForTrailers: true });
    this.stream.on("wantTrailers", () => this.stream.sendTrailers(this.#trailers ?? { "grpc-status": "0" }));
  }

  outgoing<T>(encode: Encode): Outgoing<T> {
    return {
      send: (message) => {
        if (this.ended || this.stream.destroyed) return false;
        this.begin();
        responseSent(this.stream.session);
        this.stream.write(encodeFrame(...piecesOf(encode(message as never))));
        return this.stream.writableLength < sendBufferBytesMax;
      },
      onDrain: (handler) => this.stream.on("drain", handler),
    };
  }

  /**
   * Sends the only response. A large one is written piece by piece with backpressure, which keeps the event loop free.
   */
  async sendLast(pieces: readonly Uint8Array[]): Promise<void> {
    if (this.ended || this.stream.destroyed) return;
    this.begin();
    const length = messageBytes(pieces);
    if (length > wholeBytesMax) {
      this.stream.write(frameHeader(length));
      for (const piece of pieces) if (!(await this.#written(piece))) return;
    }
    this.#end(grpcCodes.ok);
    if (length > wholeBytesMax) this.stream.end();
    else this.stream.end(encodeFrame(...pieces));
  }

  /** @returns false if the call has ended in the meantime */
  async #written(piece: Uint8Array): Promise<boolean> {
    if (!this.ended && !this.stream.write(piece)) {
      await once(this.stream, "drain", { signal: this.signal }).catch(() => undefined); // the client is gone
    }
    return !this.ended;
  }

  finish(): void {
    if (this.ended || this.stream.destroyed) return;
    this.begin();
    this.#end(grpcCodes.ok);
    this.stream.end();
  }

  fail(error: unknown): void {
    if (this.ended || this.stream.destroyed) return;
    const failure = this.#mayWrite ? writeFailure(grpcErrorOf(error)) : grpcErrorOf(error);
    const trailers = statusTrailers(failure.code, failure.message);
    this.#end(failure.code);
    if (this.stream.headersSent) {
      this.#trailers = trailers;
      this.stream.end();
    } else {
      this.stream.respond({ ":status": 200, "content-type": "application/grpc", ...trailers }, { endStream: true });
    }
    this.#discardRequest();
  }

  /** A reset would overtake the status in the send queue, and the client would see the reset alone. */
  #discardRequest(): void {
    this.stream.removeAllListeners("data").resume();
    if (this.stream.readableEnded) return;
    this.#linger = this.#platform.timers.after(lingerMs, () => this.stream.close(constants.NGHTTP2_NO_ERROR));
  }

  #end(code: number): void {
    if (this.ended) return;
    this.ended = true;
    this.#deadline?.cancel();
    this.#onFinished(code);
  }
}

const timeoutUnitsMs: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1_000, m: 1, u: 1e-3, n: 1e-6 };

/** @returns undefined when malformed */
export function grpcTimeoutMs(text: string): number | undefined {
  const match = /^(\d{1,8})([HMSmun])$/.exec(text);
  const unit = timeoutUnitsMs[match?.[2] ?? ""];
  return match === null || unit === undefined ? undefined : Number(match[1]) * unit;
}
