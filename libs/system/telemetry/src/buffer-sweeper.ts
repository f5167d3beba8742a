// Frees the buffers of a transfer while they are young. A thread that mostly passes bytes on allocates little on its
// heap, so V8 seldom collects the young generation, and instead marks the whole heap for every 64 MiB of dead buffers.

/** A lower limit saved little more CPU in a relay, and a buffer that survives two collections becomes old. */
const deadBytesMax = 6 * 2 ** 20;
/** After a hint or a sweep. Small requests fill no limit in that time, and a check in every turn would cost them a few percent. */
export const watchedTurns = 256;
/** At rest, those turns would last until the next connection. */
const watchedMsMax = 500;
/** A larger change between two samples shows a transfer on a connection that is not new. */
const transferBytesMin = 20 * 2 ** 20;

export interface SweeperParts {
  readonly bufferBytes: () => number;
  readonly collectYoung: () => void;
  readonly nowMs: () => number;
  /** Calls back in the event loop's next turn, without causing one. */
  readonly onNextTurn: (callback: () => void) => void;
}

export class BufferSweeper {
  readonly #parts: SweeperParts;
  #turnsLeft = 0;
  #untilMs = 0;
  /** The least since the last sweep. V8 frees the buffers on another thread, so the size falls a little later. */
  #liveBytes = Number.POSITIVE_INFINITY;

  #sampledBytes = 0;

  constructor(parts: SweeperParts) {
    this.#parts = parts;
  }

  /** Call it when a transfer may begin, or is in flight. */
  readonly expectTransfer = (): void => {
    if (this.#turnsLeft === 0) this.#parts.onNextTurn(this.#check);
    this.#renew();
  };

  /** Call it about once a second. */
  sample(bufferBytes: number): void {
    if (Math.abs(bufferBytes - this.#sampledBytes) > transferBytesMin) this.expectTransfer();
    this.#sampledBytes = bufferBytes;
  }

  #renew(): void {
    this.#turnsLeft = watchedTurns;
    this.#untilMs = this.#parts.nowMs() + watchedMsMax;
  }

  readonly #check = (): void => {
    const bufferBytes = this.#parts.bufferBytes();
    this.#liveBytes = Math.min(this.#liveBytes, bufferBytes);
    this.#turnsLeft -= 1;
    if (bufferBytes - this.#liveBytes > deadBytesMax) {
      this.#parts.collectYoung();
      this.#liveBytes = bufferBytes;
      this.#renew();
    }
    if (this.#parts.nowMs() > this.#untilMs) this.#turnsLeft = 0;
    if (this.#turnsLeft > 0) this.#parts.onNextTurn(this.#check);
  };
}
