// The scheduling loop. Decisions are made one at a time, each seeing all earlier ones; their writes run concurrently.
import type { Pod } from "@triarch/apimachinery";
import { assertDefined, type Clock, type Rng, type Timers } from "@triarch/base";
import type { KubeClient } from "@triarch/client";
import { DeviceInventory, podStepsMax } from "@triarch/device-allocation";
import type { Platform } from "@triarch/platform";
import { ClusterCache, defaultProfile, Planner, type Profile } from "@triarch/scheduling";
import type { Logger, Registry } from "@triarch/telemetry";
import { DeviceBinder } from "./device-binder.ts";
import { addDeviceHandlers, requeueClaimUsers } from "./device-handlers.ts";
import { addEventHandlers } from "./event-handlers.ts";
import { Executor } from "./executor.ts";
import { createMetrics, type SchedulerMetrics } from "./metrics.ts";
import { PodEvents } from "./pod-events.ts";
import { PodWriter } from "./pod-writer.ts";
import { type Attempt, type Backoff, SchedulingQueue } from "./scheduling-queue.ts";
import { createSources, type Sources, type StandbySources } from "./sources.ts";
import { VolumeBinder } from "./volume-binder.ts";

/** Decisions pause at this many pods with a request in flight. It leaves connections for watches and the Lease. */
const writesInFlightMax = 32;
/** The loop yields to watches and Lease renewals after this time. */
const batchMs = 10;
const confirmIntervalMs = 5_000;
/** A pod's search for devices gets this many steps in its turn. One that needs more is repeated as a costly one. */
const quickDeviceSteps = 100_000;
/** After a costly attempt, the next one waits this many times as long as it took. That leaves other pods 90% of the time. */
const costlyPauseFactor = 9;

export interface SchedulerOptions {
  readonly client: KubeClient;
  readonly profiles: readonly Profile[];
  readonly backoff: Backoff;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly rng: Rng;
  readonly logger: Logger;
  readonly registry: Registry;
  readonly standby?: StandbySources;
  /** Aborts when this process must stop scheduling. */
  readonly signal: AbortSignal;
}

/** One term of leadership. It starts from a fresh list, or a cache that has caught up, which includes every binding of the previous leader. */
export class Scheduler {
  readonly #options: SchedulerOptions;
  readonly #sources: Sources;
  readonly #queue: SchedulingQueue;
  readonly #planner: Planner;
  readonly #executor: Executor;
  readonly #metrics: SchedulerMetrics;
  readonly #running = new Set<Promise<void>>();
  #costlyPauseEndMs = 0;
  #idle: { readonly untilMs: number; readonly wake: () => void } | undefined;

