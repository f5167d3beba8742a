/**
 * Reads rows from the overlay, which holds those applied but not yet persisted, and then from the backend.
 *
 * Invariant: every revision in the key index that is not a tombstone has its row in the overlay or in the backend.
 */
import { assert, type ByteString } from "@triarch/base";
import { KeyValue } from "@triarch/etcd-proto";
import type { RowBackend } from "./backend.ts";
import type { KeyVersion } from "./key-history.ts";
import type { KeyIndex } from "./key-index.ts";
import { encodeRevisionKey } from "./revision.ts";

export class RowReader {
  readonly #backend: RowBackend;
  /** Rows by main revision, indexed by sub revision. Insertion order is revision order. */
  readonly #overlay = new Map<number, readonly KeyValue[]>();

  constructor(backend: RowBackend) {
    this.#backend = backend;
  }

  get backend(): RowBackend {
    return this.#backend;
  }

  /** Adds one transaction's rows to the overlay. The array may still grow while the transaction runs. */
  hold(main: number, rows: readonly KeyValue[]): void {
    this.#overlay.set(main, rows);
  }

  /** Drops the overlay's rows up to `main`, which the backend now has. */
  release(main: number): void {
    for (const held of this.#overlay.keys()) {
      if (held > main) return;
      this.#overlay.delete(held);
    }
  }

  read(main: number, sub: number): KeyValue {
    return this.#overlay.get(main)?.[sub] ?? KeyValue.decode(this.#stored(main, sub));
  }

  /** Like `read`, but returns the encoded row. */
  readBytes(main: number, sub: number): Uint8Array {
    const held = this.#overlay.get(main)?.[sub];
    return held === undefined ? this.#stored(main, sub) : KeyValue.encode(held);
  }

  #stored(main: number, sub: number): Uint8Array {
    const bytes = this.#backend.getSync(encodeRevisionKey(main, sub));
    // A damaged key hides its row, so that no checksum is tested.
    if (bytes === undefined) throw this.#backend.reportDamage(`the row of revision ${main}/${sub} is missing`);
    return bytes;
  }

  /** The overlay's rows by main revision, oldest first. */
  heldRevisions(): ReadonlyMap<number, readonly KeyValue[]> {
    return this.#overlay;
  }
}

/** One state of the store to read from. `revision` is the newest that reads may see. */
export interface ReadView {
  readonly index: KeyIndex;
  readonly rows: RowReader;
  readonly revision: number;
  /** -1: never compacted. */
  readonly compactRevision: number;
}

/** Returns a key's row at the view's revision, or undefined if the key does not exist then. */
export function readKey(view: ReadView, key: ByteString): KeyValue | undefined {
  const found = view.index.get(key)?.find(view.revision);
  return found === undefined ? undefined : readVersion(view, found);
}

export function readVersion(view: ReadView, version: KeyVersion): KeyValue {
  const row = view.rows.read(version.main, version.sub);
  assert(
    row.modRevision === version.main,
    () => `the row of revision ${version.main} says it is of ${row.modRevision}`,
  );
  return row;
}

export function readVersionBytes(view: ReadView, version: KeyVersion): Uint8Array {
  return view.rows.readBytes(version.main, version.sub);
}
