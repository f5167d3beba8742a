import { EventEmitter, on } from "node:events";
import type { Lease } from "@triarch/apimachinery";
import { ApiError, TransportError, type KubeClient } from "@triarch/client";
import { simulatedTime } from "./simulated-time.ts";

/** One Lease with optimistic concurrency, as an API server keeps it, and the time that its candidates share. */
export function leaseStore() {
  let lease: Lease | undefined;
  let version = 0;
  let reads = 0;
  const changes = new EventEmitter();
  const cut = new Set<string>();
  /** The candidates that are cut off, and whose watches get no events either. */
  const unplugged = new Set<string>();
  /** The candidates whose requests never settle, as with a client that retries forever. */
  const unresponsive = new Set<string>();
  /** The candidates whose updates never settle, while their reads do. */
  const losingWrites = new Set<string>();
  const clientOf = (identity: string): KubeClient => {
    const check = async (): Promise<void> => {
      if (unresponsive.has(identity)) await new Promise(() => undefined);
      if (cut.has(identity) || unplugged.has(identity)) throw new TransportError("cut off", true);
    };
    const keep = (object: Lease): Lease => {
      version += 1;
      lease = { ...object, metadata: { ...object.metadata, resourceVersion: String(version) } };
      changes.emit("change");
      return lease;
    };
    return {
      async *watch(_: unknown, { signal }: { signal: AbortSignal }) {
        const events = on(changes, "change", { signal });
        while ((await events.next()).done !== true) {
          if (!unplugged.has(identity)) yield { type: "MODIFIED", object: lease };
        }
      },
      get: async () => {
        reads += 1;
        await check();
        if (lease === undefined) throw new ApiError(404, { message: "no lease" });
        return lease;
      },
      create: async (_: unknown, object: Lease) => {
        await check();
        if (lease !== undefined) throw new ApiError(409, { message: "exists" });
        return keep(object);
      },
      update: async (_: unknown, object: Lease) => {
        if (losingWrites.has(identity)) await new Promise(() => undefined);
        await check();
        if (object.metadata?.resourceVersion !== lease?.metadata?.resourceVersion)
          throw new ApiError(409, { message: "stale" });
        return keep(object);
      },
    } as unknown as KubeClient;
  };
  return {
    time: simulatedTime(),
    clientOf,
    cut,
    unplugged,
    unresponsive,
    losingWrites,
    reads: () => reads,
    holder: () => lease?.spec?.holderIdentity,
    annotations: () => lease?.metadata?.annotations ?? {},
    transitions: () => lease?.spec?.leaseTransitions,
  };
}
