// Simulated time: a heap of events, ordered by their time and then by their creation.
import { Heap, type Timer } from "@triarch/base";

class QueuedEvent implements Timer {
  readonly atMs: number;
  readonly sequence: number;
  /** Undefined once it is cancelled, so that the heap keeps nothing of it alive. */
  run: (() => void) | undefined;

  constructor(atMs: number, sequence: number, run: () => void) {
    this.atMs = atMs;
    this.sequence = sequence;
    this.run = run;
  }

  cancel(): void {
    this.run = undefined;
  }
}

export class EventQueue {
  /** Since the creation of the queue. Setting it ahead of an event makes that event late. */
  nowMs = 0;
  readonly #heap = new Heap<QueuedEvent>((left, right) => left.atMs - right.atMs || left.sequence - right.sequence);
  #sequence = 0;

  /** The events that have neither run nor been cancelled. Cost: O(n). */
  get size(): number {
    return this.#heap.items.filter(({ run }) => run !== undefined).length;
  }

  add(delayMs: number, run: () => void): Timer {
    const event = new QueuedEvent(this.nowMs + delayMs, this.#sequence++, run);
    this.#heap.push(event);
    return event;
  }

  /** Moves the time to the next event, and runs it. @returns false if there is none up to `untilMs` */
  runNext(untilMs = Number.POSITIVE_INFINITY): boolean {
    for (let event = this.#heap.peek(); event !== undefined && event.atMs <= untilMs; event = this.#heap.peek()) {
      this.#heap.pop();
      if (event.run === undefined) continue;
      this.nowMs = Math.max(this.nowMs, event.atMs);
      event.run();
      return true;
    }
    return false;
  }
}
