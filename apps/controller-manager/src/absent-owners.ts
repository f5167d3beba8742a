// Caches the uids of owners that the API reported as absent. A uid is never reused, so entries never go stale, and a
// thousand dependents of one owner cost one request.
import type { ResourceRef } from "@triarch/client";

/** Beyond this, the oldest entry is evicted. */
const absentOwnersMax = 500;

export interface OwnerCoordinates {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
}

export class AbsentOwners {
  readonly #known = new Set<string>();

  has(ref: ResourceRef, owner: OwnerCoordinates): boolean {
    return this.#known.has(keyOf(ref, owner));
  }

  add(ref: ResourceRef, owner: OwnerCoordinates): void {
    this.#known.add(keyOf(ref, owner));
    for (const oldest of this.#known) {
      if (this.#known.size <= absentOwnersMax) return;
      this.#known.delete(oldest);
    }
  }
}

function keyOf(ref: ResourceRef, { namespace, name, uid }: OwnerCoordinates): string {
  return [ref.group, ref.resource, namespace, name, uid].join("/");
}
