// A selector decodes each object once. A scan yields to the event loop after this many bytes of such objects.
import type { StoredObject } from "./stored-object.ts";
import type { Selection } from "./types.ts";

const decodedBytesPerTurn = 256 * 1024;

/** @returns a function that says whether to pause before the selection is evaluated on an object */
export function decodingSlices(selection: Selection): (object: StoredObject | undefined) => boolean {
  let decodedBytes = 0;
  return (object) => {
    if (object === undefined || object.knowsValuesOf(selection)) return false;
    decodedBytes += object.sizeBytes;
    if (decodedBytes < decodedBytesPerTurn) return false;
    decodedBytes = 0;
    return true;
  };
}
