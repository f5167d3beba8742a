/**
 * Validates the rows of a snapshot file. The checksum and the B+tree structure show only that the file is intact, not
 * that its rows can be served.
 */
import { utf8Text } from "@triarch/base";
import { BboltError, type BboltReader, type Row } from "@triarch/bbolt";
import { KeyValue } from "@triarch/etcd-proto";
import { decodeLeaseRow } from "@triarch/lease";
import { decodeRevisionKey } from "@triarch/mvcc";
import { pause } from "../server/pause.ts";

const rowsPerPause = 1_000;

export interface CheckedRows {
  /** The revision of the last row, or the compact revision if that is higher. */
  readonly revision: number;
  /** The number of rows in the bucket `key`. */
  readonly rows: number;
}

/** Receives every version of every key, oldest first. The value is a view; a deletion has none. */
export type RowVisitor = (key: string, value: Uint8Array | undefined) => void;

/** Receives the rows of every bucket in the file's order, after they were validated and visited. */
export type RowSink = (bucket: string, rows: readonly Row[]) => Promise<void>;

/**
 * Reads every bucket to its end.
 * @param compactRevision -1 if the store was never compacted
 * @throws BboltError "corrupt"
 */
export async function checkRows(
  reader: BboltReader,
  compactRevision: number,
  visit?: RowVisitor,
  sink?: RowSink,
): Promise<CheckedRows> {
  let revision = Math.max(1, compactRevision);
  let count = 0;
  let sincePause = 0;
  for (const bucket of reader.bucketNames) {
    for await (const rows of reader.rows(bucket)) {
      for (const [key, value] of rows) {
        if (bucket === "lease") checkLease(key, value);
        if (bucket !== "key") continue;
        const main = checkKeyRow(key, value, visit);
        // Each write leaves a row, and a compaction removes none after its own revision.
        if (main > revision + 1) throw corrupt(key, `revisions ${revision + 1} to ${main - 1} are missing before it`);
        revision = Math.max(revision, main);
        count += 1;
      }
      await sink?.(bucket, rows);
      sincePause += rows.length;
      if (sincePause < rowsPerPause) continue;
      sincePause = 0;
      await pause();
    }
  }
  return { revision, rows: count };
}

/** @returns the row's main revision */
function checkKeyRow(key: Uint8Array, value: Uint8Array, visit: RowVisitor | undefined): number {
  const at = decodeRevisionKey(key);
  if (at === undefined || at.main < 1) throw corrupt(key, "its key is no revision");
  const kv = decoded(key, () => KeyValue.decode(value));
  if (kv.key.length === 0) throw corrupt(key, "it names no key");
  visit?.(utf8Text(kv.key), at.tombstone ? undefined : kv.value);
  if (at.tombstone) return at.main;
  if (kv.modRevision !== at.main) throw corrupt(key, `it says that it is of revision ${kv.modRevision}`);
  if (kv.createRevision < 1 || kv.createRevision > at.main || kv.version < 1) {
    throw corrupt(key, `created at ${kv.createRevision}, version ${kv.version}: no key has that`);
  }
  return at.main;
}

function checkLease(key: Uint8Array, value: Uint8Array): void {
  const lease = decoded(key, () => decodeLeaseRow({ key, value }));
  if (lease.id === 0n || lease.ttlSeconds < 0) throw corrupt(key, "no lease has such an id or time to live");
}

function decoded<T>(key: Uint8Array, decode: () => T): T {
  try {
    return decode();
  } catch (error) {
    throw corrupt(key, error instanceof Error ? error.message : String(error));
  }
}

function corrupt(key: Uint8Array, what: string): BboltError {
  return new BboltError("corrupt", `row ${key.subarray(0, 32).toHex()}: ${what}`);
}
