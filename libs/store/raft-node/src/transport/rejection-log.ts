import { BoundedMap, type Clock } from "@triarch/base";
import type { Logger } from "@triarch/telemetry";

/** An identical rejection is logged again only after this long, with the number of repeats in between. */
export const rejectionRepeatMs = 60_000;
/** The number of distinct rejections tracked. The oldest is evicted, and is logged again if it recurs. */
export const rejectionsMax = 256;

/** Rate-limits the logging of rejected connections, because a rejected peer retries several times a second. */
export class RejectionLog {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #known = new BoundedMap<string, { readonly loggedMs: number; repeats: number }>(rejectionsMax);

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  warn(text: string, fields: Readonly<Record<string, string>>): void {
    const key = JSON.stringify([text, fields]);
    const now = this.#clock.monotonicMs();
    const known = this.#known.get(key);
    if (known !== undefined && now - known.loggedMs < rejectionRepeatMs) {
      known.repeats += 1;
      return;
    }
    const repeats = known?.repeats ?? 0;
    this.#known.setNewest(key, { loggedMs: now, repeats: 0 });
    this.#logger.warn(repeats === 0 ? fields : { ...fields, repeats }, text);
  }
}
