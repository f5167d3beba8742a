import { randomBytes } from "node:crypto";
import { utf8 } from "@triarch/base";
import { TxnRequest } from "@triarch/etcd-proto";
import type { BenchCluster } from "./clusters.ts";

const connectionCount = 6;
const keysPerTransaction = 100;
const valueBytes = 1_000;

/** The keys of `fill` are in this range. */
export const filledRange = { key: utf8("held/"), rangeEnd: utf8("held0") };

/** Writes `count` keys of 1 kB. As in a cluster, their order is not that of their revisions, and half of a value is random. */
export async function fill(cluster: BenchCluster, count: number): Promise<void> {
  const connections = await cluster.connections(connectionCount);
  let written = 0;
  await Promise.all(
    connections.map(async (connection) => {
      while (written < count) {
        const success = Array.from({ length: Math.min(keysPerTransaction, count - written) }, () => putOf(written++));
        await connection.unary("/etcdserverpb.KV/Txn", TxnRequest.encode({ success }));
      }
    }),
  ).finally(() => Promise.all(connections.map((connection) => connection.close())));
}

function putOf(n: number): { readonly requestPut: { readonly key: Uint8Array; readonly value: Uint8Array } } {
  const random = randomBytes(valueBytes / 4).toString("hex");
  return { requestPut: { key: utf8(`held/${random.slice(0, 8)}-${n}`), value: utf8(random.padEnd(valueBytes, "z")) } };
}
