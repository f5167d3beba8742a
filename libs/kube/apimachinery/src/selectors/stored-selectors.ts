// Matches the selectors of stored objects. Compiling one validates each key and value, which costs more than many matches.
import type { LabelSelector } from "../generated/types.generated.ts";
import { type LabelMatcher, type Labels, labelSelectorMatcher } from "./label-selector.ts";

/** Returns a function that compiles each object's selector once. The objects must be immutable, as in an informer. */
export function selectorCache<T extends object>(
  selectorOf: (object: T) => LabelSelector | undefined,
): (object: T) => LabelMatcher {
  const known = new WeakMap<T, LabelMatcher>();
  return (object) => {
    const matcher = known.get(object) ?? labelSelectorMatcher(selectorOf(object));
    known.set(object, matcher);
    return matcher;
  };
}

/** For a single match. An absent selector, and an unknown operator, match nothing. Cost: O(selector) */
export function matchesOnce(selector: LabelSelector | undefined, labels: Labels): boolean {
  if (selector === undefined) return false;
  const { matchLabels = {}, matchExpressions = [] } = selector;
  for (const key in matchLabels) if (!Object.hasOwn(labels, key) || labels[key] !== matchLabels[key]) return false;
  return matchExpressions.every(({ key, operator, values = [] }) => {
    const isSet = Object.hasOwn(labels, key);
    if (operator === "Exists" || operator === "DoesNotExist") return isSet === (operator === "Exists");
    const isListed = isSet && values.includes(labels[key] as string);
    return operator === "In" ? isListed : operator === "NotIn" && !isListed;
  });
}
