// etcdserverpb.Watch: many watchers on one stream. Source: etcd's observable behaviour
// (server/etcdserver/api/v3rpc/watch.go).
//
// Invariants:
// - A watcher's `created` response precedes its events.
// - A revision's events are split only if the client requested fragments.
// - A progress response is never ahead of an unsent event.
// - Nothing is dropped for a slow client. Its watchers are paused instead.
import { compareBytes } from "@triarch/base";
import {
  Event,
  WatchFilter,
  WatchRequest,
  WatchResponse,
  type WatchCreateRequest,
  type WatchResponseInit,
} from "@triarch/etcd-proto";
import type { EtcdServer, ServerWatch } from "@triarch/etcd-server";
import type { Platform, PlatformTimer } from "@triarch/platform";
import { watchDenialReason } from "./auth-watch.ts";
import { bidi, type BidiControl, type BidiHandler, type Outgoing } from "./grpc-server.ts";
import type { Service } from "./services.ts";

/** If the client requested fragments, a response's events are split at this size. */
const fragmentBytes = 1_572_864;
const noWatchId = -1;

interface Watcher {
  readonly id: number;
  readonly progressNotify: boolean;
  readonly fragment: boolean;
  watch: ServerWatch | undefined;
  lastSentAtMs: number;
}

export interface WatchServiceOptions {
  readonly server: Pick<EtcdServer, "header" | "mayWatch" | "watch">;
  readonly progressNotifyIntervalMs: number;
  readonly nowMs: () => number;
}

export function watchService(platform: Platform, options: WatchServiceOptions): Service {
  return {
    "etcdserverpb.Watch/Watch": bidi(
      WatchRequest,
      WatchResponse,
      (out, _context, control) => new WatchStream(platform, options, out, control),
    ),
  };
}

export class WatchStream implements BidiHandler<WatchRequest> {
  readonly #options: WatchServiceOptions;
  readonly #out: Outgoing<WatchResponseInit>;
  readonly #watchers = new Map<number, Watcher>();
  readonly #timer: PlatformTimer;
  #nextId = 0;
  #blocked = false;
  /** Progress requests wait until every watcher is synced. One response serves all of them. */
  #progressWanted = false;

  constructor(
    platform: Platform,
    options: WatchServiceOptions,
    out: Outgoing<WatchResponseInit>,
    control: BidiControl,
  ) {
    this.#options = options;
    this.#out = out;
    out.onDrain(() => {
      this.#blocked = false;
      for (const watcher of [...this.#watchers.values()]) watcher.watch?.resume();
      this.#sendRequestedProgress();
      control.resume();
    });
    this.#timer = platform.timers.every(Math.max(50, options.progressNotifyIntervalMs / 2), () =>
      this.#notifyProgress(),
    );
    this.#timer.unref();
  }

  /** Stops reading requests while the client is not reading its responses. */
  onMessage(request: WatchRequest): boolean {
    if (request.createRequest !== undefined) this.#create(request.createRequest);
    else if (request.cancelRequest !== undefined) this.#cancel(request.cancelRequest.watchId);
    else if (request.progressRequest !== undefined) {
      this.#progressWanted = true;
      this.#sendRequestedProgress();
    }
    return !this.#blocked;
  }

  /** As in etcd, the stream stays open after the client has finished sending. */
  onHalfClose(): void {}

  onClose(): void {
    this.#timer.cancel();
    for (const watcher of this.#watchers.values()) watcher.watch?.close();
    this.#watchers.clear();
  }

  #create(request: WatchCreateRequest): void {
    const { server } = this.#options;
    const reject = (cancelReason: string): void => {
      this.#send({ header: server.header(), watchId: noWatchId, created: true, canceled: true, cancelReason });
    };
    const key = request.key.length === 0 ? new Uint8Array(1) : request.key;
    const { rangeEnd } = request;
    if (request.startRevision < 0) return reject("etcdserver: mvcc: required revision has been compacted");
    const denial = watchDenialReason(server, { key, rangeEnd });
    if (denial !== undefined) return reject(denial);
    const openEnded = rangeEnd.length === 1 && rangeEnd[0] === 0;
    if (rangeEnd.length > 0 && !openEnded && compareBytes(rangeEnd, key) <= 0)
      return reject("mvcc: watcher range is empty");
    let id = request.watchId;
    if (id === 0) {
      while (this.#watchers.has(this.#nextId)) this.#nextId += 1;
      id = this.#nextId;
      this.#nextId += 1;
    } else if (this.#watchers.has(id)) {
      return reject("mvcc: duplicate watch ID provided on the WatchStream");
    }
    const watcher: Watcher = {
      id,
      progressNotify: request.progressNotify,
      fragment: request.fragment,
      watch: undefined,
      lastSentAtMs: this.#options.nowMs(),
    };
    this.#watchers.set(id, watcher);
    const header = server.header();
    this.#send({ header, watchId: id, created: true });
    watcher.watch = server.watch(
      {
        key,
        rangeEnd,
        startRevision: request.startRevision,
        prevKv: request.prevKv,
        noPut: request.filters.includes(WatchFilter.noPut),
        noDelete: request.filters.includes(WatchFilter.noDelete),
      },
      {
        onEvents: (events) => this.#onEvents(watcher, events),
        onProgress: () => this.#sendRequestedProgress(),
        onCompacted: (compactRevision) => {
          this.#watchers.delete(id);
          this.#send({ header: { ...server.header(), revision: 0 }, watchId: id, canceled: true, compactRevision });
          this.#sendRequestedProgress();
        },
        onStopped: () => {
          this.#watchers.delete(id);
          this.#send({
            header: server.header(),
            watchId: id,
            canceled: true,
            cancelReason: "etcdserver: server stopped",
          });
        },
      },
    );
  }

