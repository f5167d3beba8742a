// Kubernetes quantities: `100m`, `1.5Gi`, `1e3`. A quantity is an exact decimal, kept as bigint × 10^-9 (nothing finer
// is stored; what is finer is rounded up, away from zero) with the notation it was written in, so that it prints in
// that notation: `1024Mi` as `1Gi`, `1000m` as `1`.

import { remembered } from "../meta/remembered.ts";

export type QuantityFormat = "decimalSI" | "binarySI" | "decimalExponent";

export interface Quantity {
  /** Value in units of 10^-9. */
  readonly nanos: bigint;
  readonly format: QuantityFormat;
}

/** Text that is no quantity; `message` is Kubernetes' sentence. */
export class QuantityError extends Error {
  override readonly name = "QuantityError";
}

const nano = 1_000_000_000n;
/** Sign, whole, fraction, suffix. As in Kubernetes digits may be missing: `Gi` is nothing. */
const quantityPattern = /^([+-]?)(\d*)(?:\.(\d*))?([eEinumkKMGTP]+[+-]?\d*|[+-]\d*)?$/;
const binaryShifts = ["", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei"];
const decimalSuffixes = new Map([
  [-9, "n"],
  [-6, "u"],
  [-3, "m"],
  [0, ""],
  [3, "k"],
  [6, "M"],
  [9, "G"],
  [12, "T"],
  [15, "P"],
  [18, "E"],
]);
const decimalExponents = new Map([...decimalSuffixes].map(([exponent, suffix]) => [suffix, exponent]));
/** Larger values in binary notation are cut to this, as Kubernetes does. */
const maxNanos = ((1n << 63n) - 1n) * nano;
/** What is larger in other notations is cut to this: the bound keeps hostile exponents cheap. */
const maxDecimalNanos = 10n ** 39n * nano;
/** A power of ten past this is cut anyway. */
const exponentMax = 60;
const textLengthMax = 256;

export const zeroQuantity: Quantity = { nanos: 0n, format: "decimalSI" };

/** Amounts that are remembered, each way they are asked for. */
const knownAmountsMax = 4096;

/** @throws QuantityError on text that is no quantity. Cost: a look into a map for an amount that has come before. */
export const parseQuantity: (text: string) => Quantity = remembered(knownAmountsMax, readQuantity);

interface Parts {
  readonly negative: boolean;
  /** Without leading zeros, and `0` where nothing is left of it. */
  readonly whole: string;
  readonly fraction: string;
  /** Of two in binary notation, of ten in the others. */
  readonly exponent: number;
  readonly format: QuantityFormat;
}

/** @throws QuantityError */
function partsOf(text: string): Parts {
  const parts = text !== "" && text.length <= textLengthMax ? quantityPattern.exec(text) : null;
  if (parts === null) throw new QuantityError(quantityErrorText);
  const [, sign, whole = "", fraction = "", suffix = ""] = parts;
  const scale = scaleOf(suffix);
  if (scale === undefined) throw new QuantityError("unable to parse quantity's suffix");
  const noDigits = whole + fraction === "";
  if (noDigits && (scale.exponent < -9 || (scale.format === "binarySI" && scale.exponent > 40))) {
    throw new QuantityError("unable to parse numeric part of quantity");
  }
  return { negative: sign === "-", whole: whole.replace(/^0+/, "") || "0", fraction, ...scale };
}

function scaleOf(suffix: string): Pick<Parts, "exponent" | "format"> | undefined {
  const decimal = decimalExponents.get(suffix);
  if (decimal !== undefined) return { exponent: decimal, format: "decimalSI" };
  const shift = binaryShifts.indexOf(suffix);
  if (shift > 0) return { exponent: 10 * shift, format: "binarySI" };
  return /^[eE][+-]?\d+$/.test(suffix) ? { exponent: Number(suffix.slice(1)), format: "decimalExponent" } : undefined;
}

function readQuantity(text: string): Quantity {
  const { negative, whole, fraction, exponent, format } = partsOf(text);
  const digits = BigInt(whole + fraction);
  const binary = format === "binarySI";
  const nanos = binary
    ? scaleUp(digits << BigInt(exponent), 9 - fraction.length)
    : scaleUp(digits, 9 + exponent - fraction.length);
  const max = binary ? maxNanos : maxDecimalNanos;
  const bounded = nanos > max ? max : nanos;
  return { nanos: negative ? -bounded : bounded, format };
}

const quantityErrorText = "quantities must match the regular expression '^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'";

export const isQuantity: (text: string) => boolean = remembered(knownAmountsMax, (text) => {
  try {
    partsOf(text);
    return true;
  } catch (error) {
    if (error instanceof QuantityError) return false;
    throw error;
  }
});

/** The text that stands for this value: no fraction, the largest suffix that needs none. */
export function quantityText(quantity: Quantity): string {
  const { nanos, format } = quantity;
  if (nanos === 0n) return "0";
  const sign = nanos < 0n ? "-" : "";
  const size = nanos < 0n ? -nanos : nanos;
  // Below 1024 and with fractions, binary notation has nothing to offer.
  if (format === "binarySI" && size >= 1024n * nano && size % nano === 0n) {
    let value = size / nano;
    let shift = 0;
    while (value % 1024n === 0n && shift < binaryShifts.length - 1) {
      value /= 1024n;
      shift++;
    }
    return `${sign}${value}${binaryShifts[shift] ?? ""}`;
  }
  let value = size;
  let exponent = -9;
  while (value % 1000n === 0n && (exponent < 18 || format === "decimalExponent")) {
    value /= 1000n;
    exponent += 3;
  }
  if (format === "decimalExponent") return `${sign}${value}${exponent === 0 ? "" : `e${exponent}`}`;
  return `${sign}${value}${decimalSuffixes.get(exponent) ?? ""}`;
}

/**
 * `canonicalQuantity("1024Mi")` is `1Gi`. What Kubernetes takes for canonical at a glance stays as it is written, so
 * `1.500` and `01Gi` do. @throws QuantityError
 */
export const canonicalQuantity: (text: string) => string = remembered(knownAmountsMax, (text) =>
  staysAsWritten(text) ? text : quantityText(parseQuantity(text)),
);

function staysAsWritten(text: string): boolean {
  if (text === "0") return true;
  const { whole, fraction, exponent, format } = partsOf(text);
  const digits = whole + fraction;
  if (format === "binarySI") {
    const isShort = digits.length + Math.floor((exponent * 3) / 10) < 15;
    return fraction === "" && isShort && Number(digits) % 8 !== 0;
  }
  const scale = exponent - fraction.length;
  return digits.length <= 18 && scale >= -9 && scale % 3 === 0 && !digits.startsWith("0") && !digits.endsWith("000");
}

/** Negative, zero or positive, as for `sort`. */
export function compareQuantities(left: Quantity, right: Quantity): number {
  return left.nanos < right.nanos ? -1 : left.nanos > right.nanos ? 1 : 0;
}

/** The sum keeps the left notation, unless left is zero. */
export function addQuantities(left: Quantity, right: Quantity): Quantity {
  return { nanos: left.nanos + right.nanos, format: left.nanos === 0n ? right.format : left.format };
}

export function subtractQuantities(left: Quantity, right: Quantity): Quantity {
  return { nanos: left.nanos - right.nanos, format: left.nanos === 0n ? right.format : left.format };
}

/** Whole units, rounded up: what a scheduler counts bytes in. */
export function quantityValue(quantity: Quantity): bigint {
  return divideUp(quantity.nanos, nano);
}

/** Thousandths, rounded up: what CPU is counted in. */
export function quantityMilliValue(quantity: Quantity): bigint {
  return divideUp(quantity.nanos, 1_000_000n);
}

function scaleUp(value: bigint, exponent: number): bigint {
  if (exponent >= 0) return value === 0n ? 0n : value * 10n ** BigInt(Math.min(exponent, exponentMax));
  return divideUp(value, 10n ** BigInt(Math.min(-exponent, textLengthMax + exponentMax)));
}

/** Away from zero, as Kubernetes rounds. */
function divideUp(value: bigint, divisor: bigint): bigint {
  const quotient = value / divisor;
  if (value % divisor === 0n) return quotient;
  return value < 0n ? quotient - 1n : quotient + 1n;
}
