// Character classes in regular expressions: `\d`, `[:alpha:]`, `\p{Greek}`. As in RE2, all but the Unicode properties
// are ASCII only.
import { memoized } from "@triarch/apimachinery";
import { step } from "./steps.ts";

/** The first and last code point of each range, flattened, in ascending order. They do not overlap. */
type Ranges = readonly number[];

export interface CharacterSet {
  readonly ranges: Ranges;
  /** Tests for Unicode properties, which are not stored as ranges. */
  readonly tests: readonly ((code: number) => boolean)[];
  readonly isInverted: boolean;
}

/** What a Unicode property or a case conversion costs for one character, and what it costs to load a property. */
const stepsPerTest = 3;
const stepsPerProperty = 400;
/** More than there are names of properties. */
const propertiesMax = 2_048;
const lastCode = 0x10_ffff;
const perl: Readonly<Record<string, string>> = { d: "09", s: "\t\n\f\r  ", w: "09AZ__az" };
const named: Readonly<Record<string, string>> = {
  alnum: "09AZaz",
  alpha: "AZaz",
  ascii: "\0\x7f",
  blank: "\t\t  ",
  cntrl: "\0\x1f\x7f\x7f",
  digit: "09",
  graph: "!~",
  lower: "az",
  print: " ~",
  punct: "!/:@[`{~",
  space: "\t\r  ",
  upper: "AZ",
  word: "09AZ__az",
  xdigit: "09AFaf",
};

export function includes({ ranges, tests, isInverted }: CharacterSet, code: number): boolean {
  let low = 0;
  let high = ranges.length >> 1;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (code < (ranges[2 * middle] as number)) high = middle;
    else if (code > (ranges[2 * middle + 1] as number)) low = middle + 1;
    else return !isInverted;
  }
  for (const test of tests) {
    step(stepsPerTest);
    if (test(code)) return !isInverted;
  }
  return isInverted;
}

export function between(first: number, last: number): CharacterSet {
  return { ranges: [first, last], tests: [], isInverted: false };
}

/** Returns a class such as `\w`. An upper-case letter selects the complement. */
export function perlClass(letter: string): CharacterSet | undefined {
  const name = letter.toLowerCase();
  return Object.hasOwn(perl, name) ? asciiClass(perl[name] ?? "", letter !== name) : undefined;
}

/** Returns a POSIX class. `name` is, for example, `alpha`, or `^alpha` for the complement. */
export function namedClass(name: string): CharacterSet | undefined {
  const isInverted = name.startsWith("^");
  const own = isInverted ? name.slice(1) : name;
  return Object.hasOwn(named, own) ? asciiClass(named[own] ?? "", isInverted) : undefined;
}

/** `ends` holds the first and last character of each range. */
function asciiClass(ends: string, isInverted: boolean): CharacterSet {
  const ranges = Array.from(ends, (character) => character.charCodeAt(0));
  return { ranges: isInverted ? complement(ranges) : ranges, tests: [], isInverted: false };
}

function complement(ranges: Ranges): Ranges {
  const rest: number[] = [];
  let from = 0;
  for (let i = 0; i < ranges.length; i += 2) {
    if ((ranges[i] as number) > from) rest.push(from, (ranges[i] as number) - 1);
    from = (ranges[i + 1] as number) + 1;
  }
  return [...rest, from, lastCode];
}

/** Returns a Unicode general category or script: `L`, `Lu`, `Greek`. */
export function propertyClass(name: string, isInverted: boolean): CharacterSet | undefined {
  const inverted = name.startsWith("^") !== isInverted;
  const test = propertyTest(name.replace("^", ""));
  return test === null ? undefined : { ranges: [], tests: [test], isInverted: inverted };
}

/** Returns null for an unknown name. */
const propertyTest = memoized(propertiesMax, (name) => {
  step(stepsPerProperty);
  for (const property of [name, `Script=${name}`]) {
    try {
      const pattern = new RegExp(`\\p{${property}}`, "u");
      return (code: number): boolean => pattern.test(String.fromCodePoint(code));
    } catch {
      // Try the name as a script next.
    }
  }
  return null;
});

/** Returns the union of the sets. */
export function union(sets: readonly CharacterSet[], isInverted: boolean): CharacterSet {
  return {
    ranges: merged(sets.flatMap((set) => (set.isInverted ? [] : set.ranges))),
    tests: sets.flatMap((set) => (set.isInverted ? [(code: number): boolean => includes(set, code)] : set.tests)),
    isInverted,
  };
}

function merged(ends: readonly number[]): Ranges {
  const starts = Array.from({ length: ends.length / 2 }, (_, i) => 2 * i);
  const ranges: number[] = [];
  for (const at of starts.sort((left, right) => (ends[left] as number) - (ends[right] as number))) {
    const [first, last, reached] = [ends[at] as number, ends[at + 1] as number, ranges.at(-1) ?? -1];
    if (first > reached) ranges.push(first, last);
    else ranges[ranges.length - 1] = Math.max(reached, last);
  }
  return ranges;
}

/** Returns a case-insensitive version of the set. */
export function anyCase(set: CharacterSet): CharacterSet {
  const test = (code: number): boolean => {
    const character = String.fromCodePoint(code);
    return [character.toLowerCase(), character.toUpperCase()].some((form) => includes(set, form.codePointAt(0) ?? 0));
  };
  return { ranges: [], tests: [(code) => includes(set, code) || test(code)], isInverted: false };
}
