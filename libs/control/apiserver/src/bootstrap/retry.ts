// A stalled disk or an election during start-up delays a server; it must not make it exit.
import { StatusError } from "@triarch/apimachinery";
import { nextBackoffMs } from "@triarch/base";
import { StoreError } from "@triarch/etcd-server";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { isCorruptRow, StorageError } from "@triarch/api-storage";

const retryForMs = 10 * 60_000;
const backoff = { firstMs: 50, maxMs: 2_000 };

/** Repeats an idempotent start-up step while the store fails. @throws the last error after ten minutes or on abort */
export async function retryBootstrap(
  platform: Platform,
  step: () => Promise<unknown>,
  { logger, signal }: { readonly logger: Logger; readonly signal?: AbortSignal | undefined },
): Promise<void> {
  const deadlineMs = platform.clock.monotonicMs() + retryForMs;
  for (let delayMs = backoff.firstMs; ; delayMs = nextBackoffMs(delayMs, backoff)) {
    try {
      await step();
      return;
    } catch (error) {
      if (isCorruptRow(error))
        return logger.error(
          { error: String(error) },
          "skipped a bootstrap step because of an undecodable row; see `triarch snapshot check`",
        );
      if (!isTransient(error) || platform.clock.monotonicMs() > deadlineMs || signal?.aborted === true) throw error;
      logger.warn({ error: String(error), delayMs }, "a bootstrap write failed; retrying");
    }
    await platform.timers.sleep(delayMs);
  }
}

/** Whether an error comes from the store's condition and not from the request. */
export function isTransient(error: unknown): boolean {
  if (error instanceof StatusError) return error.status.code >= 500 || error.status.code === 429;
  return error instanceof StoreError || (error instanceof StorageError && error.failure.code !== "corrupt");
}
