// A node that does not reach its witnesses would stop its pods in an outage of the control plane, so it makes no
// commitment. A sample of them is called now and then.
import type { Witness } from "@triarch/failover";
import type { Platform } from "@triarch/platform";
import type { Ask } from "./witness-port.ts";

/** An obstacle that passes by itself, and is not reported. */
export const starting = "the guard is starting";
const sampleSize = 6;
const intervalMs = { passed: 60_000, failed: 1_000 };

export class Survey {
  readonly #platform: Platform;
  readonly #ask: Ask;
  #problem: string | undefined = starting;
  #dueAtMs = -Infinity;

  constructor(platform: Platform, ask: Ask) {
    this.#platform = platform;
    this.#ask = ask;
  }

  /** The last result. It begins the next survey if that is due. */
  problem(witnesses: readonly Witness[]): string | undefined {
    if (this.#platform.clock.monotonicMs() >= this.#dueAtMs) void this.#run(witnesses);
    return this.#problem;
  }

  async #run(witnesses: readonly Witness[]): Promise<void> {
    const { clock, random } = this.#platform;
    this.#dueAtMs = Infinity;
    const first = random.int(witnesses.length);
    const step = Math.max(1, Math.floor(witnesses.length / sampleSize));
    const count = Math.min(sampleSize, witnesses.length);
    const sample = Array.from(
      { length: count },
      (_, index) => witnesses[(first + index * step) % witnesses.length] ?? [],
    ).flat();
    const responses = await Promise.all(sample.map((witness) => this.#ask(witness, undefined)));
    const silent = sample.filter((_, index) => responses[index] === undefined);
    const [example] = silent;
    const reachesMost = example === undefined || silent.length * 2 < sample.length + 1;
    this.#problem = reachesMost
      ? undefined
      : `it does not reach most of the other guards, such as port ${example.port} of ${example.node}`;
    this.#dueAtMs = clock.monotonicMs() + (reachesMost ? intervalMs.passed : intervalMs.failed);
  }
}
