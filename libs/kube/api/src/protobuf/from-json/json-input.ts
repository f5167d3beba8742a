// A cursor over compact JSON, as JSON.stringify writes it. On anything else, such as white space or a fractional
// number, it throws, and the caller falls back to parsing.
import { type MessagePlan, nextHash } from "./message-plan.ts";

/** Thrown to leave the fast path for a document that has to be parsed. */
export const unexpectedInput = new Error("not the compact JSON that was expected");

/** The bytes of JSON's punctuation. */
export const signs = {
  quote: 0x22,
  comma: 0x2c,
  colon: 0x3a,
  backslash: 0x5c,
  minus: 0x2d,
  zero: 0x30,
  openBrace: 0x7b,
  closeBrace: 0x7d,
  openBracket: 0x5b,
  closeBracket: 0x5d,
} as const;
const { quote, comma, colon, backslash, minus, zero, openBrace, closeBrace, openBracket, closeBracket } = signs;
const digitsMax = 15;
const secondsPerDay = 86_400;
const timeLength = '"2026-01-02T03:04:05Z"'.length;
const letterZ = 0x5a;
/** Days before each month of a year that begins in March. */
const daysBefore = [0, 31, 61, 92, 122, 153, 184, 214, 245, 275, 306, 337] as const;
/** The number of days from March 1 of the year 0 to the Unix epoch. */
const daysToEpoch = 719_468;

/** Past this many bytes, a native search for the next quote is worth its call. */
const scannedTextBytesMax = 128;

export class JsonInput {
  bytes: Uint8Array = new Uint8Array(0);
  at = 0;

  /** Consumes one expected byte, or throws `unexpectedInput`. */
  take(byte: number): void {
    if (this.bytes[this.at] !== byte) throw unexpectedInput;
    this.at += 1;
  }

  /** Consumes the comma or `close` after a member or item, and returns whether another one follows. */
  hasMore(close: number): boolean {
    const byte = this.bytes[this.at++];
    if (byte === comma) return true;
    if (byte !== close) throw unexpectedInput;
    return false;
  }

  /** Consumes `close` if it is the next byte. */
  isEmpty(close: number): boolean {
    if (this.bytes[this.at] !== close) return false;
    this.at += 1;
    return true;
  }

  /**
   * Reads `"name":`.
   *
   * @param previous one more than the rank of the preceding field, which is used to predict this one
   * @returns the field's rank, or -1 for an unknown field
   */
  name(plan: MessagePlan, previous: number): number {
    const guess = plan.followers[previous] as number;
    if (this.#isName(plan, guess)) return guess;
    const rank = this.#findName(plan);
    if (rank >= 0) plan.followers[previous] = rank;
    return rank;
  }

  #isName({ names }: MessagePlan, rank: number): boolean {
    const name = names[rank];
    if (name === undefined) return false;
    const { bytes, at } = this;
    const { length } = name;
    if (at + length > bytes.length) return false;
    for (let i = 0; i < length; i++) if (name[i] !== bytes[at + i]) return false;
    this.at = at + length;
    return true;
  }

  #findName(plan: MessagePlan): number {
    this.take(quote);
    const { bytes } = this;
    const { hashFactor, slots } = plan;
    let hash = 0;
    let end = this.at;
    for (; end < bytes.length; end++) {
      const byte = bytes[end] as number;
      if (byte === quote) break;
      if (byte === backslash) throw unexpectedInput;
      hash = nextHash(hash, hashFactor, byte);
    }
    this.at -= 1;
    const rank = (slots[hash & (slots.length - 1)] as number) - 1;
    if (rank >= 0 && this.#isName(plan, rank)) return rank;
    this.at = end + 1;
    this.take(colon);
    return -1;
  }

  /** @throws unexpectedInput unless the value is an integer of at most `digitsMax` digits */
  integer(): number {
    const { bytes } = this;
    const isNegative = bytes[this.at] === minus;
    const start = this.at + (isNegative ? 1 : 0);
    let value = 0;
    let at = start;
    for (; at < bytes.length; at++) {
      const digit = (bytes[at] as number) - zero;
      if (digit < 0 || digit > 9) break;
      value = value * 10 + digit;
    }
    const after = bytes[at];
    const isOver = after === comma || after === closeBrace || after === closeBracket;
    if (at === start || at - start > digitsMax || !isOver) throw unexpectedInput;
    this.at = at;
    return isNegative ? -value : value;
  }

  /**
   * Reads a UTC time with whole seconds, and returns the seconds since the epoch.
   *
   * @throws unexpectedInput for an earlier time or another format
   */
  time(): number {
    const { bytes, at } = this;
    const last = at + timeLength - 1;
    if (bytes[at] !== quote || bytes[last] !== quote || bytes[last - 1] !== letterZ) throw unexpectedInput;
    const month = this.#twoDigits(at + 6);
    const year = this.#twoDigits(at + 1) * 100 + this.#twoDigits(at + 3) - (month <= 2 ? 1 : 0);
    const leapDays = Math.floor(year / 4) - Math.floor(year / 100) + Math.floor(year / 400);
    const dayOfYear = (daysBefore[(month + 9) % 12] ?? 0) + this.#twoDigits(at + 9) - 1;
    const seconds = this.#twoDigits(at + 12) * 3600 + this.#twoDigits(at + 15) * 60 + this.#twoDigits(at + 18);
    const time = (365 * year + leapDays + dayOfYear - daysToEpoch) * secondsPerDay + seconds;
    if (time < 0) throw unexpectedInput;
    this.at = last + 1;
    return time;
  }

  #twoDigits(at: number): number {
    const ten = (this.bytes[at] as number) - zero;
    const units = (this.bytes[at + 1] as number) - zero;
    if (!(ten >= 0 && ten <= 9 && units >= 0 && units <= 9)) throw unexpectedInput;
    return ten * 10 + units;
  }

  skipValue(): void {
    const first = this.bytes[this.at];
    if (first === quote) this.skipText();
    else if (first === openBrace || first === openBracket) this.#skipNested();
    else this.#skipWord();
  }

  skipText(): void {
    const { bytes } = this;
    for (let i = this.at + 1; i < bytes.length;) {
      for (const end = Math.min(bytes.length, i + scannedTextBytesMax); i < end; i++) {
        const byte = bytes[i];
        if (byte === backslash) i += 1;
        else if (byte === quote) {
          this.at = i + 1;
          return;
        }
      }
      // Continue before the next quote and the backslashes that may escape it.
      let next = bytes.indexOf(quote, i);
      if (next < 0) break;
      while (next > i && bytes[next - 1] === backslash) next -= 1;
      i = next;
    }
    throw unexpectedInput;
  }

  #skipNested(): void {
    const { bytes } = this;
    let depth = 0;
    while (this.at < bytes.length) {
      const byte = bytes[this.at];
      if (byte === quote) {
        this.skipText();
        continue;
      }
      this.at += 1;
      if (byte === openBrace || byte === openBracket) depth += 1;
      else if ((byte === closeBrace || byte === closeBracket) && --depth === 0) return;
    }
    throw unexpectedInput;
  }

  /** Skips a number, true, false or null. */
  #skipWord(): void {
    const { bytes } = this;
    for (let i = this.at; i < bytes.length; i++) {
      const byte = bytes[i];
      if (byte !== comma && byte !== closeBrace && byte !== closeBracket) continue;
      this.at = i;
      return;
    }
    throw unexpectedInput;
  }
}
