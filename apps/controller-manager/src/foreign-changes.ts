// Detects changes that other clients make to objects that a controller writes. The controller's own writes also arrive
// as events, and must not trigger another reconcile.
import { type Informer, type KubeObject, objectKey, type WorkQueue } from "@triarch/client";

/** An object that another client changed is reconciled after this delay, which batches several changes. */
const foreignChangeDelayMs = 1_000;
const separator = "#";
const removed = "removed";

/**
 * Queues a delayed marker for each event. By the time the marker is due, the response to any write of our own has
 * arrived, so `due` can recognize that write. Holds at most one entry per object.
 */
export class ForeignChanges<T extends KubeObject> {
  readonly #informer: Informer<T>;
  /** The versions that we last wrote, or `removed` for a deleted object that the informer still shows. */
  readonly #written = new Map<string, string>();

  /** @param ownerKey the key to reconcile for an object, or undefined if the controller does not manage it */
  constructor(informer: Informer<T>, queue: () => WorkQueue, ownerKey: (object: T) => string | undefined) {
    this.#informer = informer;
    informer.onChange((event) => {
      const key = ownerKey(event.object);
      const name = objectKey(event.object);
      if (event.type === "deleted") {
        const byUs = this.#written.get(name) === removed;
        this.#written.delete(name);
        if (byUs) return;
      }
      const version = event.type === "deleted" ? removed : (event.object.metadata?.resourceVersion ?? "");
      if (key !== undefined) queue().addAfter([key, name, version].join(separator), foreignChangeDelayMs);
    });
  }

  wrote(object: T): void {
    this.#written.set(objectKey(object), object.metadata?.resourceVersion ?? "");
  }

  removes(object: T): void {
    this.#written.set(objectKey(object), removed);
  }

  /**
   * @param item an item from the queue: a key or a marker
   * @returns the key to reconcile, or undefined if the change was our own or is outdated
   */
  due(item: string): string | undefined {
    const [key = "", name = "", version] = item.split(separator);
    if (version === undefined) return key;
    const shown = this.#informer.lister.get(name)?.metadata?.resourceVersion ?? removed;
    return shown === version && this.#written.get(name) !== version ? key : undefined;
  }
}
