// Does a pattern match? All ways through its program are followed at once. Where they stand after a character is a state, and
// where each character leads from there is worked out once: long texts, and many texts, take few steps for each character. Many
// ways make large states, which are not kept, so that memory has a bound; each step of them counts (`steps.ts`).
// Source: R. Cox, "Regular Expression Matching Can Be Simple And Fast"; RE2's lazy automaton.
import { type CharacterSet, includes } from "./pattern-classes.ts";
import { ops, type PatternProgram, positions, stepLength } from "./pattern-program.ts";
import { step } from "./steps.ts";

/** Characters that are matched without states: most patterns of a schema meet one short text. */
const charactersBeforeStates = 256;
/** Places and ways in the states that are kept; past it all are forgotten and made again. */
const keptMax = 4_096;
/** States of more places are not kept. */
const largePlaces = 256;
/**
 * So many places count as one value that is looked at, so that patterns cost what CEL says. Where counted repetitions make more
 * than `largePlaces` of them, each of these counts.
 */
const placesPerStep = 8;

/** What comes before or after a place in the text. */
export interface Around {
  /** `undefined`: the text begins, or ends. */
  readonly before: number | undefined;
  readonly after: number | undefined;
}

interface State {
  /** Where ways go on, before what takes no character is followed. */
  readonly places: readonly number[];
  /** The character that led here. */
  readonly before: number | undefined;
  /** Where characters lead; nothing: it matches. */
  readonly next: Map<number | undefined, State | undefined>;
  /** Those that it is one of. */
  readonly states: ReadonlyMap<string, State>;
}

// One of each serves all: a character is taken in one synchronous stretch.
let seen = new Int32Array(1_024);
let stamp = 0;
const waiting: number[] = [];
const reached: number[] = [];
const ways: readonly [number[], number[]] = [[], []];

export class PatternAutomaton {
  readonly #program: PatternProgram;
  /** Made when the first is kept. */
  #states: Map<string, State> | undefined;
  /** Places of states, and ways between them. */
  #kept = 0;
  #charactersMet = 0;

  constructor(program: PatternProgram) {
    this.#program = program;
  }

  /** Does it match somewhere in the text? Cost: O(text) once its states are known, O(text × program) at most */
  matches(text: string): boolean {
    this.#charactersMet += text.length;
    if (this.#charactersMet <= charactersBeforeStates) return this.#walk(text, 0, [0], undefined);
    let state = this.#state([0], undefined);
    for (let at = 0; at < text.length; at++) {
      const code = text.codePointAt(at) as number;
      if (code > 0xffff) at++;
      let next = state.next.get(code);
      if (next === undefined) {
        if (state.next.has(code)) return true;
        const places = this.#follow(state.places, { before: state.before, after: code }, []);
        if (places !== undefined && places.length > largePlaces) return this.#walk(text, at + 1, places, code);
        next = places === undefined ? undefined : this.#state(places, code);
        this.#connect(state, code, next);
        if (next === undefined) return true;
      }
      state = next;
    }
    return this.#follow(state.places, { before: state.before, after: undefined }, []) === undefined;
  }

  /** Without states. */
  #walk(text: string, from: number, places: readonly number[], before: number | undefined): boolean {
    let [current, last]: [readonly number[] | undefined, number | undefined] = [places, before];
    for (let at = from; at < text.length && current !== undefined; at++) {
      const code = text.codePointAt(at) as number;
      if (code > 0xffff) at++;
      const next = current === ways[0] ? ways[1] : ways[0];
      next.length = 0;
      current = this.#follow(current, { before: last, after: code }, next);
      last = code;
    }
    return current === undefined || this.#follow(current, { before: last, after: undefined }, []) === undefined;
  }

  /** @param next gets where ways go on after the next character @returns it; undefined: it matches before that */
  #follow(places: readonly number[], around: Around, next: number[]): readonly number[] | undefined {
    const { steps, sets } = this.#program;
    const { after } = around;
    for (const place of closureOf(this.#program, places, around)) {
      if (steps[place * stepLength] === ops.match) return undefined;
      const set = sets[steps[place * stepLength + 1] as number] as CharacterSet;
      if (after !== undefined && includes(set, after)) next.push(place + 1);
    }
    // It may begin at any place.
    next.push(0);
    return next;
  }

  #state(places: readonly number[], code: number | undefined): State {
    const before = contextOf(code);
    const key = `${before ?? ""}:${places.join()}`;
    const known = this.#states?.get(key);
    if (known !== undefined) return known;
    this.#keep(places.length);
    const states = (this.#states ??= new Map());
    const made: State = { places, before, next: new Map(), states };
    states.set(key, made);
    return made;
  }

  #connect(state: State, code: number, next: State | undefined): void {
    // A state that was forgotten would hold on to those that are new.
    if (state.states !== this.#states) return;
    this.#keep(1);
    state.next.set(code, next);
  }

  #keep(count: number): void {
    this.#kept += count;
    if (this.#kept <= keptMax) return;
    this.#states = undefined;
    this.#kept = count;
  }
}

const [lineEnd, word, other] = [0x0a, 0x61, 0x20];

/** One character for all that look alike to what follows. */
function contextOf(code: number | undefined): number | undefined {
  if (code === undefined || code === lineEnd) return code;
  return isWord(code) ? word : other;
}

/**
 * The characters and ends that can be reached from `places` without reading, best first, each once; valid until the next call.
 * @param origins is given, for each of them, which of `places` it was reached from
 */
export function closureOf(
  program: PatternProgram,
  places: readonly number[],
  around: Around,
  origins?: number[],
): readonly number[] {
  const { steps } = program;
  if (seen.length * stepLength < steps.length) seen = new Int32Array(steps.length / stepLength);
  stamp = stamp === 0x7fff_ffff ? 1 : stamp + 1;
  reached.length = 0;
  let count = 0;
  waiting.length = 0; // A walk that was too long may have left some.
  for (let origin = 0; origin < places.length; origin++) {
    waiting.push(places[origin] as number);
    for (let place = waiting.pop(); place !== undefined; place = waiting.pop()) {
      if (seen[place] === stamp) continue;
      seen[place] = stamp;
      if (++count % placesPerStep === 0 || count > largePlaces) step();
      const at = place * stepLength;
      const first = steps[at + 1] as number;
      switch (steps[at]) {
        case ops.jump:
          waiting.push(place + first);
          break;
        case ops.split:
          waiting.push(place + (steps[at + 2] as number), place + first);
          break;
        case ops.assert:
          if (holds(first, around)) waiting.push(place + 1);
          break;
        default:
          reached.push(place);
          origins?.push(origin);
      }
    }
  }
  return reached;
}

function holds(position: number, { before, after }: Around): boolean {
  switch (positions[position]) {
    case "textStart":
      return before === undefined;
    case "textEnd":
      return after === undefined;
    case "lineStart":
      return before === undefined || before === lineEnd;
    case "lineEnd":
      return after === undefined || after === lineEnd;
    case "wordEdge":
      return isWord(before) !== isWord(after);
    default:
      return isWord(before) === isWord(after);
  }
}

function isWord(code: number | undefined): boolean {
  if (code === undefined || code > 0x7a) return false;
  return code >= 0x61 || (code >= 0x30 && code <= 0x39) || (code >= 0x41 && code <= 0x5a) || code === 0x5f;
}
