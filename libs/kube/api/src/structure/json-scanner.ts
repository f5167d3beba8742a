// Scans JSON for what `JSON.parse` does not report: duplicate keys, nesting depth, and Go's message for a syntax error.
// It runs only when these are needed. The value itself always comes from `JSON.parse`.
import { jsonDepthMax } from "@triarch/apimachinery";
import { findingsMax } from "./findings.ts";
import type { Finding } from "../schema/structure-result.ts";

export { jsonDepthMax };

/** The JSON is malformed or nested too deeply. The message matches Go's. */
export class JsonSyntaxError extends Error {
  override readonly name = "JsonSyntaxError";
}

interface Scanner {
  readonly text: string;
  at: number;
  depth: number;
  readonly path: string[];
  /** Undefined if duplicates are not being collected. */
  readonly duplicates: Finding[] | undefined;
  readonly onKey?: OnKey;
}

/** Called for every key with its offset, its number of earlier occurrences in the object, and its path. */
type OnKey = (at: number, before: number, path: () => string | undefined) => void;

/** Longer paths are not built, because every key below them would cost that much. */
const pathLengthMax = 4096;

/**
 * Scans the whole text.
 *
 * @returns duplicate keys in the order of the text, at most `findingsMax`
 * @throws JsonSyntaxError where the text is not JSON
 */
export function scanJson(text: string, wantDuplicates: boolean): readonly Finding[] {
  const scanner: Scanner = { text, at: 0, depth: 0, path: [], duplicates: wantDuplicates ? [] : undefined };
  skipSpace(scanner);
  scanValue(scanner);
  skipSpace(scanner);
  if (scanner.at < text.length) throw unexpected(scanner, "after top-level value");
  return scanner.duplicates ?? [];
}

/** Returns the offsets of the first two occurrences of each path's key in valid JSON. Cost: O(keys × depth). */
export function keyOffsets(text: string, paths: ReadonlySet<string>): ReadonlyMap<string, readonly number[]> {
  const offsets = new Map<string, number[]>();
  eachKey(text, (at, _, pathTo) => {
    const path = pathTo();
    if (path === undefined || !paths.has(path)) return;
    const known = offsets.get(path) ?? [];
    if (known.length < 2) offsets.set(path, [...known, at]);
  });
  return offsets;
}

/**
 * Calls `onKey` for every key in valid JSON, in order. Cost: O(text), plus O(depth) for each path that is requested.
 */
export function eachKey(text: string, onKey: OnKey): void {
  const scanner: Scanner = { text, at: 0, depth: 0, path: [], duplicates: undefined, onKey };
  skipSpace(scanner);
  scanValue(scanner);
}

/** Counts the members of all objects in valid JSON. Cost: about a nanosecond per character. */
export function countMembers(text: string): number {
  let members = 0;
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    if (code === colon) members += 1;
    else if (code === quote) i = closingQuote(text, i);
  }
  return members;
}

/** Counts the values in JSON without building any. An empty list or object counts twice if it contains white space. */
export function countValues(text: string): number {
  let values = 1;
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    if (code === comma) values += 1;
    else if (code === openBrace) values += text.charCodeAt(i + 1) === closeBrace ? 0 : 1;
    else if (code === openBracket) values += text.charCodeAt(i + 1) === closeBracket ? 0 : 1;
    else if (code === quote) i = closingQuote(text, i);
  }
  return values;
}

/** @returns its offset, or the length of the text if the string does not end */
function closingQuote(text: string, opening: number): number {
  for (let at = text.indexOf('"', opening + 1); at >= 0; at = text.indexOf('"', at + 1)) {
    let backslashes = 0;
    while (text.charCodeAt(at - 1 - backslashes) === backslash) backslashes += 1;
    if (backslashes % 2 === 0) return at;
  }
  return text.length;
}

const [comma, openBracket, closeBracket, openBrace, closeBrace] = [0x2c, 0x5b, 0x5d, 0x7b, 0x7d];
const quote = 0x22;
const colon = 0x3a;
const backslash = 0x5c;

function scanValue(scanner: Scanner): void {
  switch (scanner.text[scanner.at]) {
    case "{":
      return nested(scanner, scanObject);
    case "[":
      return nested(scanner, scanList);
    case '"':
      scanString(scanner);
      return;
    case "t":
      return scanLiteral(scanner, "true");
    case "f":
      return scanLiteral(scanner, "false");
    case "n":
      return scanLiteral(scanner, "null");
    default:
      return scanNumber(scanner);
  }
}

function nested(scanner: Scanner, scan: (scanner: Scanner) => void): void {
  scanner.depth += 1;
  if (scanner.depth > jsonDepthMax) throw new JsonSyntaxError("exceeded max depth");
  scanner.at += 1;
  skipSpace(scanner);
  scan(scanner);
  scanner.at += 1;
  scanner.depth -= 1;
}

