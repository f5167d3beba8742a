// Connects commander actions to command implementations, exit codes and Ctrl-C.
import type { Command } from "commander";
import { OperationError } from "@triarch/reporting";
import { perPlatform, type Platform } from "@triarch/platform";
import { inScope } from "./command-scope.ts";

/** The first two signals request a clean stop; the third exits immediately. */
const interruptionOf = perPlatform((platform) => {
  const stop = new AbortController();
  let interrupts = 0;
  const onInterrupt = (): void => {
    interrupts += 1;
    if (interrupts > 2) platform.process.exit(130);
    stop.abort(new OperationError("interrupted", "interrupted"));
  };
  return { signal: stop.signal, onInterrupt };
});

/** Turns SIGINT and SIGTERM into an abort of the running command's signal. */
export function catchSignals(platform: Platform): void {
  const { onInterrupt } = interruptionOf(platform);
  platform.process.on("SIGINT", onInterrupt).on("SIGTERM", onInterrupt);
}

/** Undoes `catchSignals`. */
export function releaseSignals(platform: Platform): void {
  const { onInterrupt } = interruptionOf(platform);
  platform.process.off("SIGINT", onInterrupt).off("SIGTERM", onInterrupt);
}

/**
 * An action that loads its implementation only when it runs. The implementation is called with the platform, the positional
 * arguments, the options and an `AbortSignal` for Ctrl-C, and returns the exit code.
 */
export function lazy<A extends unknown[]>(
  platform: Platform,
  load: () => Promise<(platform: Platform, ...args: A) => Promise<number> | number>,
): (...args: unknown[]) => Promise<void> {
  return async (...args) => {
    // Commander's last argument is the Command object; the signal takes its place.
    const given = [...args.slice(0, -1), interruptionOf(platform).signal] as A;
    platform.process.exitCode = await inScope(platform, args.at(-1) as Command, async (scoped) =>
      (await load())(scoped, ...given),
    );
  };
}
