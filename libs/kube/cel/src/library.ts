// The functions that Kubernetes adds to CEL: URLs, quantities, semantic versions and named formats.
// Source: kubernetes.io, "Common Expression Language in Kubernetes".
import {
  addQuantities,
  base64Bytes,
  Base64Error,
  dns1035Label,
  dns1123Label,
  dns1123Subdomain,
  labelValue,
  type NameCheck,
  parseQuantity,
  qualifiedName,
  type Quantity,
  QuantityError,
  readGoUrl,
  subtractQuantities,
} from "@triarch/apimachinery";
import { lookupTable } from "@triarch/base";
import { compareValues } from "./equality.ts";
import type { CelFunction, FunctionTable } from "./operators.ts";
import { parseTimestamp } from "./times.ts";
import { type CelError, type CelValue, type CelVersion, EntryMap, failed, isTagged, noOverload } from "./values.ts";

const nano = 1_000_000_000n;

function ofText(use: (text: string) => CelValue): CelFunction {
  return (text) => (typeof text === "string" ? use(text) : noOverload);
}

function ordered(holds: (order: number) => CelValue): CelFunction {
  return (left = null, right = null) => {
    const isComparable = isTagged(left, "quantity") || isTagged(left, "semver");
    const order = isComparable ? compareValues(left, right) : undefined;
    return order === undefined ? noOverload : holds(order);
  };
}

function toQuantity(text: string): CelValue {
  try {
    return { kind: "quantity", quantity: parseQuantity(text) };
  } catch (error) {
    if (error instanceof QuantityError) return failed(error.message);
    throw error;
  }
}

function ofQuantity(use: (quantity: Quantity) => CelValue): CelFunction {
  return (value) => (isTagged(value, "quantity") ? use(value.quantity) : noOverload);
}

function combined(combine: (left: Quantity, right: Quantity) => Quantity): CelFunction {
  return (left, right) => {
    if (!isTagged(left, "quantity")) return noOverload;
    const other: Quantity | undefined =
      typeof right === "bigint"
        ? { nanos: right * nano, format: "decimalExponent" }
        : isTagged(right, "quantity")
          ? right.quantity
          : undefined;
    return other === undefined ? noOverload : { kind: "quantity", quantity: combine(left.quantity, other) };
  };
}

/** Validates like Go's `url.ParseRequestURI`, which accepts an absolute URL or an absolute path. */
function urlProblem(text: string): string | undefined {
  const shown = JSON.stringify(text);
  if (text === "") return `parse ${shown}: empty url`;
  const url = readGoUrl(text.replaceAll("#", "%23"));
  if ("problem" in url) return url.problem;
  return url.scheme !== "" || text.startsWith("/") ? undefined : `parse ${shown}: invalid URI for request`;
}

