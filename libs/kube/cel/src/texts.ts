// String functions. Indexes count code points. Source: CEL's strings extension, version 2, and Kubernetes' `find`.
import { PatternError } from "./pattern-parser.ts";
import { findPattern, matchesPattern } from "./patterns.ts";
import type { CelFunction, FunctionTable } from "./operators.ts";
import { charactersPerStep, step } from "./steps.ts";
import { formatText } from "./text-format.ts";
import { type CelValue, failed, isList, isTagged, noOverload } from "./values.ts";

/** The maximum length of a constructed string: 16 Mi characters. */
const textLengthMax = 16 * 1024 * 1024;

function ofText(use: (text: string, ...rest: readonly CelValue[]) => CelValue): CelFunction {
  return (text, ...rest) => (typeof text === "string" ? use(text, ...rest) : noOverload);
}

function ofTexts(use: (text: string, other: string, ...rest: readonly CelValue[]) => CelValue): CelFunction {
  return ofText((text, other, ...rest) => (typeof other === "string" ? use(text, other, ...rest) : noOverload));
}

function matching(use: () => CelValue): CelValue {
  try {
    return use();
  } catch (error) {
    if (error instanceof PatternError) return failed(error.message);
    throw error;
  }
}

function outOfRange(index: bigint): CelValue {
  return failed(`index out of range: ${index}`);
}

function charAt(text: string, index: CelValue | undefined): CelValue {
  if (typeof index !== "bigint") return noOverload;
  const characters = [...text];
  return index < 0n || index > characters.length ? outOfRange(index) : (characters[Number(index)] ?? "");
}

function substring(text: string, from: CelValue | undefined, to?: CelValue): CelValue {
  const characters = [...text];
  const end = to ?? BigInt(characters.length);
  if (typeof from !== "bigint" || typeof end !== "bigint") return noOverload;
  if (to !== undefined && from > end) return failed(`invalid substring range. start: ${from}, end: ${end}`);
  const wrong = [from, end].find((index) => index < 0n || index > characters.length);
  return wrong === undefined ? characters.slice(Number(from), Number(end)).join("") : outOfRange(wrong);
}

/** `indexOf` for strings. The list version is in `lists.ts`. */
export function indexOfText(text: string, part: string, from: bigint): CelValue {
  if (from < 0n) return outOfRange(from);
  const characters = [...text];
  if (part === "") return from > characters.length ? BigInt(characters.length) : from;
  const start = characters.slice(0, Number(from)).join("").length;
  const found = from >= characters.length ? -1 : text.indexOf(part, start);
  return found < 0 ? -1n : BigInt([...text.slice(0, found)].length);
}

export function lastIndexOfText(text: string, part: string, from: bigint | undefined): CelValue {
  const characters = [...text];
  if (from !== undefined && from < 0n) return outOfRange(from);
  if (part === "") return from === undefined || from > characters.length ? BigInt(characters.length) : from;
  if (from !== undefined && from >= characters.length) return -1n;
  const start = from === undefined ? text.length : characters.slice(0, Number(from)).join("").length;
  const found = text.lastIndexOf(part, start);
  return found < 0 ? -1n : BigInt([...text.slice(0, found)].length);
}

function replace(text: string, old: string, next: CelValue | undefined, times: CelValue = -1n): CelValue {
  if (typeof next !== "string" || typeof times !== "bigint") return noOverload;
  const parts = splitText(text, old, times < 0n ? -1n : times + 1n, true);
  const length = text.length + (parts.length - 1) * next.length;
  return joined(parts, next, length);
}

/** Splits into at most `countMax` parts, or without a limit for -1. */
function splitText(text: string, by: string, countMax: bigint, withEnds = false): readonly string[] {
  if (countMax === 0n) return [];
  const most = countMax < 0n ? Infinity : Number(countMax);
  // An empty separator splits between all characters. `replace` also matches it at the start and the end.
  const all = by === "" ? (withEnds ? ["", ...text, ""] : [...text]) : text.split(by);
  return all.length <= most ? all : [...all.slice(0, most - 1), all.slice(most - 1).join(by)];
}

function join(items: CelValue | undefined, between: CelValue = ""): CelValue {
  if (!isList(items) || typeof between !== "string") return noOverload;
  const texts = items.filter((item) => typeof item === "string");
  if (texts.length < items.length) return failed("join: invalid input");
  const length = texts.reduce((sum, text) => sum + text.length + between.length, 0);
  return joined(texts, between, length);
}

