// Simulated time: a heap of events, ordered by their time and then by their creation.
import { assertDefined, type Timer } from "@triarch/base";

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
  readonly #heap: QueuedEvent[] = [];
  #sequence = 0;

  /** The events that have neither run nor been cancelled. Cost: O(n). */
  get size(): number {
    return this.#heap.filter(({ run }) => run !== undefined).length;
  }

  add(delayMs: number, run: () => void): Timer {
    const event = new QueuedEvent(this.nowMs + delayMs, this.#sequence++, run);
    const heap = this.#heap;
    let index = heap.length;
    while (index > 0 && isBefore(event, this.#at((index - 1) >> 1))) {
      heap[index] = this.#at((index - 1) >> 1);
      index = (index - 1) >> 1;
    }
    heap[index] = event;
    return event;
  }

  /** Moves the time to the next event, and runs it. @returns false if there is none up to `untilMs` */
  runNext(untilMs = Number.POSITIVE_INFINITY): boolean {
    for (let event = this.#heap[0]; event !== undefined && event.atMs <= untilMs; event = this.#heap[0]) {
      this.#removeFirst();
      if (event.run === undefined) continue;
      this.nowMs = Math.max(this.nowMs, event.atMs);
      event.run();
      return true;
    }
    return false;
  }

  #removeFirst(): void {
    const heap = this.#heap;
    const last = heap.pop();
    if (last === undefined || heap.length === 0) return;
    let index = 0;
    for (let child = 1; child < heap.length; child = 2 * index + 1) {
      if (child + 1 < heap.length && isBefore(this.#at(child + 1), this.#at(child))) child++;
      if (isBefore(last, this.#at(child))) break;
      heap[index] = this.#at(child);
      index = child;
    }
    heap[index] = last;
  }

  #at(index: number): QueuedEvent {
    return assertDefined(this.#heap[index], "the index is inside the heap");
  }
}

function isBefore(left: QueuedEvent, right: QueuedEvent): boolean {
  return left.atMs < right.atMs || (left.atMs === right.atMs && left.sequence < right.sequence);
}