/** Splits a URL into scheme, authority without user info, path and query, without decoding them. */
function urlParts(text: string): readonly [scheme: string, host: string, path: string, query: string] {
  const [, scheme = "", host = "", path = "", query = ""] =
    /^(?:([A-Za-z][\w+.-]*):)?(?:\/\/(?:[^/?#]*@)?([^/?#]*))?([^?#]*)(?:\?([^#]*))?/.exec(text) ?? [];
  return [scheme.toLowerCase(), host, path, query];
}

function ofUrl(use: (parts: ReturnType<typeof urlParts>) => CelValue): CelFunction {
  return (url) => (isTagged(url, "url") ? use(urlParts(url.text)) : noOverload);
}

function queryMap(query: string): CelValue {
  const values = new Map<string, string[]>();
  for (const [name, value] of new URLSearchParams(query)) {
    const known = values.get(name);
    if (known === undefined) values.set(name, [value]);
    else known.push(value);
  }
  const map = new EntryMap();
  for (const [name, found] of values) map.add(name, found);
  return map;
}

const uintDigitsMax = 20;
const versionPattern =
  /^(0|[1-9]\d*)\.(0|[1-9]\d*)\.(0|[1-9]\d*)(?:-((?:0|[1-9]\d*|\d*[A-Za-z-][\dA-Za-z-]*)(?:\.(?:0|[1-9]\d*|\d*[A-Za-z-][\dA-Za-z-]*))*))?(?:\+[\dA-Za-z-]+(?:\.[\dA-Za-z-]+)*)?$/;

/** Parses a semantic version. `isLoose` allows a leading `v`, leading zeros and missing components. */
export function parseVersion(text: string, isLoose: CelValue = false): CelVersion | CelError {
  if (typeof isLoose !== "boolean") return noOverload;
  const match = versionPattern.exec(isLoose ? normalizedVersion(text) : text);
  if (match === null) return failed(text === "" ? "Version string empty" : "No Major.Minor.Patch elements found");
  const [, major = "0", minor = "0", patch = "0", pre] = match;
  const tooLarge = [major, minor, patch].find((part) => part.length > uintDigitsMax || BigInt(part) >= 2n ** 64n);
  if (tooLarge !== undefined) return failed(`strconv.ParseUint: parsing "${tooLarge}": value out of range`);
  return {
    kind: "semver",
    numbers: [BigInt(major), BigInt(minor), BigInt(patch)],
    pre: pre === undefined ? [] : pre.split("."),
  };
}

function normalizedVersion(text: string): string {
  const [major = "", minor, ...rest] = text.replace(/^v/, "").split(".");
  const parts = [major, ...(minor === undefined ? [] : [minor]), ...(rest.length === 0 ? [] : [rest.join(".")])];
  const plain = parts.map((part) => part.replace(/^0+(?=\d)/, ""));
  if (plain.length < 3 && /[+-]/.test(plain.at(-1) ?? "")) return "";
  return [...plain, "0", "0"].slice(0, 3).join(".");
}

function versionNumber(index: 0 | 1 | 2): CelFunction {
  return (version) => (isTagged(version, "semver") ? version.numbers[index] : noOverload);
}

/** A prefix may end with a hyphen, since more comes after it. */
function ofPrefix(check: NameCheck): NameCheck {
  return (text) => check(text.length > 1 ? text.replace(/-$/, "a") : text);
}

function unless(isValid: (text: string) => boolean, problem: string): NameCheck {
  return (text) => (isValid(text) ? [] : [problem]);
}

function isBase64(text: string): boolean {
  try {
    base64Bytes(text);
    return true;
  } catch (error) {
    if (error instanceof Base64Error) return false;
    throw error;
  }
}

const isDate = (text: string): boolean => /^\d{4}-\d\d-\d\d$/.test(text) && parseTimestamp(text) !== undefined;
const uuid = /^[0-9a-f]{8}-?[0-9a-f]{4}-?[0-9a-f]{4}-?[0-9a-f]{4}-?[0-9a-f]{12}$/i;

const formats: Readonly<Record<string, NameCheck>> = lookupTable({
  dns1123Label,
  dns1123Subdomain,
  dns1035Label,
  qualifiedName,
  dns1123LabelPrefix: ofPrefix(dns1123Label),
  dns1123SubdomainPrefix: ofPrefix(dns1123Subdomain),
  dns1035LabelPrefix: ofPrefix(dns1035Label),
  labelValue,
  uri: (text) => [urlProblem(text) ?? []].flat(),
  uuid: unless((text) => uuid.test(text), "does not match the UUID format"),
  byte: unless(isBase64, "invalid base64"),
  date: unless(isDate, "invalid date"),
  datetime: unless((text) => !isDate(text) && parseTimestamp(text) !== undefined, "invalid datetime"),
});

export const libraryFunctions: FunctionTable = {
  url: ofText((text) => {
    const problem = urlProblem(text);
    return problem === undefined
      ? { kind: "url", text }
      : failed(`URL parse error during conversion from string: ${problem}`);
  }),
  isURL: ofText((text) => urlProblem(text) === undefined),
  getScheme: ofUrl(([scheme]) => scheme),
  getHost: ofUrl(([, host]) => host),
  getHostname: ofUrl(([, host]) => host.replace(/:\d*$/, "").replace(/^\[(.*)\]$/, "$1")),
  getPort: ofUrl(([, host]) => /:(\d+)$/.exec(host)?.[1] ?? ""),
  getEscapedPath: ofUrl(([, , path]) => path),
  getQuery: ofUrl(([, , , query]) => queryMap(query)),
  quantity: ofText(toQuantity),
  isQuantity: ofText((text) => isTagged(toQuantity(text), "quantity")),
  sign: ofQuantity(({ nanos }) => (nanos < 0n ? -1n : nanos > 0n ? 1n : 0n)),
  isInteger: ofQuantity(({ nanos }) => nanos % nano === 0n),
  asInteger: ofQuantity(({ nanos }) =>
    nanos % nano === 0n ? nanos / nano : failed("cannot convert value to integer"),
  ),
  asApproximateFloat: ofQuantity(({ nanos }) => Number(nanos) / Number(nano)),
  add: combined(addQuantities),
  sub: combined(subtractQuantities),
  isGreaterThan: ordered((order) => order > 0),
  isLessThan: ordered((order) => order < 0),
  compareTo: ordered((order) => BigInt(Math.sign(order))),
  semver: (text, isLoose) => (typeof text === "string" ? parseVersion(text, isLoose) : noOverload),
  isSemver: (text, isLoose) =>
    typeof text === "string" ? isTagged(parseVersion(text, isLoose), "semver") : noOverload,
  major: versionNumber(0),
  minor: versionNumber(1),
  patch: versionNumber(2),
  validate: (format, text) => {
    if (!isTagged(format, "format") || typeof text !== "string") return noOverload;
    const problems = formats[format.name]?.(text) ?? [];
    return problems.length === 0 ? { kind: "optional" } : { kind: "optional", value: problems };
  },
  "format.named": ofText((name) =>
    Object.hasOwn(formats, name) ? { kind: "optional", value: { kind: "format", name } } : { kind: "optional" },
  ),
  ...Object.fromEntries(
    Object.keys(formats).map((name): [string, CelFunction] => [`format.${name}`, () => ({ kind: "format", name })]),
  ),
};
