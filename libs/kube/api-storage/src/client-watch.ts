// One client's watch. It first delivers the catch-up (the current state, or the changes since the client's revision),
// and then live changes. A long catch-up is delivered in slices so that it does not block the event loop.
// I1: The sink gets every selected change after the start revision exactly once and in order.
// I2: A bookmark follows all events up to its revision.
// I3: At most `bufferEventsMax` live changes and `bufferBytesMax` are buffered for a slow sink. More end
//     the watch with "tooSlow".
import { BoundedQueue, type Timers } from "@triarch/base";
import { StorageError } from "./errors.ts";
import { isCostly, scanSlices } from "./scan-slices.ts";
import type { ScanTurns } from "./scan-turns.ts";
import { storageError } from "./store-failures.ts";
import { StoredObject } from "./stored-object.ts";
import type { Selection, WatchEnd, WatchEvent, WatchSink } from "./types.ts";
import { EventViews } from "./watch-events.ts";

/** The most live changes that are buffered for one client. */
export const watchBufferEventsMax = 4_096;
const bufferBytesMax = 64 * 1024 * 1024;
/** The most events that are delivered to a sink in one turn of the event loop. */
const sliceEvents = 500;

/** "pause" ends a slice, and the next one waits for its turn among the scans. */
export type CatchUpStep = WatchEvent | "pause";

export class ClientWatch {
  readonly selection: Selection;
  readonly allowBookmarks: boolean;
  /** Whether the selection takes so long to test that the watch wants `offerUntested`. */
  readonly isCostly: boolean;
  readonly #sink: WatchSink;
  readonly #timers: Timers;
  readonly #scanTurns: ScanTurns;
  readonly #onDone: () => void;
  readonly #live: BoundedQueue<WatchEvent | EventViews>;
  #mustPause: ReturnType<typeof scanSlices> | undefined;
  #isPauseDue = false;
  /** Whether the sink has had an event since its last `idle`. */
  #isIdleDue = false;
  #catchUp: Iterator<CatchUpStep> | undefined;
  /** Changes at or before this revision were part of the catch-up, or precede the watch. */
  #startRevision = 0;
  /** All events up to this revision are queued or delivered, so a bookmark at or before it is redundant. */
  #lastRevision = 0;
  #liveBytes = 0;
  #sinkFull = false;
  #done = false;
  #cancelSlice: (() => void) | undefined;

  constructor(options: {
    readonly selection: Selection;
    readonly allowBookmarks: boolean;
    readonly sink: WatchSink;
    readonly timers: Timers;
    readonly scanTurns: ScanTurns;
    readonly bufferEventsMax: number;
    /** Called once when the watch ends for any reason. */
    readonly onDone: () => void;
  }) {
    this.selection = options.selection;
    this.allowBookmarks = options.allowBookmarks;
    this.#sink = options.sink;
    this.isCostly = isCostly(options.selection);
    this.#timers = options.timers;
    this.#scanTurns = options.scanTurns;
    this.#onDone = options.onDone;
    this.#live = new BoundedQueue(options.bufferEventsMax);
  }

  get done(): boolean {
    return this.#done;
  }

  /** All events up to and including this revision have been offered to this watch. */
  get lastRevision(): number {
    return this.#lastRevision;
  }

  /** @param catchUp the events to deliver before live ones, all at or before `revision` */
  begin(catchUp: Iterator<CatchUpStep>, revision: number): void {
    this.#catchUp = catchUp;
    this.#startRevision = revision;
    this.#lastRevision = revision;
    this.#scheduleSlice(this.isCostly);
  }

