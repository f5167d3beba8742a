// Shortens the JSON of an object to what a Table's cells need. Finding a value's end costs a fraction of parsing it.
import type { UnreadFields } from "@triarch/api";
import { utf8 } from "@triarch/base";
import {
  closingBrace,
  closingBracket,
  colon,
  comma,
  endOf,
  expect,
  isSame,
  openingBrace,
  openingBracket,
  skipSpace,
  stringEnd,
} from "./json-members.ts";

export interface Brief {
  /** The object, with an empty string in place of each long unread value. */
  readonly json: Uint8Array;
  /** As it is stored. Undefined if the object has none. */
  readonly metadata: Uint8Array | undefined;
}

/** True for a value that is cut, and false for one that stays whole. */
type Cut = Cuts | boolean;

interface Cuts {
  readonly named: readonly { readonly name: Uint8Array; readonly cut: Cut }[];
  readonly others: Cut;
}

/** A shorter value is parsed in less time than its cut takes. */
const cutBytesMin = 48;
const emptyString = utf8('""');
const metadataName = utf8('"metadata"');

/** @param unread without `*` at its top. @returns a function that throws Error if the bytes that it scans are malformed */
export function briefsWithout(unread: UnreadFields): (json: Uint8Array) => Brief {
  const { named } = cutsOf({ metadata: {}, ...unread });
  return (json) => {
    const cutter = new Cutter(json);
    let metadata: Uint8Array | undefined;
    let at = expect(json, 0, openingBrace);
    // What follows the last of the named members is not scanned.
    for (let left = named.length; left > 0 && json[at] !== closingBrace;) {
      const [nameStart, nameEnd] = [at, stringEnd(json, at)];
      const valueStart = expect(json, skipSpace(json, nameEnd), colon);
      const member = named.find(({ name }) => isSame(json, nameStart, nameEnd, name));
      const valueEnd = cutter.value(valueStart, member?.cut ?? false);
      if (member !== undefined) left -= 1;
      if (isSame(json, nameStart, nameEnd, metadataName)) metadata = json.subarray(valueStart, valueEnd);
      at = nextEntry(json, valueEnd, closingBrace);
    }
    return { json: cutter.result(), metadata };
  };
}

function cutsOf({ "*": others = false, ...named }: UnreadFields): Cuts {
  const cutOf = (fields: UnreadFields | boolean): Cut => (typeof fields === "boolean" ? fields : cutsOf(fields));
  return {
    named: Object.entries(named).map(([name, fields]) => ({ name: utf8(JSON.stringify(name)), cut: cutOf(fields) })),
    others: cutOf(others),
  };
}

class Cutter {
  readonly #json: Uint8Array;
  readonly #pieces: Uint8Array[] = [];
  #copiedBytes = 0;

  constructor(json: Uint8Array) {
    this.#json = json;
  }

  /** @returns the offset after the value */
  value(start: number, cut: Cut): number {
    const first = this.#json[start];
    if (typeof cut === "object" && first === openingBrace) return this.#object(start, cut);
    if (typeof cut === "object" && first === openingBracket) return this.#list(start, cut);
    const end = endOf(this.#json, start);
    if (cut === true && end - start >= cutBytesMin) {
      this.#pieces.push(this.#json.subarray(this.#copiedBytes, start), emptyString);
      this.#copiedBytes = end;
    }
    return end;
  }

  result(): Uint8Array {
    return this.#copiedBytes === 0
      ? this.#json
      : Buffer.concat([...this.#pieces, this.#json.subarray(this.#copiedBytes)]);
  }

  #object(start: number, { named, others }: Cuts): number {
    const json = this.#json;
    let at = expect(json, start, openingBrace);
    while (json[at] !== closingBrace) {
      const [nameStart, nameEnd] = [at, stringEnd(json, at)];
      const member = named.find(({ name }) => isSame(json, nameStart, nameEnd, name))?.cut ?? others;
      at = nextEntry(json, this.value(expect(json, skipSpace(json, nameEnd), colon), member), closingBrace);
    }
    return at + 1;
  }

  #list(start: number, { others }: Cuts): number {
    let at = expect(this.#json, start, openingBracket);
    while (this.#json[at] !== closingBracket) at = nextEntry(this.#json, this.value(at, others), closingBracket);
    return at + 1;
  }
}

/** @returns the offset of the next member or item, or of the closing bracket */
function nextEntry(json: Uint8Array, valueEnd: number, closing: number): number {
  const at = skipSpace(json, valueEnd);
  return json[at] === closing ? at : expect(json, at, comma);
}
