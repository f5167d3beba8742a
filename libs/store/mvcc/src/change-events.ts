// Changes as the events that watchers get: of live changes, and of those that the rows of the past tell.
import { assert } from "@triarch/base";
import { EventType, type Event } from "@triarch/etcd-proto";
import { readKey, type ReadView } from "./read-view.ts";
import { isCreation, tombstoneKv } from "./tombstone.ts";
import type { BacklogEntry } from "./watch-backlog.ts";
import type { Change } from "./write-txn.ts";

interface BuiltEvent {
  readonly plain: Event;
  withPrevious: Event | undefined;
}

/** Made once for all watchers of a delivery, with and without the previous row. */
export class LiveEvents {
  readonly #view: ReadView;
  readonly #built = new Map<Change, BuiltEvent>();

  constructor(view: ReadView) {
    this.#view = view;
  }

  of(change: Change, prevKv: boolean): Event {
    let events = this.#built.get(change);
    if (events === undefined) {
      const type = change.tombstone ? EventType.delete : EventType.put;
      events = { plain: { type, kv: change.kv, prevKv: undefined }, withPrevious: undefined };
      this.#built.set(change, events);
    }
    if (!prevKv || change.previous === undefined || isCreation(change.kv)) return events.plain;
    events.withPrevious ??= {
      ...events.plain,
      prevKv: this.#view.rows.read(change.previous.main, change.previous.sub),
    };
    return events.withPrevious;
  }
}

export function historicEvent(view: ReadView, entry: BacklogEntry, prevKv: boolean): Event {
  const { index, rows, compactRevision } = view;
  const kv = entry.tombstone ? tombstoneKv(entry.key, entry.main) : rows.read(entry.main, entry.sub);
  assert(kv.modRevision === entry.main, `the row of revision ${entry.main} says it is of ${kv.modRevision}`);
  const before = entry.main - 1;
  const readable = prevKv && before >= compactRevision && !isCreation(kv);
  const previous = readable ? readKey({ index, rows, compactRevision, revision: before }, entry.key) : undefined;
  return { type: entry.tombstone ? EventType.delete : EventType.put, kv, prevKv: previous };
}
