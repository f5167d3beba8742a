// The input and the output of a command. Data is a string with one character for each byte.

export type Output = (data: string) => Promise<void> | void;

/** Several commands read it in turn, and none takes more than it needs. */
export class Input {
  readonly #chunks: AsyncIterator<Buffer> | undefined;
  #rest: string;
  /** It outlasts a reader that has timed out. */
  #filling: Promise<boolean> | undefined;

  constructor(source: string | AsyncIterable<Buffer>) {
    this.#rest = typeof source === "string" ? source : "";
    this.#chunks = typeof source === "string" ? undefined : source[Symbol.asyncIterator]();
  }

  /** `isWhole` is false if the input has ended before the delimiter. */
  async record(delimiter: string): Promise<{ readonly text: string; readonly isWhole: boolean }> {
    while (!this.#rest.includes(delimiter))
      if (!(await this.#fill())) return { text: this.#take(Infinity), isWhole: false };
    return { text: this.#take(this.#rest.indexOf(delimiter) + 1).slice(0, -1), isWhole: true };
  }

  async read(lengthMax = Infinity): Promise<string> {
    while (this.#rest.length < lengthMax) if (!(await this.#fill())) break;
    return this.#take(lengthMax);
  }

  #take(length: number): string {
    const taken = this.#rest.slice(0, length);
    this.#rest = this.#rest.slice(taken.length);
    return taken;
  }

  #fill(): Promise<boolean> {
    if (this.#chunks === undefined) return Promise.resolve(false);
    return (this.#filling ??= this.#chunks.next().then((next) => {
      this.#filling = undefined;
      if (next.done !== true) this.#rest += next.value.toString("latin1");
      return next.done !== true;
    }));
  }
}
