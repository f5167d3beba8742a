import { EventType, type Event } from "@triarch/etcd-proto";
import { assertDefined, prefixEnd } from "@triarch/base";
import type { StoreFailure } from "../store-client.ts";
import type { EtcdServer, ServerWatch, ServerWatchSink } from "../server/etcd-server.ts";
import { type BatchWriter, frame } from "./frames.ts";
import type { Outbox } from "./outbox.ts";
import type { SendWindow } from "./send-window.ts";
import { toJson, writeVersion } from "./rows.ts";
import { storeFailure } from "./store-failure.ts";

interface WatchProgress {
  /** The last progress revision sent to the client. */
  sentRevision: number;
  /** The last progress revision reported by the store. It is sent with the next batch. */
  progressRevision: number;
}

interface WatchFrame {
  readonly prefix: Uint8Array;
  readonly startRevision: number;
  readonly prevKv: boolean;
}

interface ServedWatch extends WatchProgress {
  readonly watch: ServerWatch;
}

/**
 * The watches of one bridge connection. Each event is encoded once per watch, directly from the store's message.
 * Progress is deferred to the batch sent at the end of the turn, and takes a single frame if all watches are at the
 * same revision.
 */
export class ServedWatches {
  readonly #server: EtcdServer;
  readonly #outbox: Outbox;
  readonly #window: SendWindow;
  readonly #watches = new Map<number, ServedWatch>();
  #lastWatchId = 0;
  #progressPending = false;

  constructor(server: EtcdServer, outbox: Outbox, window: SendWindow) {
    this.#server = server;
    this.#outbox = outbox;
    this.#window = window;
  }

  open(id: number, { prefix, startRevision, prevKv }: WatchFrame): void {
    const key = prefix.length === 0 ? new Uint8Array(1) : prefix.slice();
    const request = { key, rangeEnd: prefixEnd(prefix), startRevision: Math.max(startRevision, 0), prevKv };
    this.#lastWatchId = id;
    try {
      const progress: WatchProgress = { sentRevision: 0, progressRevision: 0 };
      const watch = this.#server.watch(request, this.#sink(id, startRevision, progress));
      this.#watches.set(id, Object.assign(progress, { watch }));
    } catch (error) {
      this.#end(id, storeFailure(error)); // the store is stopping
    }
  }

  #sink(id: number, startRevision: number, progress: WatchProgress): ServerWatchSink {
    return {
      onEvents: (events) => this.#sendEvents(id, events),
      onProgress: (revision) => this.#progress(progress, revision),
      onCompacted: (compactRevision) => this.#end(id, { code: "compacted", requested: startRevision, compactRevision }),
      onStopped: () => this.#end(id, { code: "stopped" }),
    };
  }

  close(id: number): void {
    this.#watches.get(id)?.watch.close();
    this.#watches.delete(id);
  }

  closeAll(): void {
    for (const id of [...this.#watches.keys()]) this.close(id);
  }

  /** Appends pending progress frames to the outgoing batch, after all of its events. */
  writeProgress(writer: BatchWriter): void {
    if (!this.#progressPending) return;
    this.#progressPending = false;
    const revision = this.#commonRevision();
    if (revision !== undefined) writer.frame(frame.progressAll, revision).number(this.#lastWatchId);
    for (const [id, served] of this.#watches) {
      if (served.progressRevision <= served.sentRevision) continue;
      if (revision === undefined) writer.frame(frame.progress, id).number(served.progressRevision);
      served.sentRevision = served.progressRevision;
    }
  }

  /**
   * Returns the new progress revision if there are several watches and all share it. This runs on every write, so it
   * avoids allocating arrays.
   */
  #commonRevision(): number | undefined {
    if (this.#watches.size < 2) return undefined;
    let common: number | undefined;
    for (const { progressRevision, sentRevision } of this.#watches.values()) {
      common ??= progressRevision;
      if (progressRevision <= sentRevision || progressRevision !== common) return undefined;
    }
    return common;
  }

  #sendEvents(id: number, events: readonly Event[]): boolean {
    if (this.#window.full) {
      this.#window.whenOpen(() => this.#watches.get(id)?.watch.resume());
      return false;
    }
    const writer = this.#outbox.writer.frame(frame.events, id).number(events.length);
    for (const event of events) writeEvent(writer, event);
    return true;
  }

  #end(id: number, failure: StoreFailure): void {
    this.#watches.delete(id);
    this.#outbox.writer.frame(frame.watchEnd, id).text(toJson(failure));
  }

  #progress(progress: WatchProgress, revision: number): void {
    progress.progressRevision = revision;
    if (this.#progressPending) return;
    this.#progressPending = true;
    this.#outbox.schedule();
  }
}

function writeEvent(writer: BatchWriter, event: Event): void {
  const row = assertDefined(event.kv, "an event has a row");
  const isDelete = event.type === EventType.delete;
  writer.byte((isDelete ? 1 : 0) | (event.prevKv === undefined ? 0 : 2)).bytes(row.key);
  if (isDelete) writer.number(row.modRevision);
  else writeVersion(writer, row);
  if (event.prevKv !== undefined) writeVersion(writer, event.prevKv);
}
