// Rewrites the objects of one resource, a page at a time. An empty patch changes nothing that a client sees, but the
// API server stores the object again if its row has another version or encryption key than a write would have now.
import { ApiError, type KubeClient, type KubeObject, type ResourceRef } from "@triarch/client";
import type { Platform } from "@triarch/platform";
import { hasCode } from "../toolkit/errors.ts";

const pageSize = 100;
/** The pause after each write, which leaves the store to other clients. */
const writeIntervalMs = 10;
const fieldManager = "storage-version-migrator-controller";

/** One pass in key order. It moves past a page only after every object of it is rewritten or gone. */
export class Rewrite {
  readonly #client: KubeClient;
  readonly #timers: Platform["timers"];
  readonly #checkpoint: bigint;
  #continue: string | undefined;
  /** The objects of the pages before `#continue`. */
  #passed = 0;
  #total = 0;
  #remaining = 0;

  /** @param checkpoint a revision after which every write has used the current version and key */
  constructor(client: KubeClient, timers: Platform["timers"], checkpoint: string) {
    this.#client = client;
    this.#timers = timers;
    this.#checkpoint = BigInt(checkpoint);
  }

  /** `REMAINING/TOTAL` */
  get progress(): string {
    return `${this.#remaining}/${this.#total}`;
  }

  /** @returns whether it was the last page. After an error, the next call repeats the page. */
  async nextPage(ref: ResourceRef, signal: AbortSignal): Promise<boolean> {
    const position = this.#continue === undefined ? {} : { continue: this.#continue };
    const page = await this.#client
      .list(ref, { ...position, limit: pageSize, metadataOnly: true, signal })
      .catch((error: unknown) => this.#resumeAfter(error));
    if (page === undefined) return false;
    // kube-apiserver encodes an empty metadata-only list with `items: null`.
    const items = (page.items as readonly KubeObject[] | null) ?? [];
    this.#remaining = items.length + (page.metadata.remainingItemCount ?? 0);
    this.#total = this.#passed + this.#remaining;
    for (const item of items) {
      if (BigInt(item.metadata?.resourceVersion ?? 0) <= this.#checkpoint) await this.#rewrite(ref, item, signal);
      this.#remaining -= 1;
    }
    this.#passed += items.length;
    this.#continue = page.metadata.continue || undefined;
    return this.#continue === undefined;
  }

  /** The list's revision has been compacted. The error's token continues at the same key, in the present. */
  #resumeAfter(error: unknown): undefined {
    if (!(error instanceof ApiError) || error.code !== 410) throw error;
    this.#continue = error.status.metadata?.continue || undefined;
    if (this.#continue === undefined) this.#passed = 0;
    return undefined;
  }

  /** The patch has no precondition, so that no conflict has to be taken for another client's rewrite. */
  async #rewrite(ref: ResourceRef, { metadata }: KubeObject, signal: AbortSignal): Promise<void> {
    const { namespace = "", name = "" } = metadata ?? {};
    try {
      await this.#client.patch(ref, { namespace, name }, {}, { type: "merge", fieldManager });
    } catch (error) {
      // A version that is no longer served gets 404 too, while its objects are still stored.
      const details = error instanceof ApiError ? error.status.details : undefined;
      if (!hasCode(error, 404) || details?.name !== name || details.kind !== ref.resource) throw error;
    }
    await this.#timers.sleep(writeIntervalMs, { signal });
  }
}

/** Whether the API server has rejected an object in a way that a retry does not change. */
export function isRejection(error: unknown): boolean {
  if (!(error instanceof ApiError) || error.code >= 500 || hasCode(error, 401, 408, 409, 429)) return false;
  return error.code !== 404 || error.status.details?.name !== undefined;
}
