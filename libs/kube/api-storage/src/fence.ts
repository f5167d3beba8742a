// A fenced write is conditional on a second object. The fence is evaluated on one revision of that object, and the
// store's transaction compares that revision, so no change can come between the two.
import type { WriteGuard, WriteOutcome } from "@triarch/etcd-server";
import type { Caches } from "./caches.ts";
import { StorageError } from "./errors.ts";
import { storeKey } from "./keys.ts";
import type { Fence } from "./types.ts";

/** Each attempt after the first means that the fence's object changed, as a Lease does when it is renewed. */
const attemptsMax = 8;

/**
 * Runs `write`, and retries it if it failed only because its guard was outdated.
 *
 * @param condition.expectedModRevision the expected revision of the key that is written
 * @throws StorageError "fenced" | "conflict"
 */
export async function writeFenced(
  caches: Caches,
  condition: { readonly fence: Fence | undefined; readonly expectedModRevision: number },
  write: (guard: WriteGuard | undefined) => Promise<WriteOutcome>,
): Promise<WriteOutcome> {
  const { fence, expectedModRevision } = condition;
  if (fence === undefined) return write(undefined);
  const cache = caches.of(fence.resource);
  const key = storeKey(fence.resource, fence.key);
  let object = cache.get(fence.key);
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    if (attempt > 0 || object === undefined || !fence.allows(object)) object = await caches.latest(cache, fence.key);
    if (object === undefined || !fence.allows(object)) throw new StorageError({ code: "fenced" });
    const outcome = await write({ key, modRevision: object.modRevision });
    if (outcome.kind !== "conflict" || (outcome.current?.modRevision ?? 0) !== expectedModRevision) return outcome;
  }
  throw new StorageError({ code: "conflict" });
}
