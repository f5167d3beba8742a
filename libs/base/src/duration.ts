// Durations in Go's notation, which Kubernetes and etcd use in flags, fields and CEL: "1h30m", "-1.5s".

const nanosPerMs = 1_000_000n;
const goUnits: ReadonlyMap<string, bigint> = new Map([
  ["ns", 1n],
  ["us", 1_000n],
  ["\u00b5s", 1_000n],
  ["\u03bcs", 1_000n],
  ["ms", nanosPerMs],
  ["s", 1_000n * nanosPerMs],
  ["m", 60_000n * nanosPerMs],
  ["h", 3_600_000n * nanosPerMs],
]);
const settingUnits: ReadonlyMap<string, bigint> = new Map([...goUnits, ["d", 86_400_000n * nanosPerMs]]);
const lengthMax = 100;

/**
 * Parses what Go's `time.ParseDuration` accepts.
 * @returns nanoseconds, or undefined if the string is malformed, over 100 characters long or outside int64
 */
export function parseGoDurationNanos(input: string): bigint | undefined {
  const unsigned = input.replace(/^[+-]/, "");
  const magnitude = unsigned === "0" ? 0n : sumOfTerms(unsigned, goUnits);
  if (magnitude === undefined) return undefined;
  const nanos = input.startsWith("-") ? -magnitude : magnitude;
  return BigInt.asIntN(64, nanos) === nanos ? nanos : undefined;
}

/**
 * Parses the duration of a flag or setting: Go's units plus days, without a sign ("90s", "5m30s", "7d").
 * @returns milliseconds, or undefined if the string is malformed
 */
export function parseDurationMs(input: string): number | undefined {
  const nanos = sumOfTerms(input, settingUnits);
  return nanos === undefined ? undefined : Number(nanos / nanosPerMs) + Number(nanos % nanosPerMs) / 1e6;
}

function sumOfTerms(input: string, units: ReadonlyMap<string, bigint>): bigint | undefined {
  if (input === "" || input.length > lengthMax) return undefined;
  let nanos = 0n;
  let consumed = 0;
  for (const [term, whole = "", fraction = "", unit = ""] of input.matchAll(/(\d*)(?:\.(\d*))?([^\d.]+)/gy)) {
    const size = units.get(unit);
    if (size === undefined || whole + fraction === "") return undefined;
    nanos += (BigInt(whole + fraction) * size) / 10n ** BigInt(fraction.length);
    consumed += term.length;
  }
  return consumed === input.length ? nanos : undefined;
}
