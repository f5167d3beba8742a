// Bounds the decoded forms that stored objects keep, which take several times the memory of their JSON.
// An evicted one is decoded again on demand.

/** The most decoded objects that are kept across all watch caches. */
const decodedObjectsMax = 4_096;
/** The same bound for the total size of their JSON. */
export const decodedBytesMax = 16 * 1024 * 1024;
/** A version that is in no watch cache is needed only by a request in flight. */
const passingLimits = { objectsMax: 32, bytesMax: 256 * 1024 };

export interface DecodedHolder {
  readonly sizeBytes: number;
  /** Whether it is the current version in a watch cache. */
  readonly isCurrent: boolean;
  dropDecoded(): void;
}

export class DecodedObjects {
  readonly #current = new Pool({ objectsMax: decodedObjectsMax, bytesMax: decodedBytesMax });
  readonly #passing = new Pool(passingLimits);

  add(object: DecodedHolder): void {
    (object.isCurrent ? this.#current : this.#passing).add(object);
  }

  /** Call it for a version that has left its watch cache. */
  remove(object: DecodedHolder): void {
    this.#current.remove(object);
  }
}

/** Evicts the oldest. The newest stays, however large it is. */
class Pool {
  readonly #limits: { readonly objectsMax: number; readonly bytesMax: number };
  readonly #objects = new Set<DecodedHolder>();
  #sizeBytes = 0;

  constructor(limits: { readonly objectsMax: number; readonly bytesMax: number }) {
    this.#limits = limits;
  }

  add(object: DecodedHolder): void {
    if (this.#objects.has(object)) return;
    this.#sizeBytes += object.sizeBytes;
    for (const oldest of this.#objects) {
      if (this.#objects.size < this.#limits.objectsMax && this.#sizeBytes <= this.#limits.bytesMax) break;
      this.remove(oldest);
    }
    this.#objects.add(object);
  }

  remove(object: DecodedHolder): void {
    if (!this.#objects.delete(object)) return;
    this.#sizeBytes -= object.sizeBytes;
    object.dropDecoded();
  }
}
