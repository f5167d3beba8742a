// Translates store failures into storage errors, and retries the transient ones. A write is retried only after
// "noLeader", where nothing was proposed, and never after an unknown outcome. A read is retried after any failure that
// an election or a store reload can cause.
import { assertNever, type Clock, type Timers } from "@triarch/base";
import { StoreError, type StoreFailure } from "@triarch/etcd-server";
import { StorageError, type StorageFailure } from "./errors.ts";
import { pause } from "./pause.ts";

/** How long an operation waits for a leader before it gives up with "unavailable". Longer than an election. */
const leaderWaitMs = 5_000;
const leaderPollMs = 50;
/** Starts with etcd's text, which operators search for. */
const spaceExceededMessage = "etcdserver: mvcc: database space exceeded; run `triarch status` for the remedy";

/** Returns a `StorageError` unchanged and translates a `StoreError`. Anything else is a bug and is rethrown. */
export function storageError(error: unknown): StorageError {
  if (error instanceof StorageError) return error;
  if (error instanceof StoreError) return new StorageError(meaning(error.failure), { cause: error });
  throw error;
}

export interface RetryParts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly signal: AbortSignal;
}

type FailureCode = StoreFailure["code"];

const repeatableWrites: ReadonlySet<FailureCode> = new Set(["noLeader"]);
const repeatableReads: ReadonlySet<FailureCode> = new Set(["noLeader", "unknownOutcome", "tooManyRequests"]);

/**
 * Retries `operation` after transient failures for at most `leaderWaitMs`.
 *
 * @throws StorageError
 */
export async function withLeader<T>(
  parts: RetryParts,
  what: "read" | "write",
  operation: () => Promise<T>,
): Promise<T> {
  const repeatable = what === "read" ? repeatableReads : repeatableWrites;
  const giveUpAtMs = parts.clock.monotonicMs() + leaderWaitMs;
  for (;;) {
    try {
      return await operation();
    } catch (error) {
      if (what === "write" && error instanceof StoreError && error.failure.code === "stopped") {
        const message = "the store stopped, and the write may have been applied";
        throw new StorageError({ code: "timeout", message }, { cause: error });
      }
      const mayPass = error instanceof StoreError && repeatable.has(error.failure.code);
      if (!mayPass || parts.clock.monotonicMs() >= giveUpAtMs) throw storageError(error);
      if (!(await pause(parts.timers, leaderPollMs, parts.signal))) throw storageError(error);
    }
  }
}

function meaning(failure: StoreFailure): StorageFailure {
  switch (failure.code) {
    case "compacted":
      return { code: "expired", message: "The resourceVersion for the provided list is too old." };
    case "futureRevision":
      return {
        code: "tooLargeResourceVersion",
        requested: String(failure.requested),
        current: String(failure.currentRevision),
      };
    case "noLeader":
      return { code: "unavailable", message: "the store has no leader" };
    case "unknownOutcome":
      return { code: "timeout", message: failure.message };
    case "tooLarge":
      return { code: "tooLarge", sizeBytes: failure.sizeBytes, limitBytes: failure.limitBytes };
    case "tooManyRequests":
      return { code: "tooManyRequests" };
    case "leaseNotFound":
      return { code: "unavailable", message: `lease ${failure.leaseId.toString(16)} is gone` };
    case "spaceExceeded":
      return { code: "unavailable", message: spaceExceededMessage };
    case "stopped":
      return { code: "unavailable", message: "the store is stopping" };
    default:
      return assertNever(failure);
  }
}
