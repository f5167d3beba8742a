// Tracks the serving servers. Each keeps a record attached to its own lease. When a server dies, its lease expires, and
// the others remove its address from the `kubernetes` service within seconds. As in Kubernetes, the records are at
// `/registry/masterleases/ADDRESS`. They are not API objects, and are written directly to the store.
import type { StoreClient } from "@triarch/etcd-server";
import { utf8 } from "@triarch/base";

export const serverLeasePrefix = "/registry/masterleases/";
/** A dead server's address is removed at most this long after its last renewal, plus one reconciliation period. */
export const serverLeaseTtlSeconds = 6;

export interface ServerLeases {
  /** Records that this server is serving. Call it again well within the TTL. */
  renew(): Promise<void>;
  /** Addresses of all servers that serve, in byte order. */
  list(): Promise<readonly string[]>;
  /** Deletes this server's record during a graceful stop. */
  remove(): Promise<void>;
}

/** Writes that lose a race are tried again at the next renewal. */
export function serverLeases(store: StoreClient, address: string): ServerLeases {
  const key = serverLeasePrefix + address;
  const value = utf8(
    JSON.stringify({ kind: "Endpoints", apiVersion: "v1", metadata: {}, subsets: [{ addresses: [{ ip: address }] }] }),
  );
  const currentRevision = async (): Promise<number> => (await store.get(key)).rows[0]?.modRevision ?? 0;
  let heldLeaseId: bigint | undefined;
  return {
    renew: async () => {
      const [record] = (await store.get(key)).rows;
      // A keep-alive needs no log entry, so an idle server writes nothing to disk.
      if (record !== undefined && record.leaseId === heldLeaseId && (await store.leaseKeepAlive?.(heldLeaseId))) return;
      const leaseId = await store.leaseGrant(serverLeaseTtlSeconds);
      await store.put({ key, value, expectedModRevision: await currentRevision(), leaseId });
      heldLeaseId = leaseId;
    },
    list: async () => {
      const { rows } = await store.list(serverLeasePrefix);
      return rows.map((row) => row.key.slice(serverLeasePrefix.length));
    },
    remove: async () => {
      const expectedModRevision = await currentRevision();
      if (expectedModRevision > 0) await store.delete({ key, expectedModRevision });
    },
  };
}
