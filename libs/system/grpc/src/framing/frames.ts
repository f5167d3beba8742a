// gRPC's length-prefixed messages: a compressed flag of one byte, a big-endian length of four, and the message.
// Every request of the etcd port passes through here, so a message that arrives in one chunk is never copied.

export type FrameFailure =
  | { readonly code: "compressed" }
  | { readonly code: "tooLarge"; readonly sizeBytes: number; readonly messageBytesMax: number };

const headerBytes = 5;

/** One message, or the pieces of one, with its length prefix. */
export function encodeFrame(...pieces: readonly Uint8Array[]): Uint8Array {
  const length = messageBytes(pieces);
  const frame = withHeader(headerBytes + length, length);
  let at = headerBytes;
  for (const piece of pieces) {
    frame.set(piece, at);
    at += piece.length;
  }
  return frame;
}

/** The length prefix of a message whose pieces are written separately. */
export function frameHeader(length: number): Uint8Array {
  return withHeader(headerBytes, length);
}

function withHeader(sizeBytes: number, messageLength: number): Uint8Array {
  const bytes = new Uint8Array(sizeBytes);
  new DataView(bytes.buffer).setUint32(1, messageLength, false);
  return bytes;
}

export function messageBytes(pieces: readonly Uint8Array[]): number {
  let bytes = 0;
  for (const piece of pieces) bytes += piece.length;
  return bytes;
}

const noBytes = new Uint8Array(0);

/** Splits a byte stream into messages. Holds at most one incomplete message, in at most twice the memory that has arrived. */
export class FrameDecoder {
  readonly #messageBytesMax: number;
  readonly #errorOf: (failure: FrameFailure) => Error;
  /** Starts with the incomplete frame. It is a copy, because a small chunk can keep a large read buffer alive. */
  #buffer = noBytes;
  #pendingBytes = 0;

  /** @param errorOf creates what `push` throws, because each protocol has its own error class and messages */
  constructor(messageBytesMax: number, errorOf: (failure: FrameFailure) => Error) {
    this.#errorOf = errorOf;
    this.#messageBytesMax = messageBytesMax;
  }

  /** The bytes received so far of an incomplete message. */
  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  /** The memory allocated for the incomplete message. */
  get bufferedBytes(): number {
    return this.#buffer.length;
  }

  /** @throws the result of `errorOf` for a compressed or too large message */
  push(chunk: Uint8Array): Uint8Array[] {
    const messages: Uint8Array[] = [];
    for (let rest = chunk; rest.length > 0;) {
      const frameBytes = this.#pendingBytes === 0 ? this.#frameBytes(rest) : Infinity;
      if (frameBytes <= rest.length) {
        messages.push(rest.subarray(headerBytes, frameBytes));
        rest = rest.subarray(frameBytes);
        continue;
      }
      rest = this.#append(rest);
      if (this.#pendingBytes < this.#pendingFrameBytes()) continue;
      messages.push(this.#buffer.subarray(headerBytes, this.#pendingBytes));
      this.clear();
    }
    return messages;
  }

  /** Drops the incomplete message. */
  clear(): void {
    this.#buffer = noBytes;
    this.#pendingBytes = 0;
  }

  /** Consumes bytes up to the end of the header, or of the frame once its length is known. @returns the rest */
  #append(bytes: Uint8Array): Uint8Array {
    const frameBytes = this.#pendingFrameBytes();
    const taken = bytes.subarray(0, frameBytes - this.#pendingBytes);
    const neededBytes = this.#pendingBytes + taken.length;
    if (neededBytes > this.#buffer.length) {
      const grown = new Uint8Array(Math.min(frameBytes, 2 * neededBytes));
      grown.set(this.#buffer);
      this.#buffer = grown;
    }
    this.#buffer.set(taken, this.#pendingBytes);
    this.#pendingBytes = neededBytes;
    return bytes.subarray(taken.length);
  }

  #pendingFrameBytes(): number {
    return this.#pendingBytes < headerBytes ? headerBytes : this.#frameBytes(this.#buffer);
  }

  /** The length of the frame at the start of `bytes`; the header's length while that is incomplete. */
  #frameBytes(bytes: Uint8Array): number {
    if (bytes.length < headerBytes) return headerBytes;
    if (bytes[0] !== 0) throw this.#errorOf({ code: "compressed" });
    const length = new DataView(bytes.buffer, bytes.byteOffset).getUint32(1, false);
    if (length > this.#messageBytesMax) {
      throw this.#errorOf({ code: "tooLarge", sizeBytes: length, messageBytesMax: this.#messageBytesMax });
    }
    return headerBytes + length;
  }
}
