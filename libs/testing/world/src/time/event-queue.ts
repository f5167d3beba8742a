// The world's only source of time: a heap of events, ordered by their time and then by their creation.
import { assertDefined } from "@triarch/base";

export interface QueuedEvent {
  readonly atMs: number;
  readonly sequence: number;
  /** Undefined once it is cancelled. */
  run: (() => void) | undefined;
}

export class EventQueue {
  /** Since the start of the world. It never moves while code runs. */
  nowMs = 0;
  readonly #heap: QueuedEvent[] = [];
  #sequence = 0;

  add(delayMs: number, run: () => void): QueuedEvent {
    const event = { atMs: this.nowMs + delayMs, sequence: this.#sequence++, run };
    const heap = this.#heap;
    let index = heap.length;
    while (index > 0 && isBefore(event, this.#at((index - 1) >> 1))) {
      heap[index] = this.#at((index - 1) >> 1);
      index = (index - 1) >> 1;
    }
    heap[index] = event;
    return event;
  }

  /** Moves the time to the next event, and runs it. @returns false if there is none */
  runNext(): boolean {
    for (let event = this.#take(); event !== undefined; event = this.#take()) {
      if (event.run === undefined) continue;
      this.nowMs = event.atMs;
      event.run();
      return true;
    }
    return false;
  }

  #take(): QueuedEvent | undefined {
    const heap = this.#heap;
    const first = heap[0];
    const last = heap.pop();
    if (last === undefined || last === first) return first;
    let index = 0;
    for (let child = 1; child < heap.length; child = 2 * index + 1) {
      if (child + 1 < heap.length && isBefore(this.#at(child + 1), this.#at(child))) child++;
      if (isBefore(last, this.#at(child))) break;
      heap[index] = this.#at(child);
      index = child;
    }
    heap[index] = last;
    return first;
  }

  #at(index: number): QueuedEvent {
    return assertDefined(this.#heap[index], "the index is inside the heap");
  }
}

function isBefore(left: QueuedEvent, right: QueuedEvent): boolean {
  return left.atMs < right.atMs || (left.atMs === right.atMs && left.sequence < right.sequence);
}
