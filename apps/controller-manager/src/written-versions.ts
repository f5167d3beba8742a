// Tracks the resourceVersions of a controller's own writes. Until the informer has seen them its cache is stale, and a
// plan based on it would undo or repeat a write.
import { type Informer, type KubeObject, objectKey } from "@triarch/client";

/** The delay before the informer is checked again. */
const recheckMs = 50;
/** After this many checks, the object is assumed to have been created and deleted without the informer seeing it. */
const checksMax = 100;

interface Expected {
  readonly version: number;
  checks: number;
}

/** Bounded by the writes that the informer has not shown yet. */
export class WrittenVersions<T extends KubeObject> {
  readonly #informer: Informer<T>;
  /** Expected versions by reconcile key, then by object key. */
  readonly #keys = new Map<string, Map<string, Expected>>();

  constructor(informer: Informer<T>) {
    this.#informer = informer;
    informer.onChange((event) => {
      const name = objectKey(event.object);
      for (const [key, expected] of this.#keys) {
        const version = expected.get(name)?.version;
        if (version === undefined) continue;
        if (event.type === "deleted" || versionOf(event.object) >= version) expected.delete(name);
        if (expected.size === 0) this.#keys.delete(key);
      }
    });
  }

  remember(key: string, object: T): void {
    const shown = this.#informer.lister.get(objectKey(object));
    if (shown !== undefined && versionOf(shown) >= versionOf(object)) return;
    const expected = this.#keys.get(key) ?? new Map<string, Expected>();
    this.#keys.set(key, expected);
    expected.set(objectKey(object), { version: versionOf(object), checks: 0 });
  }

  /** @returns the milliseconds to wait before planning for `key`, or undefined if the informer has seen every write */
  waitMs(key: string): number | undefined {
    const expected = this.#keys.get(key);
    for (const [name, write] of expected ?? []) {
      write.checks += 1;
      if (write.checks <= checksMax) return recheckMs;
      expected?.delete(name);
    }
    this.#keys.delete(key);
    return undefined;
  }

  forget(key: string): void {
    this.#keys.delete(key);
  }
}

function versionOf(object: KubeObject): number {
  return Number(object.metadata?.resourceVersion ?? 0);
}
