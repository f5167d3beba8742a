// Carries out decisions. The cache is updated before the first request, so the next decision need not wait.
// Invariant: an assumed pod holds its node's resources for as long as its binding may have been stored.
import type { Pod } from "@triarch/apimachinery";
import { type Clock, messageOf, type Timers } from "@triarch/base";
import type { ClusterCache, NodeState, NoFit, PlacedPod, Placement, Profile } from "@triarch/scheduling";
import type { Logger } from "@triarch/telemetry";
import type { DeviceBinder } from "./device-binder.ts";
import { placePod } from "./event-handlers.ts";
import type { SchedulerMetrics } from "./metrics.ts";
import type { PodEvents } from "./pod-events.ts";
import { isSuperseded, type PendingStatus, type PodWriter } from "./pod-writer.ts";
import type { Attempt, SchedulingQueue } from "./scheduling-queue.ts";
import type { VolumeBinder } from "./volume-binder.ts";

/** The waits before a binding whose outcome is unknown is sent again, to the same node. */
const rebindDelaysMs = [100, 400, 1_000, 2_000, 4_000, 8_000, 8_000, 8_000];
/** A binding that the watch has not confirmed after the API server's request timeout is checked with a read. */
const confirmTimeoutMs = 60_000;
const volumePollMs = 200;
const devicePollMs = 200;
/** Pods with this many attempts or more share one series. */
const attemptsLabelMax = 15;

/** A pod that was taken from the queue. */
export interface Task {
  readonly attempt: Attempt;
  readonly pod: Pod;
  readonly profile: Profile;
}

export interface ExecutorOptions {
  readonly cache: ClusterCache;
  readonly queue: SchedulingQueue;
  readonly writer: PodWriter;
  readonly volumes: VolumeBinder;
  readonly devices: DeviceBinder;
  readonly events: PodEvents;
  readonly metrics: SchedulerMetrics;
  readonly logger: Logger;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly signal: AbortSignal;
  /** Called when `sleeping` grows. */
  readonly onSleep: () => void;
}

export class Executor {
  readonly #options: ExecutorOptions;
  readonly #sleepers = new Set<() => void>();
  /** Assumed pods whose binding was sent, with the time at which to check it. */
  readonly #unconfirmed = new Map<Task, number>();

