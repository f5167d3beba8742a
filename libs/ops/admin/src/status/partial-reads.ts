// Keeps a read that is forbidden or fails from hiding the rest of the status, and from passing for a healthy result.
import { hasStatus } from "@triarch/cluster-api";
import { messageOf } from "@triarch/reporting";
import type { StatusProblem } from "../cluster/problem.ts";

export class PartialReads {
  /** What the user may not read, and what exceeds a limit. */
  readonly unknown: string[] = [];
  readonly failures: StatusProblem[] = [];

  /** @returns undefined if the read is forbidden */
  async ifAllowed<T>(what: string, read: Promise<T>): Promise<T | undefined> {
    try {
      return await read;
    } catch (error) {
      if (!hasStatus(error, 403)) throw error;
      this.unknown.push(what);
      return undefined;
    }
  }

  /** @returns undefined if the read is forbidden or fails */
  ifPossible<T>(what: string, read: Promise<T>): Promise<T | undefined> {
    return this.ifAllowed(what, read).catch((error: unknown) => {
      const message = `cannot read ${what}: ${messageOf(error)}`;
      this.failures.push({ code: "readFailed", subject: "status", message });
      return undefined;
    });
  }
}

const readsInFlightMax = 8;

/** Keeps the order. A burst of requests would fill the API server's queue for this user. */
export async function readEach<Item, Result>(
  items: readonly Item[],
  read: (item: Item) => Promise<Result>,
): Promise<readonly Result[]> {
  const results: Result[] = [];
  for (let start = 0; start < items.length; start += readsInFlightMax)
    results.push(...(await Promise.all(items.slice(start, start + readsInFlightMax).map(read))));
  return results;
}
