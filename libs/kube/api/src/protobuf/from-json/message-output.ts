// A message that grows: room is asked for ahead, so that single bytes are written without a look at the end. One buffer
// serves all messages, one after the other.
import protobuf from "protobufjs/minimal.js";

const initialBytes = 64 * 1024;
/** A buffer that grew past this is not kept for the next message. */
const keptBytesMax = 1024 * 1024;
/** From here on a call costs less than a loop. */
const longBytes = 48;

export class MessageOutput {
  bytes: Uint8Array = new Uint8Array(initialBytes);
  /** Where the next byte goes. */
  at = 0;

  clear(): void {
    if (this.bytes.length > keptBytesMax) this.bytes = new Uint8Array(initialBytes);
    this.at = 0;
  }

  reserve(sizeBytes: number): void {
    const needed = this.at + sizeBytes;
    if (needed <= this.bytes.length) return;
    const larger = new Uint8Array(2 * needed);
    larger.set(this.bytes.subarray(0, this.at));
    this.bytes = larger;
  }

  byte(value: number): void {
    this.bytes[this.at++] = value;
  }

  /** @param value below 2^32 */
  varint(value: number): void {
    let rest = value;
    while (rest > 0x7f) {
      this.bytes[this.at++] = (rest & 0x7f) | 0x80;
      rest >>>= 7;
    }
    this.bytes[this.at++] = rest;
  }

  /** Any whole number, as Go's int32 and int64. */
  integer(value: number): void {
    if (value >= 0 && value <= 0xffff_ffff) this.varint(value);
    else this.copy(protobuf.Writer.create().int64(value).finish());
  }

  copy(from: Uint8Array, start = 0, end = from.length): void {
    const { bytes, at } = this;
    if (end - start >= longBytes) bytes.set(from.subarray(start, end), at);
    else for (let i = start; i < end; i++) bytes[at + i - start] = from[i] as number;
    this.at = at + end - start;
  }

  /** A length comes here, of what is written until `end`. */
  begin(): number {
    return this.at++;
  }

  /** Most lengths have one byte; what follows makes room for a longer one. @param lengthAt what `begin` said */
  end(lengthAt: number): void {
    const { bytes } = this;
    const length = this.at - lengthAt - 1;
    if (length < 0x80) {
      bytes[lengthAt] = length;
      return;
    }
    const more = length < 0x4000 ? 1 : length < 0x20_0000 ? 2 : length < 0x1000_0000 ? 3 : 4;
    bytes.copyWithin(lengthAt + 1 + more, lengthAt + 1, this.at);
    this.at = lengthAt;
    this.varint(length);
    this.at += length;
  }
}
