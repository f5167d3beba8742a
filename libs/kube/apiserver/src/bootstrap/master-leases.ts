// Tracks the serving masters. Each keeps a record attached to its own lease. When a master dies, its lease expires, and
// the others remove its address from the `kubernetes` service within seconds. As in Kubernetes, the records are at
// `/registry/masterleases/ADDRESS`. They are not API objects, and are written directly to the store.
import type { StoreClient } from "@triarch/etcd-server/internal";
import { utf8 } from "@triarch/base";

export const masterLeasePrefix = "/registry/masterleases/";
/** A dead master's address is removed at most this long after its last renewal, plus one reconciliation period. */
export const masterLeaseTtlSeconds = 6;

export interface MasterLeases {
  /** Records that this master is serving. Call it again well within the TTL. */
  renew(): Promise<void>;
  /** Addresses of all masters that serve, in byte order. */
  list(): Promise<readonly string[]>;
  /** Deletes this master's record during a graceful stop. */
  remove(): Promise<void>;
}

/** Writes that lose a race are tried again at the next renewal. */
export function masterLeases(store: StoreClient, address: string): MasterLeases {
  const key = masterLeasePrefix + address;
  const value = utf8(
    JSON.stringify({ kind: "Endpoints", apiVersion: "v1", metadata: {}, subsets: [{ addresses: [{ ip: address }] }] }),
  );
  const currentRevision = async (): Promise<number> => (await store.get(key)).rows[0]?.modRevision ?? 0;
  let heldLeaseId: bigint | undefined;
  return {
    renew: async () => {
      const [record] = (await store.get(key)).rows;
      // A keep-alive needs no log entry, so an idle master writes nothing to disk.
      if (record !== undefined && record.leaseId === heldLeaseId && (await store.leaseKeepAlive?.(heldLeaseId))) return;
      const leaseId = await store.leaseGrant(masterLeaseTtlSeconds);
      await store.put({ key, value, expectedModRevision: await currentRevision(), leaseId });
      heldLeaseId = leaseId;
    },
    list: async () => {
      const { rows } = await store.list(masterLeasePrefix);
      return rows.map((row) => row.key.slice(masterLeasePrefix.length));
    },
    remove: async () => {
      const expectedModRevision = await currentRevision();
      if (expectedModRevision > 0) await store.delete({ key, expectedModRevision });
    },
  };
}
