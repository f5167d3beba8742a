// Runs one event at a time. The next one starts when Node's own event loop is empty, so whatever the last one began
// outside the ports (promises, immediates, imports, work on the thread pool) takes no simulated time and meets no other event.
import { assert, seededRng, type Rng } from "@triarch/base";
import { EventQueue } from "@triarch/test-support";
import type { Task } from "./task.ts";

export class Simulation {
  readonly events = new EventQueue();
  readonly rng: Rng;
  /** The task whose event ran last. An uncaught error is its. */
  current: Task | undefined;
  eventCount = 0;

  constructor(seed: number) {
    this.rng = seededRng(seed);
  }

  /**
   * Runs events until `outcome` settles. Nothing else may keep this thread's event loop alive meanwhile.
   * @throws Error if no event is left, or an error is uncaught outside any task
   */
  async run<T>(outcome: Promise<T>): Promise<T> {
    assert(process.listenerCount("beforeExit") === 0, "one simulation runs at a time, in a thread of its own");
    const failure = Promise.withResolvers<never>();
    const runNext = (): void => {
      this.current = undefined;
      this.eventCount++;
      if (!this.events.runNext()) failure.reject(new Error("the simulation waits, and no event is left"));
    };
    const onIdle = (): void => void setImmediate(runNext);
    const onUncaught = (error: unknown): void => {
      if (this.current === undefined) failure.reject(error);
      else this.current.crash(error);
    };
    process.on("beforeExit", onIdle).on("uncaughtException", onUncaught);
    try {
      return await Promise.race([outcome, failure.promise]);
    } finally {
      process.off("beforeExit", onIdle).off("uncaughtException", onUncaught);
    }
  }
}
