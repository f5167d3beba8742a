// Reads the whole state of one resource from this member's store, page by page, at one revision.
import type { Timers } from "@triarch/base";
import type { StoreClient, StoreRange } from "@triarch/etcd-server";
import { keyPrefix, objectKey } from "./keys.ts";
import { OrderedObjects } from "./ordered-objects.ts";
import type { ResourceForm } from "./stored-object.ts";

const pageRows = 500;
const pageBytes = 1024 * 1024;
/** The load yields after this many rows, because the server may be serving requests, which need several turns each. */
const rowsPerTurn = 100;

export interface LoadOptions {
  readonly store: StoreClient;
  readonly timers: Timers;
  readonly form: ResourceForm;
  /** Whether labels and fields are extracted now, and not in the first list that has a selector. */
  readonly prepares: boolean;
  /** Ends the load early; the state is then incomplete. */
  readonly signal: AbortSignal;
  /** Called after each page with the number of objects so far. */
  readonly onPage: (count: number) => void;
}

/** @throws StoreError */
export async function loadState(options: LoadOptions): Promise<{ revision: number; objects: OrderedObjects }> {
  const { store, timers, form, signal } = options;
  const prefix = keyPrefix(form.resource);
  const { revision } = await store.get(prefix, { serializable: true });
  const objects = new OrderedObjects();
  const range = { revision, limit: pageRows, bytesMax: pageBytes, serializable: true, countsAll: false };
  let reading: Promise<StoreRange> | undefined = store.list(prefix, range);
  while (reading !== undefined) {
    const page: StoreRange = await reading;
    if (signal.aborted) break;
    const startAfter = page.rows.at(-1)?.key;
    // The store reads the next page while this one is processed.
    reading = page.more && startAfter !== undefined ? store.list(prefix, { ...range, startAfter }) : undefined;
    reading?.catch(() => undefined);
    for (const [at, row] of page.rows.entries()) {
      if (at > 0 && at % rowsPerTurn === 0) await timers.nextTurn();
      const key = objectKey(form.resource, row.key);
      if (key === undefined) continue;
      const object = form.read(key, row.value, row.modRevision);
      const converted = object.convertAhead();
      if (converted !== undefined) await converted;
      objects.set(object);
      if (options.prepares) object.prepare();
    }
    options.onPage(objects.count);
  }
  return { revision, objects };
}
