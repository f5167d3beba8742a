// Recognizes documents with many values without parsing them. Their cost follows their values, not their bytes.

/** Any stage of a request takes a few tens of milliseconds for this many values. */
export const largeValuesMin = 10_000;
/** Writing YAML costs several times as much. */
export const largeYamlValuesMin = 2_500;

const valueStarts = [...Buffer.from(",{[")];

/** It also counts the punctuation in strings, and so may call a cheap document large. */
export function isLargeJson(json: Uint8Array, valuesMin = largeValuesMin): boolean {
  return json.length >= 2 * valuesMin && countValues(json, valuesMin) >= valuesMin;
}

/** An upper estimate, which stops at `valuesMax`. */
export function countValues(json: Uint8Array, valuesMax: number): number {
  const bytes = Buffer.from(json.buffer, json.byteOffset, json.length);
  let values = 0;
  for (const byte of valueStarts) {
    for (let at = bytes.indexOf(byte); at >= 0; at = bytes.indexOf(byte, at + 1)) {
      values += 1;
      if (values >= valuesMax) return values;
    }
  }
  return values;
}
