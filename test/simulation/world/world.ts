/**
 * Simulated time: a queue of events that run one after another. Each runs in its own turn of the real event loop, so
 * all promises that it triggers in the code under test settle before the next event. No real timer, socket or file is
 * involved, so a seed determines the run.
 */
import { type Rng, seededRng, type Timer } from "@triarch/base";
import { EventQueue } from "@triarch/test-support";

export interface Violation {
  readonly checker: string;
  readonly text: string;
  readonly atMs: number;
}

export class World {
  readonly rng: Rng;
  readonly #queue = new EventQueue();
  readonly #onTrace: ((line: string) => void) | undefined;
  #digest = 0x811c9dc5;
  #violation: Violation | undefined;
  eventCount = 0;

  constructor(seed: number, onTrace?: (line: string) => void) {
    this.rng = seededRng(Math.imul(seed, 0x9e3779b1));
    this.#onTrace = onTrace;
  }

  get nowMs(): number {
    return this.#queue.nowMs;
  }

  /** A hash of all trace lines. Two runs of one seed must have the same digest. */
  get digest(): string {
    return (this.#digest >>> 0).toString(16).padStart(8, "0");
  }

  get violation(): Violation | undefined {
    return this.#violation;
  }

  after(delayMs: number, run: () => void): Timer {
    return this.#queue.add(delayMs, run);
  }

  /** Records the first violation. The run ends after the current event. */
  violate(checker: string, text: string): void {
    if (this.#violation !== undefined) return;
    this.#violation = { checker, text, atMs: this.#queue.nowMs };
    this.trace(`VIOLATION ${checker}: ${text}`);
  }

  /** Adds a line to the digest, and prints it if tracing is on. */
  trace(line: string): void {
    let digest = this.#digest;
    for (let i = 0; i < line.length; i++) digest = Math.imul(digest ^ line.charCodeAt(i), 0x01000193);
    this.#digest = Math.imul(digest ^ Math.round(this.#queue.nowMs * 1000), 0x01000193);
    this.#onTrace?.(`${this.#queue.nowMs.toFixed(3).padStart(10)} ${line}`);
  }

  /**
   * Runs until `done` returns true after an event, until `untilMs`, or until a violation.
   * @returns whether `done` returned true
   */
  run(untilMs: number, done: () => boolean): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const turn = (): void => {
        try {
          if (this.#violation !== undefined) return resolve(false);
          if (done()) return resolve(true);
          if (!this.#queue.runNext(untilMs)) {
            this.#queue.nowMs = untilMs;
            return resolve(false);
          }
          this.eventCount += 1;
        } catch (error) {
          reject(error instanceof Error ? error : new Error(String(error)));
          return;
        }
        setImmediate(turn);
      };
      setImmediate(turn);
    });
  }

  /** Uniform in [from, to). */
  between(from: number, to: number): number {
    return from + this.rng.next() * (to - from);
  }

  chance(probability: number): boolean {
    return this.rng.next() < probability;
  }

  /** @returns undefined only for an empty list */
  pick<T>(items: readonly T[]): T | undefined {
    return items.length === 0 ? undefined : items[this.rng.int(items.length)];
  }
}
