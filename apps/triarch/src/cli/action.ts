// Connects commander actions to command implementations, exit codes and Ctrl-C.
import { OperationError } from "@triarch/operation";

const stop = new AbortController();
let interrupts = 0;

/** The first two signals request a clean stop; the third exits immediately. */
function onInterrupt(): void {
  interrupts += 1;
  if (interrupts > 2) process.exit(130);
  stop.abort(new OperationError("interrupted", "interrupted"));
}

/** Turns SIGINT and SIGTERM into an abort of the running command's signal. */
export function catchSignals(): void {
  process.on("SIGINT", onInterrupt).on("SIGTERM", onInterrupt);
}

/** Undoes `catchSignals`. */
export function releaseSignals(): void {
  process.off("SIGINT", onInterrupt).off("SIGTERM", onInterrupt);
}

/**
 * An action that loads its implementation only when it runs. The implementation is called with the positional
 * arguments, the options and an `AbortSignal` for Ctrl-C, and returns the exit code.
 */
export function lazy<A extends unknown[]>(
  load: () => Promise<(...args: A) => Promise<number> | number>,
): (...args: unknown[]) => Promise<void> {
  return async (...args) => {
    const command = await load();
    // Commander's last argument is the Command object; the signal takes its place.
    process.exitCode = await command(...([...args.slice(0, -1), stop.signal] as A));
  };
}
