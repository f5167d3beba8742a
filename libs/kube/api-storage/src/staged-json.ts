// Parses a large JSON document in slices, between which the caller can let other work run. Neighbouring members are parsed
// together, and a member that is longer than a slice is split in the same way.
import type { Stages } from "@triarch/api";
import { type MutableObject, type MutableValue, parseExactJson, setOwn } from "@triarch/apimachinery";
import { utf8TextStrict } from "@triarch/base";
import { endOf, expect, nestedEndBefore, skipSpace, stringEnd } from "./json-members.ts";

/** The densest JSON of this size is parsed in a few milliseconds. */
export const jsonSliceBytes = 32 * 1024;
/** Each level scans one slice more, so a member below this depth is parsed whole. */
const splitDepthMax = 32;

const [openingBrace, closingBrace, openingBracket, closingBracket, comma, colon] = [0x7b, 0x7d, 0x5b, 0x5d, 0x2c, 0x3a];

interface Parsed {
  readonly value: MutableValue;
  /** The offset after the value. */
  readonly end: number;
}

/** Gives the result of `parseExactJson`. A document within one slice has no pause. @throws Error if it is malformed */
export function* parseInStages(json: Uint8Array, sliceBytes = jsonSliceBytes): Stages<MutableValue> {
  const start = skipSpace(json, 0);
  if (json.length <= sliceBytes || !isNested(json[start])) return parse(utf8TextStrict(json));
  const { value, end } = yield* parseNested(json, start, sliceBytes, 0);
  if (skipSpace(json, end) < json.length) throw new Error(`the JSON continues after its end at byte ${end}`);
  return value;
}

function* parseNested(json: Uint8Array, start: number, sliceBytes: number, depth: number): Stages<Parsed> {
  const isList = json[start] === openingBracket;
  const value: MutableValue[] | MutableObject = isList ? [] : {};
  const closing = isList ? closingBracket : closingBrace;
  let at = skipSpace(json, start + 1);
  if (json[at] === closing) return { value, end: at + 1 };
  /** The members that have been scanned and not parsed. */
  let pending: { readonly from: number; to: number } | undefined;
  const flush = (): void => {
    if (pending !== undefined) addMembers(value, utf8TextStrict(json.subarray(pending.from, pending.to)));
    pending = undefined;
  };
  for (;;) {
    const nameEnd = isList ? at : stringEnd(json, at);
    const valueStart = isList ? at : expect(json, skipSpace(json, nameEnd), colon);
    const isSplittable = depth < splitDepthMax && isNested(json[valueStart]);
    let end = isSplittable ? nestedEndBefore(json, valueStart, valueStart + sliceBytes) : endOf(json, valueStart);
    if (end === undefined) {
      flush();
      yield;
      const inner = yield* parseNested(json, valueStart, sliceBytes, depth + 1);
      if (Array.isArray(value)) value.push(inner.value);
      else setOwn(value, parse(utf8TextStrict(json.subarray(at, nameEnd))) as string, inner.value);
      end = inner.end;
    } else {
      pending ??= { from: at, to: end };
      pending.to = end;
      if (end - pending.from >= sliceBytes) {
        flush();
        yield;
      }
    }
    at = skipSpace(json, end);
    if (json[at] === closing) break;
    at = expect(json, at, comma);
  }
  flush();
  return { value, end: at + 1 };
}

function addMembers(holder: MutableValue[] | MutableObject, text: string): void {
  if (Array.isArray(holder)) {
    for (const item of parse(`[${text}]`) as MutableValue[]) holder.push(item);
    return;
  }
  for (const [name, member] of Object.entries(parse(`{${text}}`) as Record<string, MutableValue>))
    setOwn(holder, name, member);
}

function isNested(first: number | undefined): boolean {
  return first === openingBrace || first === openingBracket;
}

function parse(text: string): MutableValue {
  return parseExactJson(text) as MutableValue;
}
