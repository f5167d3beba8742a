// Time that jumps to the next timer whenever no promise can make progress, so a wait costs nothing and is exact.
import { systemPlatform, type Platform } from "@triarch/platform";
import { FakeClock, platformTimers } from "@triarch/test-support";

/** Ends a test that waits for something that never happens. */
const simulatedMsMax = 600_000;

export function simulatedTime() {
  const clock = new FakeClock();
  let isRunning = false;
  const runTimers = async (): Promise<void> => {
    isRunning = true;
    do {
      if (clock.monotonicMs() > simulatedMsMax) throw new Error(`still waiting after ${simulatedMsMax} simulated ms`);
      await clock.nextTurn();
    } while (clock.runNext());
    isRunning = false;
  };
  const timers = platformTimers({
    after(delayMs, run) {
      if (!isRunning) void runTimers();
      return clock.after(Math.ceil(delayMs), run);
    },
  });
  const platform: Platform = { ...systemPlatform, timers };
  return { clock, platform, sleep: timers.sleep.bind(timers) };
}
