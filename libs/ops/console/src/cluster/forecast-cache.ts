// Shares one forecast between the pages, and makes another soon after the nodes or the pods have changed.
import type { Clock } from "@triarch/base";
import type { Forecast } from "@triarch/forecast";
import { cachedRead } from "./lifetime.ts";

export interface DatedForecast {
  readonly forecast: Forecast;
  readonly atMs: number;
  readonly isOutdated: boolean;
}

/** For the changes that are not watched, such as those of budgets and volumes. */
const ageMsMax = 15_000;
/** A forecast lists every pod, so a cluster that keeps changing spends at most a fifth of the time on it. */
const pause = { msMin: 1_000, perReadMs: 4 };

/** @returns a reader, whose argument is any string that changes with the nodes and pods */
export function forecastCache(clock: Clock, read: () => Promise<Forecast>): (state: string) => Promise<DatedForecast> {
  let [currentState, readState, pauseMs] = ["", "", pause.msMin];
  const cached = cachedRead(
    clock,
    () => (currentState === readState ? ageMsMax : Math.min(pauseMs, ageMsMax)),
    async () => {
      readState = currentState;
      const [atMs, startMs] = [clock.nowMs(), clock.monotonicMs()];
      const forecast = await read();
      pauseMs = Math.max(pause.msMin, pause.perReadMs * (clock.monotonicMs() - startMs));
      return { forecast, atMs };
    },
  );
  return async (state) => {
    currentState = state;
    return { ...(await cached()), isOutdated: currentState !== readState };
  };
}
