// A store that holds each row back until its seed has been requested, so that the watch caches can decrypt synchronously.
import type { StoreClient, StoreRange, StoreWatch, StoreWatchHandlers, WriteOutcome } from "@triarch/etcd-server";
import type { KmsPlugins } from "./kms-plugins.ts";

export interface PreparedStore extends StoreClient {
  /** Ends the watches under a prefix as if they were compacted, so that their caches load again. @returns whether there was one */
  readonly reload: (prefix: string) => boolean;
}

export function preparedStore(store: StoreClient, plugins: Pick<KmsPlugins, "prepare">): PreparedStore {
  const watches = new Set<PreparedWatch>();
  const withRows = async (range: StoreRange): Promise<StoreRange> => {
    await plugins.prepare(range.rows);
    return range;
  };
  const withCurrent = async (outcome: WriteOutcome): Promise<WriteOutcome> => {
    if (outcome.kind === "conflict") await plugins.prepare([outcome.current]);
    return outcome;
  };
  return {
    put: (request) => store.put(request).then(withCurrent),
    delete: (request) => store.delete(request).then(withCurrent),
    get: (key, options) => store.get(key, options).then(withRows),
    list: (prefix, options) => store.list(prefix, options).then(withRows),
    watch: (prefix, startRevision, handlers) =>
      new PreparedWatch({ store, plugins, watches, prefix, handlers }, startRevision),
    reload: (prefix) => {
      const affected = [...watches].filter((watch) => watch.prefix.startsWith(prefix));
      for (const watch of affected) watch.end({ code: "compacted", requested: 0, compactRevision: 0 });
      return affected.length > 0;
    },
    readBarrier: () => store.readBarrier(),
    leaseGrant: (ttlSeconds) => store.leaseGrant(ttlSeconds),
    compact: (revision) => store.compact(revision),
    status: () => store.status(),
    handOverLeadership: () => store.handOverLeadership(),
    close: () => store.close(),
  };
}

interface WatchParts {
  readonly store: StoreClient;
  readonly plugins: Pick<KmsPlugins, "prepare">;
  /** The open ones. */
  readonly watches: Set<PreparedWatch>;
  readonly prefix: string;
  readonly handlers: StoreWatchHandlers;
}

/** While it waits for a plugin, the store's watch is closed, so nothing queues up. */
class PreparedWatch implements StoreWatch {
  readonly prefix: string;
  readonly #parts: WatchParts;
  #inner: StoreWatch | undefined;

  constructor(parts: WatchParts, startRevision: number) {
    this.#parts = parts;
    this.prefix = parts.prefix;
    parts.watches.add(this);
    this.#open(startRevision);
  }

  close(): void {
    this.#parts.watches.delete(this);
    this.#inner?.close();
  }

  end(failure: Parameters<StoreWatchHandlers["onEnd"]>[0]): void {
    this.close();
    this.#parts.handlers.onEnd(failure);
  }

  #open(startRevision: number): void {
    const { store, plugins, watches, prefix, handlers } = this.#parts;
    let isWaiting = false;
    const isLive = (): boolean => !isWaiting && watches.has(this);
    this.#inner = store.watch(prefix, startRevision, {
      omitsPrevious: handlers.omitsPrevious,
      onEvents: (events) => {
        if (!isLive()) return;
        const preparing = plugins.prepare(events.flatMap(({ row, previous }) => [row, previous]));
        if (preparing === undefined) return handlers.onEvents(events);
        isWaiting = true;
        this.#inner?.close();
        void preparing.then(() => {
          if (watches.has(this)) handlers.onEvents(events);
          if (watches.has(this)) this.#open((events.at(-1)?.row.modRevision ?? 0) + 1);
        });
      },
      onProgress: (revision) => void (isLive() && handlers.onProgress(revision)),
      onEnd: (failure) => void (isLive() && this.end(failure)),
    });
  }
}
