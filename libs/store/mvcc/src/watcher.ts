// What a watcher asks for, what it is told, and where it stands.
import type { Event } from "@triarch/etcd-proto";
import type { WatchBacklog } from "./watch-backlog.ts";
import type { WatchGroup, WatchIndex } from "./watch-index.ts";

export interface WatchRequest {
  readonly key: Uint8Array;
  /** As in a range: empty is one key, `"\0"` everything from `key` on. */
  readonly rangeEnd: Uint8Array;
  /** First revision wanted; 0: the next one. */
  readonly startRevision: number;
  readonly prevKv: boolean;
  readonly noPut?: boolean;
  readonly noDelete?: boolean;
}

export interface WatchSink {
  /** @returns false to refuse: nothing was taken, and the same events come again after `Watch.resume()` */
  onEvents(events: readonly Event[]): boolean;
  /** After each `deliver()` while synced: everything up to `revision` has been offered. Absent: not called. */
  onProgress?(revision: number): void;
  /** The next revision wanted was compacted away. Nothing follows. */
  onCompacted(compactRevision: number): void;
}

export interface Watch {
  /** First revision the watch can see: what "now" was for `startRevision` 0. */
  readonly startRevision: number;
  readonly synced: boolean;
  /** Ends a refusal; the next `catchUp()` offers the events again. */
  resume(): void;
  close(): void;
}

interface Hub {
  /** Watchers that are synced still have to be offered something. */
  readonly isDelivering: boolean;
  remove(watcher: Watcher): void;
}

type WatcherState =
  | { readonly kind: "synced" }
  | { readonly kind: "unsynced"; readonly backlog: WatchBacklog }
  | { readonly kind: "closed" };

/** A watch as the hub knows it: where it stands, and whether it has been offered all that there is. */
export class Watcher implements Watch {
  readonly startRevision: number;
  readonly request: WatchRequest;
  readonly sink: WatchSink;
  readonly group: WatchGroup<Watcher>;
  readonly #hub: Hub;
  next: number;
  state: WatcherState;
  refused = false;

  constructor(hub: Hub, request: WatchRequest, sink: WatchSink, index: WatchIndex<Watcher>, startRevision: number) {
    this.#hub = hub;
    this.request = request;
    this.sink = sink;
    this.startRevision = startRevision;
    this.next = startRevision;
    this.state = { kind: "synced" };
    this.group = index.add(request.key, request.rangeEnd, this);
  }

  get synced(): boolean {
    return this.state.kind === "synced" && !this.#hub.isDelivering;
  }

  resume(): void {
    this.refused = false;
  }

  close(): void {
    this.#hub.remove(this);
  }

  wants(change: { readonly main: number; readonly tombstone: boolean }): boolean {
    if (change.main < this.next) return false;
    return change.tombstone ? this.request.noDelete !== true : this.request.noPut !== true;
  }
}
