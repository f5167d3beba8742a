// Implements `"%s has %d".format([a, b])`. Source: CEL's strings extension.
import { toText } from "./operators.ts";
import { step } from "./steps.ts";
import { type CelValue, failed, isList, isMap, isTagged, noOverload, typeNameOf } from "./values.ts";

const precisionMax = 1000;
const defaultPrecision = 6;
const resultLengthMax = 16 * 1024 * 1024;
const stepsPerValue = 10;

export function formatText(format: string, args: readonly CelValue[]): CelValue {
  const parts: string[] = [];
  let length = 0;
  let next = 0;
  let from = 0;
  for (const match of format.matchAll(/%(%|(?:\.(\d*))?([^%]|$)|$)/gs)) {
    const [whole, percent, precision, clause = ""] = match;
    parts.push(format.slice(from, match.index));
    from = match.index + whole.length;
    if (percent === "%") {
      parts.push("%");
      continue;
    }
    const arg = args[next];
    if (next >= args.length || arg === undefined) return failed(`index ${next} out of range`);
    if (clause === "") return failed("unexpected end of string");
    next++;
    const digits = precision === undefined ? defaultPrecision : Number(precision);
    if (digits > precisionMax) return failed(`precision ${digits} exceeds maximum allowed precision ${precisionMax}`);
    step(stepsPerValue + digits + (typeof arg === "string" || arg instanceof Uint8Array ? arg.length : 0));
    const text = formatted(clause, arg, digits);
    if (typeof text !== "string") return text;
    length += text.length;
    if (length > resultLengthMax) return failed("text is too long");
    parts.push(text);
  }
  return [...parts, format.slice(from)].join("");
}

function formatted(clause: string, value: CelValue, precision: number): CelValue {
  const wrongType = (wanted: string): CelValue =>
    failed(`error during formatting: ${wanted} was given ${typeNameOf(value)}`);
  const whole = typeof value === "bigint" ? value : isTagged(value, "uint") ? value.value : undefined;
  const number = typeof value === "number" ? value : whole === undefined ? undefined : Number(whole);
  switch (clause) {
    case "s":
      return shownValue(value);
    case "d":
      if (number === undefined) return wrongType("decimal clause can only be used on numbers, ");
      return whole === undefined ? shownNumber(number) : String(whole);
    case "f":
      if (number === undefined) return wrongType("fixed-point clause can only be used on numbers, ");
      return Number.isFinite(number) ? fixed(number, precision) : shownNumber(number);
    case "e":
      if (number === undefined) return wrongType("scientific clause can only be used on numbers, ");
      if (!Number.isFinite(number)) return shownNumber(number);
      return number.toExponential(Math.min(precision, 100)).replace(/e([+-])(\d)$/, "e$10$2");
    case "b":
      if (typeof value === "boolean") return value ? "1" : "0";
      return whole === undefined
        ? wrongType("only integers and bools can be formatted as binary, ")
        : whole.toString(2);
    case "o":
      return whole === undefined ? wrongType("octal clause can only be used on integers, ") : whole.toString(8);
    case "x":
    case "X": {
      const bytes = typeof value === "string" ? new TextEncoder().encode(value) : value;
      const text = whole?.toString(16) ?? (bytes instanceof Uint8Array ? bytes.toHex() : undefined);
      if (text === undefined) return wrongType("only integers, byte buffers, and strings can be formatted as hex, ");
      return clause === "X" ? text.toUpperCase() : text;
    }
    default:
      return failed(`could not parse formatting clause: unrecognized formatting clause ${JSON.stringify(clause)}`);
  }
}

function fixed(value: number, precision: number): string {
  if (Math.abs(value) >= 1e21) return `${BigInt(value)}${precision === 0 ? "" : `.${"0".repeat(precision)}`}`;
  // `toFixed` rounds ties away from zero, but CEL rounds them to even.
  if (precision < 100 && (Math.abs(value) * 2 ** (precision + 1)) % 2 === 1) {
    const truncated = value.toFixed(precision + 1).replace(/\.?5$/, "");
    if (/[02468]$/.test(truncated)) return truncated;
  }
  const text = value.toFixed(Math.min(precision, 100));
  return precision > 100 ? text + "0".repeat(precision - 100) : text;
}

function shownNumber(value: number): string {
  if (Number.isFinite(value) && Math.abs(value) >= 1e21) return String(BigInt(value));
  return String(value);
}

/** Formats a value for `%s`: lists and maps in literal syntax, with sorted keys and unquoted strings. */
function shownValue(value: CelValue): CelValue {
  const shown = valueText(value);
  step(stepsPerValue + (typeof shown === "string" ? shown.length / 4 : 0));
  return shown;
}

function valueText(value: CelValue): CelValue {
  if (value === null) return "null";
  if (typeof value === "number") return shownNumber(value);
  if (isTagged(value, "type")) return value.name;
  if (isList(value)) {
    const items = value.map(shownValue);
    return items.every((item) => typeof item === "string") ? `[${items.join(", ")}]` : firstWrong(items);
  }
  if (isMap(value)) {
    const keys = value.keys();
    const [names, values] = [keys.map(shownValue), keys.map((key) => shownValue(value.get(key) ?? null))];
    const parts = [...names, ...values];
    if (!parts.every((part) => typeof part === "string")) return firstWrong(parts);
    const entries = keys.map((_, i) => `${parts[i] ?? ""}: ${parts[keys.length + i] ?? ""}`);
    return `{${entries.sort().join(", ")}}`;
  }
  const text = isTagged(value, "optional") ? noOverload : toText(value);
  if (typeof text === "string") return text;
  return failed(
    "error during formatting: string clause can only be used on strings, bools, bytes, ints, doubles, maps, lists, " +
      `types, durations, and timestamps, was given ${typeNameOf(value)}`,
  );
}

function firstWrong(parts: readonly CelValue[]): CelValue {
  return parts.find((part) => typeof part !== "string") ?? noOverload;
}
