import type { MessagePort } from "node:worker_threads";
import { assert } from "@triarch/base";
import type { EtcdServer } from "../server/etcd-server.ts";
import { spaceReserves } from "../store-client.ts";
import { BatchReader, frame } from "./frames.ts";
import { Outbox } from "./outbox.ts";
import { SendWindow } from "./send-window.ts";
import { readGuard, toJson, writeOptionalRow } from "./rows.ts";
import { ServedWatches } from "./served-watches.ts";
import { storeFailure } from "./store-failure.ts";
import { sendList, deleteAt, getRow, putAt } from "./store-requests.ts";

/** Bytes sent but not yet acknowledged. Beyond this, watches and lists wait, while other responses are still sent. */
export const untakenBytesMax = 32 * 1024 * 1024;

export interface ServedStore {
  /** Notifies the client that the store is stopping and closes the port. It does not close the server. */
  close(): void;
}

/**
 * The store thread's end of the bridge: serves the requests of one `connectStore` client from `server`. The requests of
 * a batch are started together and in order, so their writes form one Raft proposal batch.
 */
export function serveStore(port: MessagePort, server: EtcdServer): ServedStore {
  const window = new SendWindow(untakenBytesMax);
  const outbox: Outbox = new Outbox(port, {
    beforeSend: (writer) => watches.writeProgress(writer),
    onSent: (sizeBytes) => window.use(sizeBytes),
  });
  const watches = new ServedWatches(server, outbox, window);
  let closed = false;

  const reportFailure = (id: number, work: Promise<void>): void => {
    work.catch((error: unknown) => {
      if (!closed) outbox.writer.frame(frame.failure, id).text(toJson(storeFailure(error)));
    });
  };

  const dispatch = (kind: number, id: number, reader: BatchReader): void => {
    switch (kind) {
      case frame.put: {
        const request = {
          key: reader.bytes(),
          expected: reader.number(),
          lease: reader.bigint(),
          value: reader.bytes(),
          reserve: spaceReserves[reader.byte() - 1],
          marginBytes: reader.number(),
          guard: readGuard(reader),
        };
        return reportFailure(id, reply(putAt(server, request)));
      }
      case frame.delete: {
        const request = { key: reader.bytes(), expected: reader.number(), guard: readGuard(reader) };
        return reportFailure(id, reply(deleteAt(server, request)));
      }
      case frame.get: {
        const request = { key: reader.bytes(), revision: reader.number(), serializable: reader.byte() === 1 };
        return reportFailure(id, getRow(server, request, id, outbox));
      }
      case frame.list: {
        const prefix = reader.bytes();
        const revision = reader.number();
        const limit = reader.number();
        const bytesMax = reader.number();
        const flags = reader.byte();
        const startAfter = reader.byte() === 1 ? reader.bytes() : undefined;
        const serializable = (flags & 1) !== 0;
        const countOnly = (flags & 2) !== 0;
        const countsAll = (flags & 4) === 0;
        const options = { revision, limit, bytesMax, serializable, countOnly, countsAll };
        return reportFailure(id, sendList(server, { ...options, prefix, startAfter }, id, outbox, window));
      }
      case frame.readBarrier:
        return reportFailure(
          id,
          server.readBarrier().then((revision) => void outbox.writer.frame(frame.revision, id).number(revision)),
        );
      case frame.leaseGrant: {
        const granted = server.leaseGrant({ id: 0n, ttl: reader.number() });
        return reportFailure(
          id,
          granted.then((lease) => void outbox.writer.frame(frame.leaseId, id).bigint(BigInt.asUintN(64, lease.id))),
        );
      }
      case frame.leaseKeepAlive: {
        const renewed = server.leaseKeepAlive({ id: BigInt.asIntN(64, reader.bigint()) });
        return reportFailure(
          id,
          renewed.then(({ ttl }) => void outbox.writer.frame(frame.json, id).text(toJson(ttl > 0))),
        );
      }
      case frame.compact: {
        const compacted = server.compact({ revision: reader.number(), physical: false });
        return reportFailure(
          id,
          compacted.then(() => void outbox.writer.frame(frame.done, id)),
        );
      }
      case frame.status:
        outbox.writer.frame(frame.json, id).text(toJson(server.storeStatus()));
        return;
      case frame.handOver:
        return reportFailure(
          id,
          server.handOverLeadership().then(() => void outbox.writer.frame(frame.done, id)),
        );
      case frame.watch:
        return watches.open(id, {
          prefix: reader.bytes(),
          startRevision: reader.number(),
          prevKv: reader.byte() === 1,
        });
      case frame.unwatch:
        return watches.close(id);
      case frame.ack:
        return window.release(id);
      default:
        assert(false, `bridge: unknown frame ${kind}`);
    }

    async function reply(write: ReturnType<typeof putAt>): Promise<void> {
      const { kind: outcome, revision, row } = await write;
      writeOptionalRow(outbox.writer.frame(frame[outcome], id).number(revision), row);
    }
  };

  const close = (): void => {
    if (closed) return;
    closed = true;
    watches.closeAll();
    window.close();
    outbox.writer.frame(frame.stopped, 0);
    outbox.close();
    port.close();
  };

  port.on("message", (batch: Uint8Array<ArrayBuffer>) => {
    const reader = new BatchReader(batch);
    while (!reader.done && !closed) dispatch(reader.byte(), reader.number(), reader);
  });
  port.on("close", close);
  return { close };
}
