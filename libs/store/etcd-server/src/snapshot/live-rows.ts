import { utf8Text } from "@triarch/base";
import type { BboltReader } from "@triarch/bbolt";
import { KeyValue } from "@triarch/etcd-proto";
import { decodeRevisionKey } from "@triarch/mvcc";

export interface LiveRow {
  readonly key: string;
  /** A view of the file's page: copy it to keep it. */
  readonly value: Uint8Array;
  readonly modRevision: number;
}

/** The newest version of each selected key that is not deleted, in revision order. Cost: two passes; only keys are held. */
export async function* liveRows(reader: BboltReader, select: (key: string) => boolean): AsyncGenerator<LiveRow> {
  const newest = new Map<string, number>();
  let ordinal = 0;
  for await (const rows of reader.rows("key")) {
    for (const [revision, row] of rows) {
      const key = utf8Text(KeyValue.decode(row).key);
      if (decodeRevisionKey(revision)?.tombstone === true) newest.delete(key);
      else if (select(key)) newest.set(key, ordinal);
      ordinal += 1;
    }
  }
  const live = new Set(newest.values());
  if (live.size === 0) return;
  ordinal = 0;
  for await (const rows of reader.rows("key")) {
    for (const [, row] of rows) {
      if (!live.has(ordinal++)) continue;
      const { key, value, modRevision } = KeyValue.decode(row);
      yield { key: utf8Text(key), value, modRevision };
    }
  }
}
