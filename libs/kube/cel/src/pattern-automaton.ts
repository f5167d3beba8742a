// Tests whether a regular expression matches, by running all threads of its program in parallel. The set of program
// positions after a character is a DFA state. Transitions are computed once and cached, so long or numerous inputs take
// few steps per character. To bound memory, large states are not cached, and each of their steps is charged
// (`steps.ts`).
// Source: R. Cox, "Regular Expression Matching Can Be Simple And Fast", and RE2's lazy DFA.
import { type CharacterSet, includes } from "./pattern-classes.ts";
import { ops, type PatternProgram, positions, stepLength } from "./pattern-program.ts";
import { step } from "./steps.ts";

/** This many characters are matched before states are cached. Most schema patterns only see one short string. */
const charactersBeforeStates = 256;
/** The maximum number of cached positions and transitions. Beyond it, the cache is cleared. */
const keptMax = 4_096;
/** States with more positions than this are not cached. */
const largePlaces = 256;
/**
 * This many positions are charged as one step, so that patterns cost what CEL specifies. If counted repetitions produce
 * more than `largePlaces` positions, each further one is charged as a step.
 */
const placesPerStep = 8;
/** Looking up a state builds its key. */
const stepsPerState = 4;

/** The characters before and after a position in the input. */
export interface Around {
  /** `undefined` at the start or the end of the input. */
  readonly before: number | undefined;
  readonly after: number | undefined;
}

interface State {
  /** The program positions of the threads, before epsilon transitions are followed. */
  readonly places: readonly number[];
  /** The character that led to this state. */
  readonly before: number | undefined;
  /** Transitions by character. An undefined target means that the pattern has matched. */
  readonly next: Map<number | undefined, State | undefined>;
  /** The cache that this state belongs to. */
  readonly states: ReadonlyMap<string, State>;
}

// Scratch buffers. They can be shared because each character is processed synchronously. They are overwritten, since an
// array that is emptied gives up its storage, and would grow again for each character.
let seen = new Int32Array(1_024);
let stamp = 0;
const waiting: number[] = [];
const reached: number[] = [];
const threadBuffers: readonly [number[], number[]] = [[], []];

export class PatternAutomaton {
  readonly #program: PatternProgram;
  /** Created when the first state is cached. */
  #states: Map<string, State> | undefined;
  /** The number of cached positions and transitions. */
  #kept = 0;
  #charactersSeen = 0;

  constructor(program: PatternProgram) {
    this.#program = program;
  }

  /** Whether the pattern matches anywhere in the text. Cost: O(text) with cached states, at most O(text × program) */
  matches(text: string): boolean {
    this.#charactersSeen += text.length;
    if (this.#charactersSeen <= charactersBeforeStates) return this.#walk(text, 0, [0], undefined);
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

  /** Matches without caching states. */
  #walk(text: string, from: number, places: readonly number[], before: number | undefined): boolean {
    let [current, last]: [readonly number[] | undefined, number | undefined] = [places, before];
    for (let at = from; at < text.length && current !== undefined; at++) {
      const code = text.codePointAt(at) as number;
      if (code > 0xffff) at++;
      const next = current === threadBuffers[0] ? threadBuffers[1] : threadBuffers[0];
      current = this.#follow(current, { before: last, after: code }, next);
      last = code;
    }
    return current === undefined || this.#follow(current, { before: last, after: undefined }, []) === undefined;
  }

  /**
   * Fills `next` with the positions after the next character and returns it. Returns undefined if the pattern matches
   * before that character.
   */
  #follow(places: readonly number[], around: Around, next: number[]): readonly number[] | undefined {
    const { steps, sets } = this.#program;
    const { after } = around;
    step();
    let length = 0;
    for (const place of closureOf(this.#program, places, around)) {
      if (steps[place * stepLength] === ops.match) return undefined;
      const set = sets[steps[place * stepLength + 1] as number] as CharacterSet;
      if (after !== undefined && includes(set, after)) next[length++] = place + 1;
    }
    // A match may start at any position.
    next[length++] = 0;
    next.length = length;
    return next;
  }

  #state(places: readonly number[], code: number | undefined): State {
    step(stepsPerState + places.length);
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
    // An evicted state must not keep the new states alive.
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

/** Maps a character to a representative of its class, since assertions only distinguish those classes. */
function contextOf(code: number | undefined): number | undefined {
  if (code === undefined || code === lineEnd) return code;
  return isWord(code) ? word : other;
}

/**
 * Returns the epsilon closure of `places`: the reachable character and match instructions, in priority order and
 * without duplicates. The result is valid until the next call. For each entry, `origins` receives the index in `places`
 * that it was reached from.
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
  let count = 0;
  let reachedCount = 0;
  let waitingCount = 0;
  for (let origin = 0; origin < places.length; origin++) {
    waiting[waitingCount++] = places[origin] as number;
    while (waitingCount > 0) {
      const place = waiting[--waitingCount] as number;
      if (seen[place] === stamp) continue;
      seen[place] = stamp;
      count++;
      const at = place * stepLength;
      const first = steps[at + 1] as number;
      switch (steps[at]) {
        case ops.jump:
          waiting[waitingCount++] = place + first;
          break;
        case ops.split:
          waiting[waitingCount++] = place + (steps[at + 2] as number);
          waiting[waitingCount++] = place + first;
          break;
        case ops.assert:
          if (holds(first, around)) waiting[waitingCount++] = place + 1;
          break;
        default:
          reached[reachedCount++] = place;
          origins?.push(origin);
      }
    }
  }
  // The size of the program bounds this call, so it is charged once.
  step(Math.floor(Math.min(count, largePlaces) / placesPerStep) + Math.max(0, count - largePlaces));
  reached.length = reachedCount;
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
