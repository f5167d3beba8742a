// Numbers of JSON as Go reads and writes them: whole ones have 64 bits, all others are floating.

const wholeBound = 2 ** 63;

/** Is it whole for Go? What doesn't fit 64 bits is read as a fraction. */
export function isGoInteger(value: number | bigint): boolean {
  if (typeof value === "bigint") return true;
  return Number.isInteger(value) && value >= -wholeBound && value < wholeBound;
}

/** A floating number as Go's `%v` writes it: `1.5`, `1e+20`. */
export function doubleText(value: number): string {
  if (!Number.isFinite(value)) return Number.isNaN(value) ? "NaN" : value > 0 ? "+Inf" : "-Inf";
  const size = Math.abs(value);
  if (size !== 0 && (size >= 1e6 || size < 1e-4)) {
    return value.toExponential().replace(/e([+-])(\d)$/, "e$10$2");
  }
  return Object.is(value, -0) ? "-0" : String(value);
}
