// Passes a store watch on to its cache in order. A batch with a large protobuf row waits until another thread has converted
// that row, and so does everything after it. Any other batch is passed on at once.
import type { StoreEvent } from "@triarch/etcd-server";
import { objectKey } from "./keys.ts";
import { convertedAheadBytesMin, type ResourceForm, type StoredObject } from "./stored-object.ts";

/** Beyond this, nothing waits any longer, and the cache converts the rows on its own thread. */
const waitingBytesMax = 32 * 1024 * 1024;
/** What a waiting event or notification takes beside its row. */
const overheadBytes = 256;

/** The objects of those events of a batch that have been read already. */
export type ReadRows = ReadonlyMap<StoreEvent, StoredObject>;

interface Step {
  readonly run: () => void;
  readonly sizeBytes: number;
  isReady: boolean;
}

export class ConvertingWatch {
  readonly #form: ResourceForm;
  readonly #take: (events: readonly StoreEvent[], read?: ReadRows) => void;
  readonly #waiting: Step[] = [];
  #waitingBytes = 0;

  constructor(form: ResourceForm, take: (events: readonly StoreEvent[], read?: ReadRows) => void) {
    this.#form = form;
    this.#take = take;
  }

  onEvents(events: readonly StoreEvent[]): void {
    if (this.#waiting.length === 0 && !events.some(isLargePut)) return this.#take(events);
    const read = new Map<StoreEvent, StoredObject>();
    for (const event of events.filter(isLargePut)) {
      const key = objectKey(this.#form.resource, event.row.key);
      if (key !== undefined) read.set(event, this.#form.read(key, event.row.value, event.row.modRevision));
    }
    const conversions = [...read.values()].flatMap((object) => object.convertAhead() ?? []);
    const sizeBytes = events.reduce((sum, { row }) => sum + row.value.length + overheadBytes, 0);
    const step = { run: () => this.#take(events, read), sizeBytes, isReady: conversions.length === 0 };
    this.#add(step);
    if (step.isReady) return;
    void Promise.all(conversions).then(() => {
      step.isReady = true;
      this.#runReady();
    });
  }

  get hasWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  /** Runs `action` once the events before it have been passed on. */
  inOrder(action: () => void): void {
    if (this.#waiting.length === 0) action();
    else this.#add({ run: action, sizeBytes: overheadBytes, isReady: true });
  }

  /** Drops what is waiting. */
  close(): void {
    this.#waiting.length = 0;
  }

  #add(step: Step): void {
    this.#waiting.push(step);
    this.#waitingBytes += step.sizeBytes;
    this.#runReady();
  }

  #runReady(): void {
    for (let step = this.#waiting[0]; step !== undefined; step = this.#waiting[0]) {
      if (!step.isReady && this.#waitingBytes <= waitingBytesMax) return;
      this.#waiting.shift();
      this.#waitingBytes -= step.sizeBytes;
      step.run();
    }
  }
}

function isLargePut({ kind, row }: StoreEvent): boolean {
  return kind === "put" && row.value.length >= convertedAheadBytesMin;
}
