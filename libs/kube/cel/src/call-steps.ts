// The steps that a call takes. CEL's cost says little about time: it is one unit for many functions that read their whole
// argument, and it is known only after the call. Steps are counted first, so that a long call does not start.
import { charactersPerStep } from "./steps.ts";
import { type CelValue, isList, isTagged } from "./values.ts";

/** Computes the steps from the first two arguments. A missing argument is null. */
export type CallSteps = (first: CelValue, second: CelValue) => number;

const stepsPerCall = 3;
/** Parsers build objects and throw exceptions. */
const stepsPerParse = 40;

function lengthOf(value: CelValue): number {
  if (typeof value === "string" || isList(value) || value instanceof Uint8Array) return value.length;
  return isTagged(value, "url") ? value.text.length : 0;
}

/** These take constant time, or count their own steps. */
const constant: CallSteps = () => stepsPerCall;
const linear: CallSteps = (first, second) => 2 * stepsPerCall + lengthOf(first) + lengthOf(second);
const parsed: CallSteps = (first, second) => stepsPerParse + linear(first, second);
const copied: CallSteps = (first, second) =>
  stepsPerCall + (lengthOf(first) + lengthOf(second)) / (isList(first) ? 2 : charactersPerStep);
/** A search for a string may compare it at every offset. */
const searched: CallSteps = (text, part) =>
  stepsPerCall + (typeof text === "string" ? (text.length * Math.max(1, lengthOf(part) / 2)) / charactersPerStep : 0);

function all(names: string, steps: CallSteps): (readonly [string, CallSteps])[] {
  return names.split(" ").map((name) => [name, steps]);
}

const byName: ReadonlyMap<string, CallSteps> = new Map([
  ...all("_-_ _*_ _/_ _%_ -_ !_ _==_ _!=_ _<_ _<=_ _>_ _>=_ @in _[_] _[?_] size type dyn first last", constant),
  ...all("optional.of optional.none optional.ofNonZeroValue hasValue value or orValue", constant),
  ...all("sets.contains sets.equivalent sets.intersects", constant),
  ...all("_+_ slice reverse", copied),
  ...all("startsWith endsWith", (_, part) => copied(part, null)),
  ...all("url isURL quantity isQuantity semver isSemver ip isIP cidr isCIDR ip.isCanonical", parsed),
  ...all("containsIP containsCIDR timestamp duration validate format string bytes getQuery", parsed),
  ...all("split replace indexOf lastIndexOf", (text, part) => linear(text, part) + searched(text, part)),
  ...all("find findAll", (text, pattern) => 4 * linear(text, pattern)),
  ["matches", (text, pattern) => copied(pattern, null) + lengthOf(text) / 3],
  ["contains", searched],
  ["lists.range", (count) => stepsPerCall + (typeof count === "bigint" ? 2 * Math.max(0, Number(count)) : 0)],
]);

/** Returns the steps of a function by its qualified name. */
export function callStepsOf(name: string): CallSteps {
  return byName.get(name) ?? linear;
}
