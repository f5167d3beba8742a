/**
 * The state to which the log is applied: the registers and, for the checkers, the index of each applied proposal and a
 * checksum of the whole history. Two states at the same index that differ in any way have different checksums.
 */
import { crc32c, utf8, utf8Text } from "@triarch/base";
import type { Entry } from "@triarch/raft";

/** The payload of a normal entry. Each id is proposed once, and each value is written once. */
export interface Write {
  readonly id: string;
  readonly key: string;
  readonly value: string;
}

export interface Register {
  readonly value: string;
  /** The index of the entry that wrote the value. */
  readonly index: number;
}

interface Content {
  index: number;
  term: number;
  chain: number;
  registers: Record<string, Register>;
  applied: Record<string, number>;
}

export class KvState {
  readonly #content: Content;

  constructor(content?: Content) {
    this.#content = content ?? { index: 0, term: 0, chain: 0, registers: {}, applied: {} };
  }

  get index(): number {
    return this.#content.index;
  }

  get term(): number {
    return this.#content.term;
  }

  get chain(): number {
    return this.#content.chain;
  }

  register(key: string): Register | undefined {
    return this.#content.registers[key];
  }

  appliedAt(id: string): number | undefined {
    return this.#content.applied[id];
  }

  moveTo(index: number, term: number): void {
    this.#content.index = index;
    this.#content.term = term;
  }

  /** Adds `entry` to the history checksum. Membership changes are included. */
  mix({ index, term, data }: Entry): void {
    const seed = crc32c(utf8(`${index}/${term}`), this.#content.chain);
    this.#content.chain = crc32c(data, seed);
  }

  write({ id, key, value }: Write, index: number): void {
    this.#content.registers[key] = { value, index };
    this.#content.applied[id] = index;
  }

  encode(): Uint8Array {
    const text = JSON.stringify(this.#content);
    return utf8(`${crc32c(utf8(text)).toString(16).padStart(8, "0")}${text}`);
  }

  /** @throws Error if the bytes are not a valid state */
  static decode(bytes: Uint8Array): KvState {
    const whole = utf8Text(bytes);
    const text = whole.slice(8);
    if (crc32c(utf8(text)).toString(16).padStart(8, "0") !== whole.slice(0, 8)) throw new Error("not a state");
    return new KvState(JSON.parse(text) as Content);
  }
}

export function encodeWrite(write: Write): Uint8Array {
  return utf8(JSON.stringify(write));
}

export function decodeWrite(data: Uint8Array): Write {
  return JSON.parse(utf8Text(data)) as Write;
}