function joined(parts: readonly string[], between: string, length: number): CelValue {
  if (length > textLengthMax) return failed("text is too long");
  step(length / charactersPerStep);
  return parts.join(between);
}

const quotedCharacters: Readonly<Record<string, string>> = {
  "\u0007": "\\a",
  "\b": "\\b",
  "\f": "\\f",
  "\n": "\\n",
  "\r": "\\r",
  "\t": "\\t",
  "\v": "\\v",
  "\\": "\\\\",
  '"': '\\"',
};

export const textFunctions: FunctionTable = {
  contains: ofTexts((text, part) => text.includes(part)),
  startsWith: ofTexts((text, part) => text.startsWith(part)),
  endsWith: ofTexts((text, part) => text.endsWith(part)),
  matches: ofTexts((text, pattern) => matching(() => matchesPattern(pattern, text))),
  find: ofTexts((text, pattern) => matching(() => findPattern(pattern, text, 1)[0] ?? "")),
  findAll: ofTexts((text, pattern, count = -1n) =>
    typeof count === "bigint" ? matching(() => findPattern(pattern, text, Number(count))) : noOverload,
  ),
  charAt: ofText(charAt),
  substring: ofText(substring),
  lowerAscii: ofText((text) => text.replace(/[A-Z]/g, (letter) => letter.toLowerCase())),
  upperAscii: ofText((text) => text.replace(/[a-z]/g, (letter) => letter.toUpperCase())),
  replace: ofTexts(replace),
  split: ofTexts((text, by, count = -1n) => (typeof count === "bigint" ? splitText(text, by, count) : noOverload)),
  trim: ofText(trim),
  join,
  format: ofText((text, args) => (isList(args) ? formatText(text, args) : noOverload)),
  "strings.quote": ofText((text) => {
    const quoted = text.replace(/[\u0007-\r\\"]/g, (character) => quotedCharacters[character] ?? character);
    return `"${quoted}"`;
  }),
  "jsonpatch.escapeKey": ofText((text) => text.replaceAll("~", "~0").replaceAll("/", "~1")),
};

/** Functions of optional values, such as `value()` and `or`. */
export const optionalFunctions: FunctionTable = {
  "optional.of": (value = null) => ({ kind: "optional", value }),
  "optional.none": () => ({ kind: "optional" }),
  "optional.ofNonZeroValue": (value = null) =>
    isZeroValue(value) ? { kind: "optional" } : { kind: "optional", value },
  "optional.unwrap": unwrapAll,
  unwrapOpt: unwrapAll,
  hasValue: (optional) => (isTagged(optional, "optional") ? optional.value !== undefined : noOverload),
  value: (optional) => {
    if (!isTagged(optional, "optional")) return noOverload;
    return optional.value === undefined ? failed("optional.none() dereference") : optional.value;
  },
  or: (optional, other = null) =>
    isTagged(optional, "optional") ? (optional.value === undefined ? other : optional) : noOverload,
  orValue: (optional, other = null) =>
    isTagged(optional, "optional") ? (optional.value === undefined ? other : optional.value) : noOverload,
};

function unwrapAll(items?: CelValue): CelValue {
  if (!isList(items)) return noOverload;
  return items.flatMap((item) => (isTagged(item, "optional") && item.value !== undefined ? [item.value] : []));
}

function isZeroValue(value: CelValue): boolean {
  if (value === null || value === false || value === 0n || value === 0 || value === "") return true;
  if (isList(value) || value instanceof Uint8Array) return value.length === 0;
  if (isTagged(value, "map")) return value.size === 0;
  return isTagged(value, "uint") ? value.value === 0n : isTagged(value, "duration") && value.nanos === 0n;
}

/** Removes Unicode white space, as Go does. JavaScript's `trim` keeps U+0085 and removes U+FEFF. */
function trim(text: string): string {
  const isSpace = (offset: number): boolean => /\p{White_Space}/u.test(text.charAt(offset));
  let [start, end] = [0, text.length];
  while (start < end && isSpace(start)) start++;
  while (end > start && isSpace(end - 1)) end--;
  return text.slice(start, end);
}
