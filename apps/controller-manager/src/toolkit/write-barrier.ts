// Read-your-writes for a controller. A plan made from a cache that lacks the previous plan's writes would repeat them,
// so the next reconcile waits until the caches have reached the revisions of those writes.
import { labelMapMatcher } from "@triarch/apimachinery";
import { type KubeObject, objectKey, type ResourceRef } from "@triarch/client";
import { isBeingDeleted, uidOf } from "@triarch/reconcile";
import type { ControllerContext } from "../controller.ts";
import { hasCode, ignore, isUnknownOutcome } from "./errors.ts";

/** The barrier opens after this long even if a write never appears, as after a restore to an older revision. */
const waitMaxMs = 300_000;

/** The writes of one reconcile. Every resource written through it must have a shared informer. */
export class WriteBarrier {
  readonly #context: ControllerContext;
  /** Each reports whether a cache shows one write. */
  readonly #checks: (() => boolean)[] = [];
  /** Reads that resolve writes with an unknown outcome, by what they read. */
  readonly #reads = new Map<string, () => Promise<void>>();
  #deadlineMs: number | undefined;

  constructor(context: ControllerContext) {
    this.#context = context;
  }

  /** Records a write of `target`. A request that resolves without an object is a delete. */
  async track<T extends KubeObject | void>(ref: ResourceRef, target: KubeObject, request: Promise<T>): Promise<T> {
    try {
      const written = await request;
      if (written === undefined) this.#expectDeleted(ref, target);
      else this.#expectVersion(ref, written);
      return written;
    } catch (error) {
      // The client repeats idempotent requests, so a conflict may be with this write's own first attempt.
      if (isUnknownOutcome(error) || hasCode(error, 404, 409)) this.#readLater(ref, target);
      throw error;
    }
  }

  /** Whether the caches reflect every write that took effect. */
  async isOpen(): Promise<boolean> {
    for (const [key, read] of this.#reads) {
      await read();
      this.#reads.delete(key);
    }
    while (this.#checks.at(-1)?.() === true) this.#checks.pop();
    const nowMs = this.#context.clock.monotonicMs();
    this.#deadlineMs ??= nowMs + waitMaxMs;
    if (this.#checks.length === 0) return true;
    if (nowMs < this.#deadlineMs) return false;
    this.#context.logger.warn({ waitedMs: waitMaxMs }, "a write did not appear in the cache, continuing without it");
    return true;
  }

  #readLater(ref: ResourceRef, target: KubeObject): void {
    const { reader } = this.#context;
    const { namespace = "", name, labels = {} } = target.metadata ?? {};
    const labelSelector = labelMapMatcher(labels).toString();
    this.#reads.set(`${ref.resource}/${name ?? labelSelector}`, async () => {
      if (name === undefined) {
        const { items } = await reader.list(ref, { namespace, labelSelector, metadataOnly: true });
        for (const item of items) this.#expectVersion(ref, item);
        return;
      }
      const stored = await reader.get(ref, { namespace, name }).catch(ignore(404));
      if (stored === undefined) this.#expectDeleted(ref, target);
      else this.#expectVersion(ref, stored);
    });
  }

  #expectVersion(ref: ResourceRef, object: KubeObject): void {
    const informer = this.#context.informers.get(ref);
    const version = Number(object.metadata?.resourceVersion);
    this.#checks.push(() => Number(informer.resourceVersion) >= version);
  }

  #expectDeleted(ref: ResourceRef, object: KubeObject): void {
    const { lister } = this.#context.informers.get(ref);
    this.#checks.push(() => {
      const cached = lister.get(objectKey(object));
      return cached === undefined || uidOf(cached) !== uidOf(object) || isBeingDeleted(cached);
    });
  }
}
