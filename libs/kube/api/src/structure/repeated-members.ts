// Members that are there twice. Go reads the second value into what the first has left: fields of objects and items of
// lists that it does not name keep what they had.
import {
  isObject,
  type MutableObject,
  type MutableValue,
  ownField,
  parseExactJson,
  setOwn,
} from "@triarch/apimachinery";
import { eachKey, JsonSyntaxError } from "./json-scanner.ts";

/** A key that its object has had before is `mark`, how often, `mark`, and the key. No key of Kubernetes begins so. */
const mark = "\u0001";
const writtenMark = "\\u0001";

/** Each one costs many times as much as an ordinary key, and no client sends more than a few by mistake. */
const repeatedKeysMax = 1_000;

/**
 * The value of a JSON text in which members repeat, as a Go struct would hold it. Cost: O(text)
 * @throws JsonSyntaxError past `repeatedKeysMax`
 */
export function foldRepeated(text: string): MutableValue {
  const parts: string[] = [];
  let from = 0;
  let repeats = 0;
  eachKey(text, (at, before) => {
    if (before === 0) return;
    repeats += 1;
    if (repeats > repeatedKeysMax) {
      throw new JsonSyntaxError(`more than ${repeatedKeysMax} keys are repeated; send each key once`);
    }
    parts.push(text.slice(from, at + 1), writtenMark, String(before), writtenMark);
    from = at + 1;
  });
  return folded(parseExactJson(parts.join("") + text.slice(from)) as MutableValue);
}

/** @returns a value of its own */
function folded(value: MutableValue): MutableValue {
  if (Array.isArray(value)) return value.map(folded);
  if (!isObject(value)) return value;
  const whole: MutableObject = {};
  for (const [key, member] of Object.entries(value)) {
    if (member === undefined) continue;
    const name = key.startsWith(mark) ? key.slice(key.indexOf(mark, 1) + 1) : key;
    setOwn(whole, name, over(ownField(whole, name) as MutableValue | undefined, folded(member)));
  }
  return whole;
}

/** What a member holds after `after` was read into it. Changes `before`. Cost: O(after) */
function over(before: MutableValue | undefined, after: MutableValue): MutableValue {
  if (before === undefined || before === null) return after;
  if (after === null) return before;
  if (Array.isArray(before) && Array.isArray(after)) return after.map((item, i) => over(before[i], item));
  if (!isObject(before) || !isObject(after)) return after;
  for (const [name, member] of Object.entries(after)) {
    if (member !== undefined) setOwn(before, name, over(ownField(before, name) as MutableValue | undefined, member));
  }
  return before;
}
