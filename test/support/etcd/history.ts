import { prefixEnd, utf8 } from "@triarch/base";
import type { Event } from "@triarch/etcd-proto";
import { rpcs, type EtcdConnection } from "./rpc.ts";

const timeoutMs = 60_000;

/** The events below a prefix between two revisions, as one member has them. Later ones may follow. */
export async function readEvents(
  connection: EtcdConnection,
  prefix: string,
  { from, last }: { readonly from: number; readonly last: number },
): Promise<readonly Event[]> {
  const history: Event[] = [];
  const done = Promise.withResolvers<void>();
  const late = setTimeout(() => done.reject(new Error(`the history up to ${last} did not come`)), timeoutMs);
  const stream = connection.stream(
    rpcs.watch,
    ({ events, header, created, canceled, cancelReason }) => {
      if (canceled) done.reject(new Error(`the watch of the history was cancelled: ${cancelReason}`));
      history.push(...events);
      const reached = events.at(-1)?.kv?.modRevision ?? (created ? 0 : (header?.revision ?? 0));
      if (reached >= last) done.resolve();
    },
    (error) => done.reject(error ?? new Error("the watch of the history ended")),
  );
  try {
    stream.send({ createRequest: watchCreate(prefix, from) });
    stream.send({ progressRequest: {} });
    await done.promise;
  } finally {
    clearTimeout(late);
    stream.destroy();
  }
  return history;
}

export function watchCreate(prefix: string, startRevision: number) {
  const key = utf8(prefix);
  return {
    key,
    rangeEnd: prefixEnd(key),
    startRevision,
    prevKv: true,
    progressNotify: true,
    filters: [],
    watchId: 0,
    fragment: false,
  };
}
