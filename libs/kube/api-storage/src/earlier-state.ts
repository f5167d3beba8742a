// The objects of a resource as they were at an earlier revision, from the current ones and the changes since.
import type { StoredObject } from "./stored-object.ts";
import type { CacheEvent } from "./watch-events.ts";

/**
 * @param current of the namespace, in key order. An empty namespace is all of them
 * @param changes all of the resource after `revision`
 * Cost: O(current + changes × log changes).
 */
export function earlierState(
  current: readonly StoredObject[],
  changes: readonly CacheEvent[],
  { namespace, revision }: { readonly namespace: string; readonly revision: number },
): readonly StoredObject[] {
  // Only an object's first change after the revision replaces a version from before it.
  const replaced = changes
    .flatMap(({ previous }) => previous ?? [])
    .filter((object) => object.modRevision <= revision && (namespace === "" || object.namespace === namespace))
    .sort((left, right) => (precedes(left, right) ? 1 : -1));
  const objects: StoredObject[] = [];
  for (const object of current) {
    if (object.modRevision > revision) continue;
    for (let last = replaced.at(-1); last !== undefined && precedes(last, object); last = replaced.at(-1)) {
      objects.push(last);
      replaced.pop();
    }
    objects.push(object);
  }
  return objects.concat(replaced.reverse());
}

/** The order of the store's keys. */
function precedes(left: StoredObject, right: StoredObject): boolean {
  return left.namespace === right.namespace ? left.name < right.name : `${left.namespace}/` < `${right.namespace}/`;
}
