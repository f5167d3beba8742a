// Leader election on a coordination.k8s.io Lease. Clocks of different machines are never compared: a Lease has expired
// when this process has not seen it change for its duration, by this process's own monotonic clock.
import type { Lease } from "@triarch/apimachinery";
import type { Clock, Rng } from "@triarch/base";
import type { Platform, WithPlatform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { resourceRefs } from "../resource-refs.ts";
import type { KubeClient } from "../types.ts";
import { alertPeriodMs, type Fencing } from "./fencing.ts";
import { LeaseRecord } from "./lease-record.ts";

/** Kubernetes' default timings. */
export const leaderElectionDefaults = {
  leaseDurationMs: 15_000,
  renewDeadlineMs: 10_000,
  retryPeriodMs: 2_000,
} as const;
/** A shutdown waits this long for the release. */
const releaseTimeoutMs = 3_000;
/** A standby does not read the Lease while its watch shows a renewal within this many retry periods. */
const renewalLatenessMax = 1.25;

/** A candidate and the Lease that it campaigns for. */
export interface LeaderElectionOptions {
  readonly client: KubeClient;
  /** Name of the Lease, in `namespace` (default kube-system). */
  readonly name: string;
  readonly namespace?: string;
  /** Unique per process, for example `host_uuid`. */
  readonly identity: string;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly logger?: Logger;
  /** Others may take over this long after they saw the last renewal. Default 15 s. */
  readonly leaseDurationMs?: number;
  /** The leader steps down when it could not renew for this long; shorter than the lease. Default 10 s. */
  readonly renewDeadlineMs?: number;
  /** Time between attempts, with 20% jitter. Default 2 s. */
  readonly retryPeriodMs?: number;
  /** Runs while leading; `signal` aborts when leadership is lost or the process stops. */
  readonly lead: (signal: AbortSignal) => Promise<void>;
  /** Lets this candidate take over early from a fenced holder whose server is lost, and others from it. */
  readonly fencing?: Fencing | undefined;
  /** The server of a fenced holder is lost, so this candidate may soon lead. */
  readonly onHolderLost?: (() => void) | undefined;
  /** This standby has become the one that takes over first, or has ceased to be it without leading. Needs `fencing`. */
  readonly onSuccessor?: ((isSuccessor: boolean) => void) | undefined;
  readonly onNewLeader?: (identity: string) => void;
}

/**
 * Campaigns until `stop` aborts or leadership is lost. A stop releases the Lease once `lead` has returned.
 *
 * @returns "lost" when another candidate leads or no renewal succeeded within the renew deadline. `lead` is then not
 *   awaited: the caller must close its client, so that no write is retried, and exit.
 * @throws RangeError unless retry period < renew deadline < lease duration
 */
export async function runLeaderElection(
  options: LeaderElectionOptions,
  stop: AbortSignal,
  { platform }: WithPlatform,
): Promise<"stopped" | "lost"> {
  const { leaseDurationMs, renewDeadlineMs, retryPeriodMs } = timingsOf(options);
  const record = new LeaseRecord(platform, {
    ...options,
    leaseDurationMs,
    requestTimeoutMs: Math.ceil(renewDeadlineMs / 2),
  });
  const pause = pacing(platform, options, record, retryPeriodMs);
  const leftMs = (): number => record.writtenAtMs + renewDeadlineMs - options.clock.monotonicMs();

  // An acquisition that is acknowledged too late to be renewed does not count: the Lease may have moved on.
  const tryAcquire = async (): Promise<boolean> => (await record.tryAcquireOrRenew()) && leftMs() > retryPeriodMs;
  const steps: StandBySteps = {
    tryAcquire,
    pause,
    onWatchEvent: (lease) => record.observeRenewal(lease),
    isHolderActive: () => record.isRenewedWithin(retryPeriodMs * renewalLatenessMax),
  };
  if (!(await standBy(options, steps, stop))) {
    if (!record.heldByOther) await endsWithin(platform, record.release(), releaseTimeoutMs);
    return "stopped";
  }
  options.logger?.info({ lease: options.name, identity: options.identity }, "became leader");
  const leading = new AbortController();
  const ended = AbortSignal.any([stop, leading.signal]);
  let failure: Error | undefined;
  const work = options.lead(leading.signal).catch((error: unknown) => {
    if (leading.signal.aborted) return;
    failure = error instanceof Error ? error : new Error("the leader's work failed", { cause: error });
    leading.abort();
  });
  // The period runs during an attempt, so that one that timed out is repeated at once.
  let period = pause(ended);
  const renew = async (): Promise<void> => {
    await period;
    period = pause(ended);
    if (!ended.aborted) await unlessAborted(record.tryAcquireOrRenew(), ended);
  };
  while (!ended.aborted) {
    // An attempt may outlast the deadline, which must not wait for it.
    if ((await endsWithin(platform, renew(), leftMs())) && !record.heldByOther) continue;
    leading.abort();
    options.logger?.warn({ lease: options.name }, "lost leadership");
    return "lost";
  }
  leading.abort();
  if (!(await endsWithin(platform, work, leftMs()))) return "lost";
  await endsWithin(platform, record.release(), releaseTimeoutMs);
  if (failure !== undefined) throw failure;
  return "stopped";
}

/** The pause between attempts. It is short while a takeover may be near, and ends when the holder's server is lost or back. */
function pacing(
  platform: Platform,
  { fencing, rng, onHolderLost }: LeaderElectionOptions,
  record: LeaseRecord,
  retryPeriodMs: number,
): (signal: AbortSignal) => Promise<void> {
  let alert = new AbortController();
  const onHealthChange = (): void => {
    record.noteServerHealth();
    if (!record.isHolderServerLost && !record.mayLookLost) return;
    if (record.isHolderServerLost) onHolderLost?.();
    alert.abort();
    alert = new AbortController();
  };
  fencing?.onServerEvent(onHealthChange);
  fencing?.onSuspicion?.(onHealthChange);
  return (stop) => {
    // A suspicion ends without an event.
    record.noteServerHealth();
    const periodMs = record.isAlert ? Math.min(alertPeriodMs, retryPeriodMs) : retryPeriodMs;
    const signal = AbortSignal.any([stop, alert.signal]);
    const pauseMs = Math.min(periodMs * (0.9 + rng.next() / 5), record.untilTakeoverMs);
    return platform.timers.sleep(pauseMs, { signal }).catch(() => undefined);
  };
}

/** Timings that are not given shrink to fit those that are. */
export function timingsOf(
  options: Pick<LeaderElectionOptions, "leaseDurationMs" | "renewDeadlineMs" | "retryPeriodMs">,
): Record<keyof typeof leaderElectionDefaults, number> {
  const defaults = leaderElectionDefaults;
  const leaseDurationMs = options.leaseDurationMs ?? defaults.leaseDurationMs;
  const renewDeadlineMs = options.renewDeadlineMs ?? Math.min(defaults.renewDeadlineMs, (leaseDurationMs * 2) / 3);
  const retryPeriodMs = options.retryPeriodMs ?? Math.min(defaults.retryPeriodMs, renewDeadlineMs / 5);
  if (!(retryPeriodMs < renewDeadlineMs && renewDeadlineMs < leaseDurationMs)) {
    throw new RangeError(
      `leader election needs retry period (${retryPeriodMs} ms) < renew deadline (${renewDeadlineMs} ms) < lease duration (${leaseDurationMs} ms)`,
    );
  }
  return { leaseDurationMs, renewDeadlineMs, retryPeriodMs };
}

interface StandBySteps {
  tryAcquire(): Promise<boolean>;
  pause(signal: AbortSignal): Promise<void>;
  onWatchEvent(lease: Lease): void;
  isHolderActive(): boolean;
}

/**
 * Tries to acquire the Lease every retry period unless a watch shows its renewals, and immediately when the watch shows
 * its release. False when stopped.
 */
async function standBy(
  { client, name, namespace = "kube-system", logger }: LeaderElectionOptions,
  steps: StandBySteps,
  stop: AbortSignal,
): Promise<boolean> {
  const done = new AbortController();
  let wake = new AbortController();
  const watchForRelease = async (signal: AbortSignal): Promise<void> => {
    const selection = { namespace, fieldSelector: `metadata.name=${name}`, signal };
    while (!signal.aborted) {
      const interval = steps.pause(signal);
      try {
        for await (const event of client.watch<Lease>(resourceRefs.leases, selection)) {
          if (event.type !== "ADDED" && event.type !== "MODIFIED") continue;
          if (event.object.spec?.holderIdentity) steps.onWatchEvent(event.object);
          else wake.abort();
        }
      } catch (error) {
        // Polling continues, and reports failures that matter.
        logger?.debug({ lease: name, error: String(error) }, "lease watch ended");
      }
      await interval;
    }
  };
  stop.addEventListener("abort", () => wake.abort(), { signal: done.signal });
  void watchForRelease(done.signal);
  try {
    while (!stop.aborted) {
      wake = new AbortController();
      if (await unlessAborted(steps.tryAcquire(), stop)) return true;
      do await steps.pause(wake.signal);
      while (!wake.signal.aborted && steps.isHolderActive());
    }
    return false;
  } finally {
    done.abort();
  }
}

/** The result of `attempt`, or false as soon as `signal` aborts. */
function unlessAborted(attempt: Promise<boolean>, signal: AbortSignal): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const onAbort = (): void => resolve(false);
  signal.addEventListener("abort", onAbort);
  return Promise.race([attempt, promise]).finally(() => signal.removeEventListener("abort", onAbort));
}

async function endsWithin(platform: Platform, work: Promise<void>, limitMs: number): Promise<boolean> {
  const overdue = Promise.withResolvers<boolean>();
  const timer = platform.timers.after(Math.max(limitMs, 0), () => overdue.resolve(false));
  try {
    return await Promise.race([work.then(() => true), overdue.promise]);
  } finally {
    timer.cancel();
  }
}
