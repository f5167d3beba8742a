// The servers' last decision on the release that they present. It is no API object, and earlier releases ignore it.
import { parseUntrustedJson, utf8, utf8Text } from "@triarch/base";
import type { StoreClient } from "@triarch/etcd-server";

const key = "/triarch/served-release";
const formatVersion = 1;

export interface ReleaseRecord {
  /** Undefined if the record is absent or unusable. The evidence then replaces it. */
  readonly minor: number | undefined;
  readonly modRevision: number;
}

/** It reads this member's own state, so it needs no quorum. */
export async function readReleaseRecord(store: StoreClient): Promise<ReleaseRecord> {
  const [row] = (await store.get(key, { serializable: true })).rows;
  return { minor: row && minorIn(row.value), modRevision: row?.modRevision ?? 0 };
}

/** It does nothing if another server has replaced `read`. */
export async function writeReleaseRecord(store: StoreClient, minor: number, read: ReleaseRecord): Promise<void> {
  const value = utf8(JSON.stringify({ formatVersion, minor }));
  await store.put({ key, value, expectedModRevision: read.modRevision, reserve: "control" });
}

function minorIn(value: Uint8Array): number | undefined {
  try {
    const record = parseUntrustedJson(utf8Text(value)) as {
      readonly formatVersion?: unknown;
      readonly minor?: unknown;
    };
    return record.formatVersion === formatVersion && typeof record.minor === "number" ? record.minor : undefined;
  } catch {
    return undefined;
  }
}
