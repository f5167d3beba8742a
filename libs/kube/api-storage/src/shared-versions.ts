// Versions that are not in a watch cache, for as long as a response holds them. Without this, each unread list of an
// earlier revision would have its own copy.
import type { StoredObject } from "./stored-object.ts";

/** For a smaller object, the entry would cost about as much as a copy. */
const sharedBytesMin = 4 * 1024;

export class SharedVersions {
  readonly #byId = new Map<string, WeakRef<StoredObject>>();
  readonly #collected = new FinalizationRegistry<string>((id) => {
    if (this.#byId.get(id)?.deref() === undefined) this.#byId.delete(id);
  });

  of(row: { readonly key: string; readonly modRevision: number }, read: () => StoredObject): StoredObject {
    const id = `${row.modRevision}${row.key}`;
    const known = this.#byId.get(id)?.deref();
    if (known !== undefined) return known;
    const object = read();
    if (object.sizeBytes < sharedBytesMin) return object;
    this.#byId.set(id, new WeakRef(object));
    this.#collected.register(object, id);
    return object;
  }
}