  constructor(options: ExecutorOptions) {
    this.#options = options;
    options.signal.addEventListener("abort", () => this.#sleepers.forEach((wake) => wake()));
  }

  /** The number of tasks that wait for a volume, a device or a retry, with no request in flight. */
  get sleeping(): number {
    return this.#sleepers.size;
  }

  /** Assumes the pod, binds its claims, then binds it. @throws only if the pod was certainly not bound */
  async place(task: Task, placement: Placement): Promise<void> {
    const { events, metrics, logger, clock } = this.#options;
    const { key } = task.attempt;
    const { nodeName } = placement;
    placePod(this.#options, key, task.pod, nodeName);
    if (placement.claims.length + placement.devices.length > 0 || task.pod.status?.extendedResourceClaimStatus) {
      // Both start before the next decision, which must see the volumes and devices as taken.
      const steps = [this.#bindClaims(task, placement), this.#bindDevices(task, placement)];
      await Promise.allSettled(steps);
      await Promise.all(steps);
    }
    const isBound = await this.#bind(task, nodeName);
    if (this.#isLive(task)) this.#unconfirmed.set(task, clock.monotonicMs() + confirmTimeoutMs);
    metrics.attempts.inc({ result: isBound ? "scheduled" : "error" });
    if (!isBound) return;
    const { attempts, firstAttemptMs } = task.attempt;
    const labels = { attempts: attempts < attemptsLabelMax ? attempts : `${attemptsLabelMax}+` };
    metrics.podDuration.observe(labels, (clock.monotonicMs() - firstAttemptMs) / 1_000);
    events.record(task.profile.schedulerName, task.pod, "Scheduled", `Successfully assigned ${key} to ${nodeName}`);
    logger.debug({ pod: key, node: nodeName }, "bound pod");
  }

  /** Reports why the pod fits no node, preempts if the plan says so, and requeues the pod. */
  async postpone(task: Task, { message, retryOn, preemption, obstacles }: NoFit): Promise<void> {
    const { cache, queue, metrics, devices, writer } = this.#options;
    metrics.attempts.inc({ result: "unschedulable" });
    if (preemption?.kind === "found") this.#nominate(task, preemption.node);
    if (preemption?.kind === "impossible" && cache.clearNomination(task.attempt.key)) queue.notify("podRemoved");
    // The nomination is stored before any victim is deleted, so that the next leader does not preempt again.
    const isStored = await this.#report(task, "Unschedulable", message);
    if (isStored && preemption?.kind === "found") await this.#preempt(task, preemption.victims);
    // An earlier leader's binding may have arrived late, and a bound pod must keep its devices.
    const isHindered = obstacles.length > 0 && !(await writer.isUnbound(task.pod));
    for (const claim of isHindered ? [] : obstacles) await devices.release(task.pod, claim);
    queue.failed(task.attempt, isStored && !isHindered ? retryOn : undefined);
  }

  /** Releases what the pod had reserved and retries it after its backoff. */
  async fail(task: Task, error: unknown): Promise<void> {
    if (!this.#isLive(task)) return;
    const { cache, queue, metrics, logger } = this.#options;
    const message = messageOf(error);
    metrics.attempts.inc({ result: "error" });
    logger.warn({ pod: task.attempt.key, error: message }, "scheduling failed, retrying");
    if (cache.removePod(task.attempt.key)) {
      queue.notify("podRemoved");
      queue.notify("storage");
    }
    await this.#report(task, "SchedulerError", message);
    queue.failed(task.attempt);
  }

  /** Requeues assumed pods whose binding turns out not to have been stored. */
  async checkUnconfirmed(): Promise<void> {
    const { clock, writer } = this.#options;
    for (const [task, dueMs] of this.#unconfirmed) {
      if (!this.#isLive(task)) this.#unconfirmed.delete(task);
      else if (dueMs <= clock.monotonicMs()) {
        this.#unconfirmed.set(task, clock.monotonicMs() + confirmTimeoutMs);
        const isLost = (await writer.isUnbound(task.pod)) && this.#unconfirmed.delete(task);
        if (isLost) await this.fail(task, new Error("the binding was not stored"));
      }
    }
  }

  /** @returns whether the API server acknowledged the binding */
  async #bind(task: Task, nodeName: string): Promise<boolean> {
    const { writer, logger } = this.#options;
    for (let retries = 0; this.#isLive(task); retries += 1) {
      const result = await writer.bind(task.pod, nodeName);
      if (result.kind === "bound") return true;
      if (result.kind === "rejected" && retries === 0) throw result.error;
      const delayMs = rebindDelaysMs[retries];
      if (result.kind === "superseded" || delayMs === undefined) break;
      logger.warn(
        { pod: task.attempt.key, node: nodeName, error: String(result.error) },
        "binding outcome unknown, retrying",
      );
      await this.#sleep(delayMs);
    }
    return false;
  }

  async #bindClaims(task: Task, { claims, nodeName }: Placement): Promise<void> {
    const { volumes, cache, clock } = this.#options;
    const { bindTimeoutSeconds } = task.profile.args;
    const deadlineMs = clock.monotonicMs() + bindTimeoutSeconds * 1_000;
    await volumes.start(claims, nodeName);
    while (this.#isLive(task)) {
      const node = cache.node(nodeName);
      if (node === undefined) throw new Error(`node ${nodeName} was deleted while volumes were being bound`);
      if (claims.filter((binding) => !volumes.isComplete(binding, node)).length === 0) return;
      if (clock.monotonicMs() >= deadlineMs)
        throw new Error(`volumes were not bound within ${bindTimeoutSeconds}s; see the events of the pod's claims`);
      await this.#sleep(volumePollMs);
    }
  }

  async #bindDevices(task: Task, placement: Placement): Promise<void> {
    const { devices, events } = this.#options;
    const { pod, profile } = task;
    const stored = await devices.reserve(pod, placement.devices, (delayMs, until) => this.#sleep(delayMs, until));
    for (
      let polls = 0;
      this.#isLive(task) && !devices.isAttached(stored, profile.args.deviceBindingTimeoutMs);
      polls += 1
    ) {
      const message = `waiting for binding conditions for device on node ${placement.nodeName}`;
      if (polls === 0) events.record(profile.schedulerName, pod, "BindingConditionsPending", message);
      await this.#sleep(devicePollMs);
    }
  }

  /** Lower-priority pods that were nominated to the node may no longer fit, so they are scheduled again. */
  #nominate({ attempt, pod }: Task, node: NodeState): void {
    const { cache, queue } = this.#options;
    if ((cache.nominatedNode(attempt.key) ?? node) !== node) queue.notify("podRemoved");
    cache.nominate(attempt.key, pod, node.name);
    for (const { key, shape } of node.nominated) {
      if (shape.priority >= (pod.spec?.priority ?? 0)) continue;
      cache.clearNomination(key);
      queue.podChanged(key);
    }
  }

  async #preempt(task: Task, victims: readonly PlacedPod[]): Promise<void> {
    const { writer, events, logger, metrics } = this.#options;
    const { schedulerName } = task.profile;
    metrics.victims.observe(victims.length);
    for (const { key, pod, node } of victims) {
      if (!this.#isLive(task)) return;
      await writer.preempt(pod, schedulerName);
      events.record(schedulerName, pod, "Preempted", `Preempted by pod ${task.pod.metadata?.uid} on node ${node.name}`);
      logger.info({ preemptor: task.attempt.key, victim: key, node: node.name }, "preempted pod");
    }
  }

  /** @returns whether the pod's status was stored */
  async #report({ attempt, pod, profile }: Task, reason: PendingStatus["reason"], message: string): Promise<boolean> {
    const { writer, events, cache, logger } = this.#options;
    events.record(profile.schedulerName, pod, "FailedScheduling", message);
    try {
      await writer.markPending(pod, { reason, message, nominatedNodeName: cache.nominatedNode(attempt.key)?.name });
      return true;
    } catch (error) {
      if (!isSuperseded(error)) logger.warn({ pod: attempt.key, error: String(error) }, "pod status update failed");
      return false;
    }
  }

  /** False once the watch shows the pod bound or deleted, or this process stops leading. */
  #isLive({ attempt }: Task): boolean {
    return !this.#options.signal.aborted && this.#options.queue.isCurrent(attempt);
  }

  async #sleep(delayMs: number, until?: Promise<void>): Promise<void> {
    const { timers, signal, onSleep } = this.#options;
    if (signal.aborted) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = timers.after(delayMs, resolve);
    this.#sleepers.add(resolve);
    onSleep();
    await (until === undefined ? promise : Promise.race([promise, until]));
    timer.cancel();
    this.#sleepers.delete(resolve);
  }
}