  /** Queues one live change or bookmark; `flush` delivers. */
  offer(event: WatchEvent, revision: number): void {
    if (this.#done || revision <= this.#startRevision) return;
    this.#lastRevision = revision;
    this.#queue(event);
  }

  /** Queues a change that the selection may not match. The watch tests and delivers it in a slice of its own. */
  offerUntested(views: EventViews): void {
    if (this.#done || views.change.revision <= this.#startRevision) return;
    this.#cancelSlice ??= this.#scanTurns.soon(() => this.#slice());
    this.#queue(views);
  }

  #queue(event: WatchEvent | EventViews): void {
    this.#liveBytes += sizeOf(event);
    if (!this.#live.push(event) || this.#liveBytes > bufferBytesMax) this.end({ kind: "tooSlow" });
  }

  flush(): void {
    if (this.#done || this.#sinkFull || this.#cancelSlice !== undefined) return;
    let handed = 0;
    for (let event = this.#next(); event !== undefined; event = this.#next()) {
      const canContinue = event === "pause" || this.#deliver(event);
      if (this.#isDone()) return;
      if (!canContinue) {
        this.#sinkFull = true;
        return;
      }
      handed += 1;
      if (handed >= sliceEvents || event === "pause") {
        this.#scheduleSlice(event === "pause");
        return;
      }
    }
    if (!this.#isIdleDue || this.#isDone()) return;
    this.#isIdleDue = false;
    this.#sink.idle?.();
  }

  resume(): void {
    this.#sinkFull = false;
    this.flush();
  }

  end(end: WatchEnd): void {
    if (this.#done) return;
    this.close();
    this.#sink.end(end);
  }

  close(): void {
    if (this.#done) return;
    this.#done = true;
    this.#cancelSlice?.();
    this.#catchUp = undefined;
    this.#live.drain();
    this.#onDone();
  }

  /** If the sink cannot encode an event, such as a corrupt object as a Table, only this watch ends. */
  #deliver(event: WatchEvent): boolean {
    this.#isIdleDue = true;
    try {
      return this.#sink.event(event);
    } catch (error) {
      const message = `cannot encode a watch event: ${error instanceof Error ? error.message : String(error)}`;
      const shown = error instanceof StorageError ? error : new StorageError({ code: "unavailable", message });
      this.end({ kind: "failed", error: shown });
      return false;
    }
  }

  /** Only a scan holds a place in a queue. Any other slice of a closed watch just does nothing. */
  #scheduleSlice(isScan: boolean): void {
    this.#cancelSlice = isScan ? this.#scanTurns.soon(() => this.#slice()) : () => undefined;
    if (!isScan) void this.#timers.nextTurn().then(() => this.#slice());
  }

  #slice(): void {
    this.#cancelSlice = undefined;
    this.flush();
  }

  #next(): CatchUpStep | undefined {
    if (this.#catchUp === undefined) return this.#nextLive();
    try {
      const next = this.#catchUp.next();
      if (next.done !== true) return next.value;
    } catch (error) {
      this.end({ kind: "failed", error: storageError(error) });
      return undefined;
    }
    this.#catchUp = undefined;
    this.#sink.caughtUp?.();
    return this.#nextLive();
  }

  #nextLive(): CatchUpStep | undefined {
    while (!this.#isPauseDue) {
      const entry = this.#live.shift();
      if (entry === undefined) return undefined;
      this.#liveBytes -= sizeOf(entry);
      const event = entry instanceof EventViews ? this.#tested(entry) : entry;
      if (event !== undefined) return event;
    }
    this.#isPauseDue = false;
    return "pause";
  }

  #tested(views: EventViews): WatchEvent | undefined {
    const { current, previous } = views.change;
    try {
      this.#mustPause ??= scanSlices(this.selection);
      this.#isPauseDue = this.#mustPause(current) || this.#mustPause(previous);
      return views.for(this.selection);
    } catch (error) {
      this.end({ kind: "failed", error: storageError(error) });
      return undefined;
    }
  }

  /** The sink may close the watch while it handles an event. */
  #isDone(): boolean {
    return this.#done;
  }
}

function sizeOf(event: WatchEvent | EventViews): number {
  if (event instanceof EventViews) return event.change.sizeBytes;
  return event.kind === "object" && event.object instanceof StoredObject ? event.object.sizeBytes : 0;
}
