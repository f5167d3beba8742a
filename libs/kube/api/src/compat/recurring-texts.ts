// Long texts that may come again soon, as the specs of a workload's pods do, with what was made of them. Where none comes
// again, looking and keeping would cost more than it saves: so it is given up after a while, and tried now and then.

/** Misses in a row after which texts are mostly let pass. */
const patience = 8;
/** Then one of so many is looked at. */
const sampledEvery = 32;

/** @deprecated No longer used by the server; kept because 0.1.0 exported it. */
export class RecurringTexts<T> {
  readonly #textsMax: number;
  readonly #textLengthMax: number;
  readonly #known = new Map<string, T>();
  #misses = 0;
  #passed = 0;

  /** @param textsMax past it all are forgotten */
  constructor(textsMax: number, textLengthMax: number) {
    this.#textsMax = textsMax;
    this.#textLengthMax = textLengthMax;
  }

  /** To be asked before each text is made. False: go on as if there were no memory. */
  isWorthLooking(): boolean {
    if (this.#misses < patience) return true;
    this.#passed = (this.#passed + 1) % sampledEvery;
    return this.#passed === 0;
  }

  get(text: string): T | undefined {
    const known = this.#known.get(text);
    this.#misses = known === undefined ? this.#misses + 1 : 0;
    return known;
  }

  add(text: string, value: T): void {
    if (text.length > this.#textLengthMax) return;
    if (this.#known.size >= this.#textsMax) this.#known.clear();
    this.#known.set(text, value);
  }
}
