// A scan yields to the event loop after a bounded amount of work. A selector decodes each object once, and so does the
// first use of a row in another form. After that, an object costs a step and a step for each key that is looked up.
import type { StoredObject } from "./stored-object.ts";
import type { Selection } from "./types.ts";

const decodedPerTurn = 100;
const decodedBytesPerTurn = 256 * 1024;
const stepsPerTurn = 100_000;
/** `"a":"",` is the shortest label. A match looks up no more keys than the object has labels. */
const labelBytesMin = 7;
/** A watch with more keys than this tests its changes in its own slices, and not while they are distributed. */
const eagerKeysMax = 16;

/** @returns a function that says whether to pause before the selection is evaluated on an object */
export function scanSlices(selection: Selection): (object: StoredObject | undefined) => boolean {
  const keyCount = selection.labelSelector?.keyCount ?? 0;
  let [decoded, decodedBytes, steps] = [0, 0, 0];
  return (object) => {
    if (object === undefined) return false;
    steps += 1 + (keyCount <= eagerKeysMax ? keyCount : Math.min(keyCount, object.sizeBytes / labelBytesMin));
    if (!object.knowsValuesOf(selection)) {
      decoded += 1;
      decodedBytes += object.sizeBytes;
    }
    if (decoded < decodedPerTurn && decodedBytes < decodedBytesPerTurn && steps < stepsPerTurn) return false;
    [decoded, decodedBytes, steps] = [0, 0, 0];
    return true;
  };
}

export function isCostly({ labelSelector }: Selection): boolean {
  return (labelSelector?.keyCount ?? 0) > eagerKeysMax;
}
