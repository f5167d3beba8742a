// The pending pods. Active pods are tried by priority, then in order of arrival. After an error a pod backs off. A pod
// that fits no node waits for an event that could help it, and then for the rest of its backoff.
import { backoffDelayMs, Heap, type Clock } from "@triarch/base";
import type { ClusterEvent } from "@triarch/scheduling";

/** An unschedulable pod is retried after this time even without an event. */
const unschedulableMaxMs = 300_000;

/** The wait after a failed attempt, which doubles each time. */
export interface Backoff {
  readonly initialMs: number;
  readonly maxMs: number;
}

export const defaultBackoff: Backoff = { initialMs: 1_000, maxMs: 10_000 };

/** One attempt's handle. It has no effect once its pod is deleted, even if another pod takes the name. */
export interface Attempt {
  readonly key: string;
  /** The pod's attempts so far, including this one. */
  readonly attempts: number;
  /** When the first of them began, on the monotonic clock. */
  readonly firstAttemptMs: number;
  /** Whether the pod was ever put off with `deferCostly`. */
  readonly isCostly: boolean;
}

type Phase = "active" | "backoff" | "unschedulable" | "inFlight";

interface Entry extends Attempt {
  readonly priority: number;
  phase: Phase;
  /** The queue's sequence number when the entry entered its phase. */
  sequence: number;
  attempts: number;
  firstAttemptMs: number;
  isCostly: boolean;
  backoffEndMs: number;
  dueMs: number;
  changedInFlight: boolean;
}

/** Holds one entry per pending pod. Each operation costs O(log n) per pod that it moves. */
export class SchedulingQueue {
  readonly lengths: Record<Phase, number> = { active: 0, backoff: 0, unschedulable: 0, inFlight: 0 };
  readonly #clock: Clock;
  readonly #backoff: Backoff;
  readonly #entries = new Map<string, Entry>();
  readonly #active = new Heap<Entry>((left, right) => right.priority - left.priority || left.sequence - right.sequence);
  readonly #delayed = new Heap<Entry>((left, right) => left.dueMs - right.dueMs || left.sequence - right.sequence);
  readonly #waitingFor: Record<ClusterEvent, Set<Entry>> = {
    node: new Set(),
    podAdded: new Set(),
    podRemoved: new Set(),
    storage: new Set(),
    devices: new Set(),
  };
  readonly #lastEventSequence = new Map<ClusterEvent, number>();
  #sequence = 0;

  constructor(clock: Clock, backoff = defaultBackoff) {
    this.#clock = clock;
    this.#backoff = backoff;
  }

  /**
   * Does nothing if the pod is already queued or in flight.
   * @param delayMs before the first attempt, unless `podChanged` comes first
   */
  add(key: string, priority: number, delayMs = 0): void {
    if (this.#entries.has(key)) return;
    const entry: Entry = {
      key,
      priority,
      phase: "active",
      sequence: 0,
      attempts: 0,
      firstAttemptMs: 0,
      isCostly: false,
      backoffEndMs: delayMs === 0 ? 0 : this.#clock.monotonicMs() + delayMs,
      dueMs: 0,
      changedInFlight: false,
    };
    this.#entries.set(key, entry);
    this.#enter(entry, delayMs === 0 ? "active" : "backoff");
  }

  delete(key: string): void {
    const entry = this.#entries.get(key);
    if (entry !== undefined) this.#leave(entry);
    this.#entries.delete(key);
  }

  /** The pod itself changed, so an earlier rejection may no longer hold. */
  podChanged(key: string): void {
    const entry = this.#entries.get(key);
    if (entry?.phase === "inFlight") entry.changedInFlight = true;
    if (entry?.phase === "unschedulable") this.#move(entry, "backoff");
    else if (entry?.phase === "backoff" && entry.attempts === 0) this.#move(entry, "active");
  }

  /** Requeues the pods that wait for this event. */
  notify(event: ClusterEvent): void {
    this.#lastEventSequence.set(event, ++this.#sequence);
    for (const entry of this.#waitingFor[event]) this.#move(entry, "backoff");
  }

  /** The next pod to try. It stays in flight until `failed` or `delete`. */
  pop(): Attempt | undefined {
    const nowMs = this.#clock.monotonicMs();
    for (let due = this.#delayed.peek(); due !== undefined && due.dueMs <= nowMs; due = this.#delayed.peek())
      this.#move(due, "active");
    const entry = this.#active.peek();
    if (entry === undefined) return undefined;
    if (entry.attempts === 0) entry.firstAttemptMs = nowMs;
    entry.attempts += 1;
    entry.changedInFlight = false;
    this.#move(entry, "inFlight");
    return entry;
  }

  /** False once the pod was deleted from the queue. */
  isCurrent(attempt: Attempt): boolean {
    return this.#entries.get(attempt.key) === attempt;
  }

  /** @param retryOn the events to wait for, counting those since `pop`; undefined after an error */
  failed(attempt: Attempt, retryOn?: ReadonlySet<ClusterEvent>): void {
    const entry = this.#entries.get(attempt.key);
    if (entry === undefined || entry !== attempt) return;
    const { initialMs, maxMs } = this.#backoff;
    entry.backoffEndMs = this.#clock.monotonicMs() + backoffDelayMs(entry.attempts - 1, { firstMs: initialMs, maxMs });
    const happened = (event: ClusterEvent): boolean => (this.#lastEventSequence.get(event) ?? 0) > entry.sequence;
    if (retryOn === undefined || entry.changedInFlight || [...retryOn].some(happened))
      return this.#move(entry, "backoff");
    this.#move(entry, "unschedulable");
    for (const event of retryOn) this.#waitingFor[event].add(entry);
  }

  /** Takes the attempt back, and repeats it at a time on the monotonic clock. */
  deferCostly(attempt: Attempt, untilMs: number): void {
    const entry = this.#entries.get(attempt.key);
    if (entry === undefined || entry !== attempt) return;
    entry.attempts -= 1;
    entry.isCostly = true;
    entry.backoffEndMs = untilMs;
    this.#move(entry, "backoff");
  }

  /** When `pop` next returns a pod, on the monotonic clock; Infinity if no pod is waiting. */
  nextWakeMs(): number {
    return this.lengths.active > 0 ? 0 : (this.#delayed.peek()?.dueMs ?? Infinity);
  }

  #move(entry: Entry, phase: Phase): void {
    this.#leave(entry);
    this.#enter(entry, phase);
  }

  #leave(entry: Entry): void {
    this.lengths[entry.phase] -= 1;
    (entry.phase === "active" ? this.#active : this.#delayed).delete(entry);
    if (entry.phase === "unschedulable") for (const waiting of Object.values(this.#waitingFor)) waiting.delete(entry);
  }

  #enter(entry: Entry, phase: Phase): void {
    this.lengths[phase] += 1;
    entry.phase = phase;
    entry.sequence = ++this.#sequence;
    entry.dueMs = phase === "unschedulable" ? this.#clock.monotonicMs() + unschedulableMaxMs : entry.backoffEndMs;
    if (phase !== "inFlight") (phase === "active" ? this.#active : this.#delayed).push(entry);
  }
}