function scanObject(scanner: Scanner): void {
  if (scanner.text[scanner.at] === "}") return;
  const times = new Map<string, number>();
  for (;;) {
    if (scanner.text[scanner.at] !== '"') throw unexpected(scanner, "looking for beginning of object key string");
    const at = scanner.at;
    const key = scanString(scanner);
    if (scanner.duplicates !== undefined || scanner.onKey !== undefined) {
      const before = times.get(key) ?? 0;
      times.set(key, before + 1);
      if (before === 1) noteDuplicate(scanner, key);
      scanner.onKey?.(at, before, () => pathOf(scanner, key));
    }
    skipSpace(scanner);
    if (scanner.text[scanner.at] !== ":") throw unexpected(scanner, "after object key");
    scanner.at += 1;
    skipSpace(scanner);
    scanner.path.push(`.${key}`);
    scanValue(scanner);
    scanner.path.pop();
    skipSpace(scanner);
    const next = scanner.text[scanner.at];
    if (next === "}") return;
    if (next !== ",") throw unexpected(scanner, "after object key:value pair");
    scanner.at += 1;
    skipSpace(scanner);
  }
}

function scanList(scanner: Scanner): void {
  if (scanner.text[scanner.at] === "]") return;
  for (let index = 0; ; index++) {
    scanner.path.push(`[${index}]`);
    scanValue(scanner);
    scanner.path.pop();
    skipSpace(scanner);
    const next = scanner.text[scanner.at];
    if (next === "]") return;
    if (next !== ",") throw unexpected(scanner, "after array element");
    scanner.at += 1;
    skipSpace(scanner);
  }
}

function noteDuplicate(scanner: Scanner, key: string): void {
  const { duplicates } = scanner;
  if (duplicates === undefined || duplicates.length >= findingsMax) return;
  const path = pathOf(scanner, key) ?? "a field too deep to be named";
  if (!duplicates.some((finding) => finding.path === path)) duplicates.push({ kind: "duplicateField", path });
}

function pathOf({ path }: Scanner, key: string): string | undefined {
  let length = key.length;
  for (const part of path) length += part.length;
  return length > pathLengthMax ? undefined : [...path, `.${key}`].join("").replace(/^\./, "");
}

/** Valid content of a string. The repetitions are bounded, because the engine keeps a stack entry for each. */
const stringContent = /(?:[ !#-[\]-\uffff]{1,1000}|\\["\\/bfnrt]|\\u[\da-fA-F]{4}){1,1000}/y;

function scanString(scanner: Scanner): string {
  const { text, at: start } = scanner;
  scanner.at += 1;
  stringContent.lastIndex = scanner.at;
  while (text[scanner.at] !== '"' && stringContent.test(text)) scanner.at = stringContent.lastIndex;
  if (text[scanner.at] === "\\") throw invalidEscape(scanner);
  if (text[scanner.at] !== '"') throw unexpected(scanner, "in string literal");
  scanner.at += 1;
  const content = text.slice(start + 1, scanner.at - 1);
  return content.includes("\\") ? (JSON.parse(text.slice(start, scanner.at)) as string) : content;
}

function invalidEscape(scanner: Scanner): Error {
  scanner.at += 1;
  if (scanner.text[scanner.at] !== "u") return unexpected(scanner, "in string escape code");
  scanner.at += 1;
  while (/[\da-fA-F]/.test(scanner.text[scanner.at] ?? "")) scanner.at += 1;
  return unexpected(scanner, "in \\u hexadecimal character escape");
}

function scanLiteral(scanner: Scanner, literal: string): void {
  for (let i = 1; i < literal.length; i++) {
    scanner.at += 1;
    const expected = literal[i] as string;
    if (scanner.text[scanner.at] !== expected)
      throw unexpected(scanner, `in literal ${literal} (expecting '${expected}')`);
  }
  scanner.at += 1;
}

function scanNumber(scanner: Scanner): void {
  const isDigit = (): boolean => {
    const code = scanner.text.charCodeAt(scanner.at);
    return code >= 0x30 && code <= 0x39;
  };
  const digits = (where: string): void => {
    if (!isDigit()) throw unexpected(scanner, where);
    while (isDigit()) scanner.at += 1;
  };
  const isNegative = scanner.text[scanner.at] === "-";
  if (isNegative) scanner.at += 1;
  if (scanner.text[scanner.at] === "0") scanner.at += 1;
  else digits(isNegative ? "in numeric literal" : "looking for beginning of value");
  if (scanner.text[scanner.at] === ".") {
    scanner.at += 1;
    digits("after decimal point in numeric literal");
  }
  if (/^[eE]$/.test(scanner.text[scanner.at] ?? "")) {
    scanner.at += 1;
    if (/^[+-]$/.test(scanner.text[scanner.at] ?? "")) scanner.at += 1;
    digits("in exponent of numeric literal");
  }
}

function skipSpace(scanner: Scanner): void {
  for (; ; scanner.at += 1) {
    const code = scanner.text.charCodeAt(scanner.at);
    if (code !== 0x20 && code !== 0x0a && code !== 0x09 && code !== 0x0d) return;
  }
}

function unexpected(scanner: Scanner, where: string): JsonSyntaxError {
  const letter = scanner.text[scanner.at];
  if (letter === undefined) return new JsonSyntaxError("unexpected end of JSON input");
  const quoted = letter === "'" ? "'\\''" : letter === '"' ? `'"'` : `'${JSON.stringify(letter).slice(1, -1)}'`;
  return new JsonSyntaxError(`invalid character ${quoted} ${where}`);
}
