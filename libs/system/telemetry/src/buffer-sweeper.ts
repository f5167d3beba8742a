// Frees the buffers of a transfer while they are young. A thread that mostly passes bytes on allocates little on its
// heap, so V8 seldom collects the young generation, and instead marks the whole heap for every 64 MiB of dead buffers.

/** A lower limit saved little more CPU in a relay, and a buffer that survives two collections becomes old. */
const deadBytesMax = 6 * 2 ** 20;
/** It watches only for a while, because a check would add a few percent to each wake-up of a thread at rest. */
export const watchedTurns = { afterHint: 512, afterSweep: 4_096 };

export interface SweeperParts {
  readonly bufferBytes: () => number;
  readonly collectYoung: () => void;
  /** Calls back in the event loop's next turn, without causing one. */
  readonly onNextTurn: (callback: () => void) => void;
}

export class BufferSweeper {
  readonly #parts: SweeperParts;
  #turnsLeft = 0;
  /** The least since the last sweep. V8 frees the buffers on another thread, so the size falls a little later. */
  #liveBytes = Number.POSITIVE_INFINITY;

  constructor(parts: SweeperParts) {
    this.#parts = parts;
  }

  /** Call it when a transfer may begin, or is in flight. */
  readonly expectTransfer = (): void => {
    if (this.#turnsLeft === 0) this.#parts.onNextTurn(this.#check);
    this.#turnsLeft = Math.max(this.#turnsLeft, watchedTurns.afterHint);
  };

  readonly #check = (): void => {
    const bufferBytes = this.#parts.bufferBytes();
    this.#liveBytes = Math.min(this.#liveBytes, bufferBytes);
    this.#turnsLeft -= 1;
    if (bufferBytes - this.#liveBytes > deadBytesMax) {
      this.#parts.collectYoung();
      this.#liveBytes = bufferBytes;
      this.#turnsLeft = watchedTurns.afterSweep;
    }
    if (this.#turnsLeft > 0) this.#parts.onNextTurn(this.#check);
  };
}
