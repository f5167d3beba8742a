// One thread of a simulated process. Every port calls back through its task, so a frozen task hears of nothing until it is
// thawed, and one that has ended never does: its promises stay pending, and its objects become garbage.
import type { Timer } from "@triarch/base";
import type { Simulation } from "./simulation.ts";

export class Task {
  readonly simulation: Simulation;
  readonly #onCrash: (error: unknown) => void;
  readonly #cleanUps = new Set<() => void>();
  #state: { kind: "running" } | { kind: "frozen"; missed: (() => void)[] } | { kind: "ended" } = { kind: "running" };

  constructor(simulation: Simulation, onCrash: (error: unknown) => void) {
    this.simulation = simulation;
    this.#onCrash = onCrash;
  }

  /** Code may still run for the rest of the current event. A port ignores its calls. */
  get hasEnded(): boolean {
    return this.#state.kind === "ended";
  }

  /** Calls `run` in an event of this task. Equal times keep their order, also across a freeze. */
  after(delayMs: number, run: () => void): Timer {
    let isCancelled = false;
    const event = this.simulation.events.add(delayMs, () => this.enter(() => isCancelled || run()));
    return {
      cancel() {
        isCancelled = true;
        event.cancel();
      },
    };
  }

  /** For an event of the world, such as the arrival of a packet. It may enter one task, once. */
  enter(run: () => void): void {
    if (this.#state.kind === "frozen") this.#state.missed.push(run);
    if (this.#state.kind !== "running") return;
    this.simulation.current = this;
    run();
  }

  /** For what the kernel releases at an exit: sockets, locks and files. @returns a function that withdraws it */
  onEnd(cleanUp: () => void): () => void {
    if (this.hasEnded) cleanUp();
    else this.#cleanUps.add(cleanUp);
    return () => void this.#cleanUps.delete(cleanUp);
  }

  freeze(): void {
    if (this.#state.kind === "running") this.#state = { kind: "frozen", missed: [] };
  }

  thaw(): void {
    if (this.#state.kind !== "frozen") return;
    const { missed } = this.#state;
    this.#state = { kind: "running" };
    for (const run of missed) this.after(0, run);
  }

  end(): void {
    this.#state = { kind: "ended" };
    const cleanUps = [...this.#cleanUps];
    this.#cleanUps.clear();
    for (const cleanUp of cleanUps) cleanUp();
  }

  crash(error: unknown): void {
    if (!this.hasEnded) this.#onCrash(error);
  }
}