  #cancel(id: number): void {
    const watcher = this.#watchers.get(id);
    if (watcher === undefined) return; // etcd sends no response either
    watcher.watch?.close();
    this.#watchers.delete(id);
    this.#send({ header: this.#options.server.header(), watchId: id, canceled: true });
    this.#sendRequestedProgress();
  }

  #onEvents(watcher: Watcher, events: readonly Event[]): boolean {
    if (this.#blocked) return false;
    const header = this.#options.server.header();
    for (const part of this.#fragments(watcher, events)) {
      this.#send({ header, watchId: watcher.id, events: part.events, fragment: !part.last });
    }
    watcher.lastSentAtMs = this.#options.nowMs();
    return true;
  }

  #fragments(
    watcher: Watcher,
    events: readonly Event[],
  ): readonly { readonly events: readonly Event[]; readonly last: boolean }[] {
    if (!watcher.fragment) return [{ events, last: true }];
    const parts: Event[][] = [[]];
    let bytes = 0;
    for (const event of events) {
      const size = Event.encode(event).length;
      if (bytes > 0 && bytes + size > fragmentBytes) {
        parts.push([]);
        bytes = 0;
      }
      parts.at(-1)?.push(event);
      bytes += size;
    }
    return parts.map((part, i) => ({ events: part, last: i === parts.length - 1 }));
  }

  #sendRequestedProgress(): void {
    if (!this.#progressWanted || this.#blocked) return;
    const header = this.#options.server.header();
    for (const { watch } of this.#watchers.values()) if (!isUpTo(watch, header.revision)) return;
    this.#progressWanted = false;
    this.#send({ header, watchId: noWatchId });
  }

  /** Sends the current revision to idle, synced watchers that requested progress notifications. */
  #notifyProgress(): void {
    const { server, nowMs, progressNotifyIntervalMs } = this.#options;
    for (const watcher of this.#watchers.values()) {
      const header = server.header();
      if (!watcher.progressNotify || !isUpTo(watcher.watch, header.revision) || this.#blocked) continue;
      if (nowMs() - watcher.lastSentAtMs < progressNotifyIntervalMs) continue;
      watcher.lastSentAtMs = nowMs();
      this.#send({ header, watchId: watcher.id });
    }
  }

  #send(response: WatchResponseInit): void {
    if (!this.#out.send(response)) this.#blocked = true;
  }
}

/**
 * A client resumes from the progress revision, so a watch that starts in the future must not be sent an earlier one.
 */
function isUpTo(watch: ServerWatch | undefined, revision: number): boolean {
  return watch !== undefined && watch.synced && watch.startRevision <= revision + 1;
}
