// Regular expression matching in linear time for any pattern and input. As in Go, the first alternative that matches
// wins.
import { includes } from "./pattern-classes.ts";
import { closureOf, PatternAutomaton } from "./pattern-automaton.ts";
import { parsePattern, PatternError, type PatternNode } from "./pattern-parser.ts";
import { ops, type PatternProgram, programOf, stepLength } from "./pattern-program.ts";
import { step } from "./steps.ts";

/** Each match has a fixed cost, even if it is short. */
const stepsPerSpan = 10;
const lookAheadFree = 32;
/** What parsing one character costs, and how many instructions are written in one step. */
const stepsPerCharacter = 8;
const instructionsPerStep = 4;

/** Offsets are in code points. */
export interface Span {
  readonly start: number;
  readonly end: number;
}

/** A parsed pattern. It is compiled on first use. */
class Pattern {
  readonly #node: PatternNode;
  #program: PatternProgram | undefined;
  #automaton: PatternAutomaton | undefined;

  constructor(text: string) {
    this.#node = parsePattern(text);
  }

  /** The number of instructions in the program. */
  get size(): number {
    return this.#node.size;
  }

  get program(): PatternProgram {
    if (this.#program === undefined) step(this.size / instructionsPerStep);
    return (this.#program ??= programOf(this.#node));
  }

  get automaton(): PatternAutomaton {
    return (this.#automaton ??= new PatternAutomaton(this.program));
  }
}

/** The maximum total of instructions and characters in the pattern cache. Beyond it, the cache is cleared. */
const cacheSizeMax = 400_000;
const cache = new Map<string, Pattern | PatternError>();
let cacheSize = 0;

function patternOf(text: string): Pattern | PatternError {
  const known = cache.get(text);
  if (known !== undefined) return known;
  step(text.length * stepsPerCharacter);
  const read = readPattern(text);
  cacheSize += text.length + (read instanceof Pattern ? read.size : 0);
  if (cacheSize > cacheSizeMax) {
    cache.clear();
    cacheSize = text.length;
  }
  if (text.length <= cacheSizeMax) cache.set(text, read);
  return read;
}

function readPattern(text: string): Pattern | PatternError {
  try {
    return new Pattern(text);
  } catch (error) {
    if (error instanceof PatternError) return error;
    throw error;
  }
}

/** Returns Go's error message for an invalid pattern, or undefined if it is valid. Cost: O(pattern) */
export function patternProblem(pattern: string): string | undefined {
  const read = patternOf(pattern);
  return read instanceof PatternError ? read.message : undefined;
}

/** Whether the pattern matches anywhere in the text. Cost: see `PatternAutomaton`. @throws PatternError */
export function matchesPattern(pattern: string, text: string): boolean {
  return usable(pattern).automaton.matches(text);
}

function usable(pattern: string): Pattern {
  const read = patternOf(pattern);
  if (read instanceof PatternError) throw read;
  return read;
}

/** Returns up to `countMax` non-overlapping matches from left to right, or all of them for -1. @throws PatternError */
export function findPattern(pattern: string, text: string, countMax: number): readonly string[] {
  const { program } = usable(pattern);
  const characters = [...text];
  const codes = characters.map((character) => character.codePointAt(0) ?? 0);
  const found: string[] = [];
  let from = 0;
  let lastEnd = -1;
  while (from <= codes.length && (countMax < 0 || found.length < countMax)) {
    const span = nextSpan(program, codes, from);
    if (span === undefined) break;
    step(stepsPerSpan);
    const isEmpty = span.start === span.end;
    if (!isEmpty || span.start !== lastEnd) found.push(characters.slice(span.start, span.end).join(""));
    lastEnd = span.end;
    from = isEmpty ? span.end + 1 : span.end;
  }
  return found;
}

/** The threads in priority order, each with its position in the program and its start in the text. */
interface Threads {
  readonly places: number[];
  readonly starts: number[];
}

// Scratch buffers. They can be shared because each search is synchronous.
const buffers: readonly [Threads, Threads] = [
  { places: [], starts: [] },
  { places: [], starts: [] },
];
const origins: number[] = [];

function add({ places, starts }: Threads, place: number, start: number): void {
  places.push(place);
  starts.push(start);
}

function clear({ places, starts }: Threads): void {
  places.length = 0;
  starts.length = 0;
}

/** Finds the next match. Cost: O(text × program) */
function nextSpan(program: PatternProgram, codes: readonly number[], from: number): Span | undefined {
  let [threads, next] = buffers;
  clear(threads);
  let found: Span | undefined;
  for (let at = from; at <= codes.length; at++) {
    if (found === undefined) add(threads, 0, at);
    // Text far beyond a match is scanned again for the next match, so it is charged.
    else if (at > found.end + lookAheadFree) step(stepsPerSpan);
    if (threads.places.length === 0) break;
    const after = codes[at];
    origins.length = 0;
    clear(next);
    const reached = closureOf(program, threads.places, { before: codes[at - 1], after }, origins);
    for (let i = 0; i < reached.length; i++) {
      const place = reached[i] as number;
      const start = threads.starts[origins[i] as number] as number;
      if (program.steps[place * stepLength] === ops.match) {
        found = { start, end: at };
        break;
      }
      const set = program.sets[program.steps[place * stepLength + 1] as number];
      if (after !== undefined && set !== undefined && includes(set, after)) add(next, place + 1, start);
    }
    [threads, next] = [next, threads];
  }
  return found;
}
