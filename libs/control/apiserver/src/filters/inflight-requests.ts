// Tracks the peak number of concurrent requests during the last second. Most requests take a millisecond, so an
// instantaneous gauge would nearly always count only the scrape itself.

export type RequestKind = "mutating" | "readOnly";
type Counts = Record<RequestKind, number>;

const windowMs = 1_000;

/** Undefined for a watch, which is not counted. */
export function requestKindOf(verb: string): RequestKind | undefined {
  if (verb === "watch") return undefined;
  return verb === "get" || verb === "list" ? "readOnly" : "mutating";
}

export class InflightRequests {
  readonly #monotonicMs: () => number;
  readonly #current: Counts = { mutating: 0, readOnly: 0 };
  #peak: Counts = { mutating: 0, readOnly: 0 };
  #previousPeak: Counts = { mutating: 0, readOnly: 0 };
  #window = 0;

  constructor(monotonicMs: () => number) {
    this.#monotonicMs = monotonicMs;
  }

  begin(kind: RequestKind): void {
    this.#advance();
    this.#current[kind] += 1;
    this.#peak[kind] = Math.max(this.#peak[kind], this.#current[kind]);
  }

  end(kind: RequestKind): void {
    this.#advance();
    this.#current[kind] -= 1;
  }

  /** The peaks of the last complete second. */
  peaks(): Readonly<Counts> {
    this.#advance();
    return this.#previousPeak;
  }

  #advance(): void {
    const window = Math.floor(this.#monotonicMs() / windowMs);
    if (window === this.#window) return;
    // In a window without any event, the current requests were executing throughout.
    this.#previousPeak = window === this.#window + 1 ? this.#peak : { ...this.#current };
    this.#peak = { ...this.#current };
    this.#window = window;
  }
}
