// The recent changes of one resource, for watches that resume. The store has older ones until it compacts them.
// I1: The ring holds every change after `floor`, in order, and no other.
// Its capacity grows from `eventsMin` while the oldest change is younger than `freshMs`, up to `eventsMax` events or
// `bytesMax` of objects. Within those limits it keeps only what `keptBytes` allows, unless it is held for watches that
// are resuming from the store's history. An eviction raises `floor`. A watch that needs older changes than can be
// recovered gets 410 Expired.
import { firstIndex } from "./chunked-map.ts";
import type { CacheEvent } from "./watch-events.ts";

export interface EventRingLimits {
  readonly eventsMin: number;
  readonly eventsMax: number;
  readonly bytesMax: number;
  readonly freshMs: number;
}

export const eventRingLimits: EventRingLimits = {
  eventsMin: 1_000,
  eventsMax: 10_000,
  bytesMax: 64 * 1024 * 1024,
  freshMs: 75_000,
};

/** Fresh changes may take as much memory as the resource's current objects, or this much if that is more. */
export const freshBytesMin = 512 * 1024;
/** Older changes are kept only in a ring of at most this size. */
export const staleBytesMax = 64 * 1024;
/** After a failover, the watches of a lost server resume within this time, and share one read of the store. */
export const holdMs = 10_000;
/** What a change takes in the heap, beside its object's bytes. */
const eventOverheadBytes = 512;

export class EventRing {
  readonly #limits: EventRingLimits;
  /** Slots before `#head` are cleared, so that they keep no object alive. */
  #events: (CacheEvent | undefined)[] = [];
  #head = 0;
  #capacity: number;
  #sizeBytes = 0;
  /** Ascending, and never empty. The resource did not change between two neighbours. The last is `floor`. */
  #floors: number[];
  #heldUntilMs = Number.NEGATIVE_INFINITY;

  /** @param floor a revision whose state the reader already has */
  constructor(floor: number, limits: EventRingLimits = eventRingLimits) {
    this.#limits = limits;
    this.#floors = [floor];
    this.#capacity = limits.eventsMin;
  }

  get floor(): number {
    return this.#floors.at(-1) ?? 0;
  }

  get length(): number {
    return this.#events.length - this.#head;
  }

  /** Revision of the newest change; `floor` when there is none. */
  get newest(): number {
    return this.#events.at(-1)?.revision ?? this.floor;
  }

  /** Call `trim` once all changes of the event's revision have been pushed. */
  push(event: CacheEvent): void {
    const oldest = this.#events[this.#head];
    if (oldest !== undefined && this.length >= this.#capacity && event.atMs - oldest.atMs < this.#limits.freshMs) {
      this.#capacity = Math.min(this.#capacity * 2, this.#limits.eventsMax);
    }
    this.#events.push(event);
    this.#sizeBytes += event.sizeBytes;
  }

  /** Evicts what exceeds the limits. @param liveBytes the size of the resource's current objects */
  trim(nowMs: number, liveBytes: number): void {
    const isHeld = nowMs < this.#heldUntilMs;
    const eventsMax = isHeld ? this.#limits.eventsMax : this.#capacity;
    for (let oldest = this.#events[this.#head]; oldest !== undefined; oldest = this.#events[this.#head]) {
      const isWithinLimits = this.length <= eventsMax && this.#sizeBytes <= this.#limits.bytesMax;
      const memoryBytes = this.#sizeBytes + this.length * eventOverheadBytes;
      if (isWithinLimits && (isHeld || memoryBytes <= this.#keptBytes(nowMs - oldest.atMs, liveBytes))) return;
      this.#evictRevision(oldest.revision);
    }
  }

  /** For `holdMs`, only `eventsMax` and `bytesMax` evict. */
  hold(nowMs: number): void {
    this.#heldUntilMs = nowMs + holdMs;
  }

  /** Returns the changes after `revision`, or undefined if some of them were evicted. */
  since(revision: number): readonly CacheEvent[] | undefined {
    if (revision < this.floor) return undefined;
    const first = firstIndex(this.length, (at) => (this.#events[this.#head + at]?.revision ?? 0) > revision);
    return this.#events.slice(this.#head + first) as CacheEvent[];
  }

  /**
   * The latest revision at which the resource is known to be as it was at `revision`, which must be below `floor`. The
   * store may still have the changes after that one, although it has compacted `revision`.
   */
  unchangedUntil(revision: number): number {
    const next = firstIndex(this.#floors.length, (at) => (this.#floors[at] ?? 0) > revision);
    return next === 0 ? revision : (this.#floors[next] ?? 0) - 1;
  }

  /**
   * Prepends the older changes between `floor` and the ring's current floor.
   *
   * @returns false, leaving the ring unchanged, if they do not fit
   */
  extendBack(floor: number, older: readonly CacheEvent[]): boolean {
    const sizeBytes = older.reduce((sum, event) => sum + event.sizeBytes, this.#sizeBytes);
    if (older.length + this.length > this.#limits.eventsMax || sizeBytes > this.#limits.bytesMax) return false;
    this.#events = [...older, ...this.#events.slice(this.#head)];
    this.#head = 0;
    this.#capacity = Math.min(Math.max(this.#capacity, this.#events.length * 2), this.#limits.eventsMax);
    this.#sizeBytes = sizeBytes;
    this.#floors = [...this.#floors.filter((known) => known < floor), floor];
    return true;
  }

  #keptBytes(oldestAgeMs: number, liveBytes: number): number {
    return oldestAgeMs < this.#limits.freshMs ? Math.max(freshBytesMin, liveBytes) : staleBytesMax;
  }

  /** The changes of one revision go together (I1). */
  #evictRevision(revision: number): void {
    for (let event = this.#events[this.#head]; event?.revision === revision; event = this.#events[this.#head]) {
      this.#sizeBytes -= event.sizeBytes;
      this.#events[this.#head] = undefined;
      this.#head += 1;
    }
    this.#floors.push(revision);
    const { eventsMin } = this.#limits;
    if (this.#floors.length > 2 * eventsMin + 1) this.#floors = this.#floors.slice(-eventsMin - 1);
    if (this.#head > 256 && this.#head * 2 > this.#events.length) {
      this.#events = this.#events.slice(this.#head);
      this.#head = 0;
    }
  }
}