  constructor(platform: Platform, options: SchedulerOptions) {
    const { client, clock, rng, logger, signal } = options;
    const cache = new ClusterCache();
    const queue = new SchedulingQueue(clock, options.backoff);
    const metrics = createMetrics(options.registry, queue);
    const sources = createSources(platform, { client, clock, rng, logger }, options.standby);
    const volumes = new VolumeBinder(client, sources);
    const events = new PodEvents({ ...options, onDropped: () => metrics.droppedEvents.inc() });
    const writer = new PodWriter(client, clock);
    const wake = (): void => this.#wakeIfDueEarlier();
    const inventory = new DeviceInventory();
    const deviceState = { sources, inventory, queue };
    addDeviceHandlers(deviceState, wake);
    const onSettled = (key: string): void => {
      if (inventory.claim(key)?.status?.allocation === undefined) queue.notify("devices");
      requeueClaimUsers(deviceState, key);
      wake();
    };
    const devices = new DeviceBinder({
      client,
      inventory,
      claims: sources.resourceClaims,
      clock,
      rng,
      signal,
      onSettled,
    });
    this.#options = options;
    this.#sources = sources;
    this.#queue = queue;
    this.#metrics = metrics;
    this.#planner = new Planner(cache, { ...volumes.listers, devices: { inventory, nowMs: () => clock.nowMs() } }, rng);
    this.#executor = new Executor({
      ...options,
      cache,
      queue,
      metrics,
      volumes,
      devices,
      events,
      writer,
      onSleep: wake,
    });
    addEventHandlers(sources, { cache, queue, inventory, profileOf: (pod) => this.#profileOf(pod) }, wake);
    signal.addEventListener("abort", () => this.#idle?.wake());
  }

  get hasSynced(): boolean {
    return Object.values(this.#sources).every((informer) => informer.hasSynced);
  }

  /** Schedules until the signal aborts. Returns once no binding is in flight, so that the Lease can be released. */
  async run(): Promise<void> {
    const { signal, timers } = this.#options;
    await Promise.all(Object.values(this.#sources).map((informer) => informer.start(signal)));
    const confirmations = timers.every(confirmIntervalMs, () => this.#track(this.#executor.checkUnconfirmed()));
    while (!signal.aborted) {
      this.#scheduleBatch();
      await this.#waitForWork();
      await timers.nextTurn();
    }
    confirmations.cancel();
    await Promise.all(this.#running);
  }

  #scheduleBatch(): void {
    const { clock } = this.#options;
    const endMs = clock.monotonicMs() + batchMs;
    while (this.#hasCapacity() && clock.monotonicMs() < endMs) {
      const attempt = this.#queue.pop();
      if (attempt === undefined) return;
      this.#track(this.#scheduleOne(attempt));
    }
  }

  async #scheduleOne(attempt: Attempt): Promise<void> {
    const pod = assertDefined(this.#sources.pods.lister.get(attempt.key), "a queued pod is not cached");
    const task = { attempt, pod, profile: assertDefined(this.#profileOf(pod), "a queued pod has no profile") };
    const { clock } = this.#options;
    const startedMs = clock.monotonicMs();
    const elapsedSeconds = (): number => (clock.monotonicMs() - startedMs) / 1_000;
    const { key, isCostly } = attempt;
    if (isCostly && startedMs < this.#costlyPauseEndMs) return this.#queue.deferCostly(attempt, this.#costlyPauseEndMs);
    try {
      const plan = this.#planner.plan(key, pod, task.profile, isCostly ? podStepsMax : quickDeviceSteps);
      if (isCostly) this.#costlyPauseEndMs = clock.monotonicMs() + costlyPauseFactor * elapsedSeconds() * 1_000;
      else if (plan.kind === "unschedulable" && plan.code === "searchLimit")
        return this.#queue.deferCostly(attempt, this.#costlyPauseEndMs);
      this.#metrics.algorithmDuration.observe(elapsedSeconds());
      await (plan.kind === "node" ? this.#executor.place(task, plan) : this.#executor.postpone(task, plan));
    } catch (error) {
      await this.#executor.fail(task, error);
    }
    this.#metrics.attemptDuration.observe(elapsedSeconds());
  }

  #profileOf(pod: Pod): Profile | undefined {
    const name = pod.spec?.schedulerName ?? defaultProfile.schedulerName;
    return this.#options.profiles.find(({ schedulerName }) => schedulerName === name);
  }

  #track(work: Promise<void>): void {
    const tracked = work.finally(() => {
      this.#running.delete(tracked);
      this.#wakeIfDueEarlier();
    });
    this.#running.add(tracked);
  }

  #hasCapacity(): boolean {
    return this.#running.size - this.#executor.sleeping < writesInFlightMax;
  }

  #nextWorkMs(): number {
    return this.#hasCapacity() ? this.#queue.nextWakeMs() : Infinity;
  }

  #wakeIfDueEarlier(): void {
    if (this.#idle !== undefined && this.#nextWorkMs() < this.#idle.untilMs) this.#idle.wake();
  }

  async #waitForWork(): Promise<void> {
    const { clock, timers, signal } = this.#options;
    const untilMs = this.#nextWorkMs();
    const delayMs = untilMs - clock.monotonicMs();
    if (delayMs <= 0 || signal.aborted) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = delayMs === Infinity ? undefined : timers.after(delayMs, resolve);
    this.#idle = { untilMs, wake: resolve };
    await promise;
    this.#idle = undefined;
    timer?.cancel();
  }
}
