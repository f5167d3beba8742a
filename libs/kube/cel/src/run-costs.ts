// The run-time cost of a call, in the units of `call-costs.ts`. Some functions, such as list concatenation and set
// comparison, do more work than CEL charges for. They cost more here, so that the cost limit also bounds the time.
import { type CelValue, isList, isMap, isTagged, sizeOf } from "./values.ts";

const perCharacter = 0.1;
const perPatternCharacter = 0.25;
const authorizationCheck = 350_000;
const formatPatternLength = 128;
const selectorCost = 10;

/** Computes the cost from the first two arguments and the result. A missing argument is null. */
export type RunCost = (first: CelValue, second: CelValue, result: CelValue) => number;

const unit: RunCost = () => 1;

function read(value: CelValue, factor = 1): number {
  return Math.ceil(sizeOf(value) * factor * perCharacter);
}

const toSelector: RunCost = (_, text) => selectorCost + read(text) + Math.ceil(sizeOf(text) / 2) * 50;
const eachItem: RunCost = (first, _, result) =>
  1 + (isList(first) ? first.length : isList(result) ? result.length : read(first));
const eachWithEach: RunCost = (first, second) => 1 + Math.ceil(sizeOf(first) * sizeOf(second) * perCharacter);
const eachCharacter: RunCost = (first) => (isTagged(first, "cidr") ? 1 : read(first));
const twice: RunCost = (first) => read(first, 2);
const converted: RunCost = (first) => (typeof first === "string" || first instanceof Uint8Array ? read(first) : 1);
const matched: RunCost = (text, pattern) =>
  Math.ceil((1 + sizeOf(text)) * perCharacter) * Math.ceil(sizeOf(pattern) * perPatternCharacter);
/** Counting the characters of the longer string would take longer than the comparison. */
const compared: RunCost = (first, second) =>
  typeof first === "string" && typeof second === "string"
    ? read(first.length < second.length ? first : second)
    : Math.ceil(Math.min(sizeOf(first), sizeOf(second)) * perCharacter);
const contained =
  (cost: number): RunCost =>
  (_, part) =>
    cost + (typeof part === "string" ? read(part) : 0);

function all(names: string, cost: RunCost): Readonly<Record<string, RunCost>> {
  return Object.fromEntries(names.split(" ").map((name) => [name, cost]));
}

const costs: Readonly<Record<string, RunCost>> = {
  ...all("fieldSelector labelSelector", toSelector),
  ...all(
    "isSorted sort @sortByAssociatedKeys sum max min indexOf lastIndexOf slice reverse flatten lists.range",
    eachItem,
  ),
  ...all("sets.contains sets.equivalent sets.intersects", eachWithEach),
  ...all(
    "url lowerAscii upperAscii substring charAt trim jsonpatch.escapeKey cidr isIP isCIDR quantity",
    eachCharacter,
  ),
  ...all("isQuantity semver isSemver startsWith endsWith format strings.quote ip", eachCharacter),
  ...all("string bytes", converted),
  ...all("replace split ip.isCanonical", twice),
  ...all("matches find findAll", matched),
  ...all("_==_ _!=_ _<_ _<=_ _>_ _>=_", compared),
  check: () => authorizationCheck,
  distinct: (first) => 1 + sizeOf(first) ** 2 * perCharacter,
  join: (_, __, result) => read(result, 2),
  contains: (first, second) => read(first) * read(second),
  validate: (_, text) => Math.ceil((1 + sizeOf(text)) * perCharacter) * formatPatternLength * perPatternCharacter,
  containsIP: contained(4),
  containsCIDR: contained(7),
  "@in": (_, whole) => (isList(whole) ? whole.length : 1),
  "_+_": (first, second) =>
    typeof first === "string" || first instanceof Uint8Array || isList(first)
      ? read(first) + read(second) + (isList(first) ? 1 : 0)
      : 1,
  "cel.@mapInsert": (first) => 1 + (isMap(first) ? read(first) : 0),
};

/** Returns the cost function for a qualified function name. */
export function runCostOf(name: string): RunCost {
  return Object.hasOwn(costs, name) ? (costs[name] ?? unit) : unit;
}
