// List and set functions. Source: CEL's lists and sets extensions, and Kubernetes' list library.
import { compareValues, equalValues } from "./equality.ts";
import type { CelFunction, FunctionTable } from "./operators.ts";
import { listItemsMax, operators } from "./operators.ts";
import { step } from "./steps.ts";
import { indexOfText, lastIndexOfText } from "./texts.ts";
import { type CelValue, failed, isError, isList, noOverload } from "./values.ts";

const rangeMax = BigInt(listItemsMax);

function ofList(use: (list: readonly CelValue[], ...rest: readonly CelValue[]) => CelValue): CelFunction {
  return (list, ...rest) => (isList(list) ? use(list, ...rest) : noOverload);
}

function ofLists(use: (list: readonly CelValue[], other: readonly CelValue[]) => CelValue): CelFunction {
  return ofList((list, other) => (isList(other) ? use(list, other) : noOverload));
}

/** Implements `max` (`wanted` is 1) and `min` (`wanted` is -1). */
function outermost(name: string, wanted: 1 | -1): CelFunction {
  return ofList((list) => {
    const [first, ...rest] = list;
    if (first === undefined) return failed(`${name} called on empty list`);
    let best = first;
    for (const item of rest) {
      const order = compareValues(item, best);
      if (order === undefined) return noOverload;
      if (order * wanted > 0) best = item;
    }
    return best;
  });
}

function isSorted(list: readonly CelValue[]): CelValue {
  for (let i = 1; i < list.length; i++) {
    const order = compareValues(list[i - 1] as CelValue, list[i] as CelValue);
    if (order === undefined) return noOverload;
    if (order > 0) return false;
  }
  return true;
}

function sorted(list: readonly CelValue[]): CelValue {
  const [first] = list;
  if (first !== undefined && list.some((item) => compareValues(first, item) === undefined)) return noOverload;
  return [...list].sort((left, right) => compareValues(left, right) ?? 0);
}

/** The sort is stable. */
function sortedByKeys(list: readonly CelValue[], keys: readonly CelValue[]): CelValue {
  const [first] = keys;
  if (first !== undefined && keys.some((key) => compareValues(first, key) === undefined)) return noOverload;
  const order = keys.map((key, i) => ({ key, item: list[i] ?? null }));
  return order.sort((left, right) => compareValues(left.key, right.key) ?? 0).map(({ item }) => item);
}

function sum(list: readonly CelValue[]): CelValue {
  const add = operators["_+_"] as CelFunction;
  let total: CelValue = list[0] ?? 0n;
  for (const item of list.slice(1)) {
    step(isList(total) || total instanceof Uint8Array ? total.length : 1);
    total = add(total, item);
    if (isError(total)) return total;
  }
  return total;
}

function slice(list: readonly CelValue[], from: CelValue = null, to: CelValue = null): CelValue {
  if (typeof from !== "bigint" || typeof to !== "bigint") return noOverload;
  if (from < 0n || to < 0n) return failed(`cannot slice(${from}, ${to}), negative indexes not supported`);
  if (from > to) return failed(`cannot slice(${from}, ${to}), start index must be less than or equal to end index`);
  if (to > list.length) return failed(`cannot slice(${from}, ${to}), list is length ${list.length}`);
  return list.slice(Number(from), Number(to));
}

function flatten(list: readonly CelValue[], depth: CelValue = 1n): CelValue {
  if (typeof depth !== "bigint") return noOverload;
  if (depth < 0n) return failed("level must be non-negative");
  const flat: CelValue[] = [];
  const take = (items: readonly CelValue[], levels: bigint): void => {
    for (const item of items) {
      step();
      if (levels > 0n && isList(item)) take(item, levels - 1n);
      else flat.push(item);
    }
  };
  take(list, depth);
  return flat;
}

function distinct(list: readonly CelValue[]): CelValue {
  const found: CelValue[] = [];
  for (const item of list) if (!found.some((seen) => equalValues(seen, item))) found.push(item);
  return found;
}

function has(list: readonly CelValue[], item: CelValue): boolean {
  return list.some((candidate) => equalValues(candidate, item));
}

const containsAll = ofLists((list, others) => others.every((item) => has(list, item)));

export const listFunctions: FunctionTable = {
  isSorted: ofList(isSorted),
  sort: ofList(sorted),
  "@sortByAssociatedKeys": ofLists(sortedByKeys),
  sum: ofList(sum),
  max: outermost("max", 1),
  min: outermost("min", -1),
  indexOf: (whole, part = null, from = 0n) => {
    if (isList(whole)) return BigInt(whole.findIndex((item) => equalValues(item, part)));
    if (typeof whole !== "string" || typeof part !== "string" || typeof from !== "bigint") return noOverload;
    return indexOfText(whole, part, from);
  },
  lastIndexOf: (whole, part = null, from) => {
    if (isList(whole)) return BigInt(whole.findLastIndex((item) => equalValues(item, part)));
    if (typeof whole !== "string" || typeof part !== "string") return noOverload;
    if (from !== undefined && typeof from !== "bigint") return noOverload;
    return lastIndexOfText(whole, part, from);
  },
  slice: ofList(slice),
  flatten: ofList(flatten),
  reverse: ofList((list) => [...list].reverse()),
  distinct: ofList(distinct),
  first: ofList(([value]) => (value === undefined ? { kind: "optional" } : { kind: "optional", value })),
  last: ofList((list) => {
    const value = list.at(-1);
    return value === undefined ? { kind: "optional" } : { kind: "optional", value };
  }),
  "lists.range": (count) => {
    if (typeof count !== "bigint") return noOverload;
    if (count > rangeMax) return failed(`lists.range of more than ${rangeMax} items`);
    return Array.from({ length: Number(count < 0n ? 0n : count) }, (_, i) => BigInt(i));
  },
  "sets.contains": containsAll,
  "sets.equivalent": (list, other) => {
    const both = [containsAll(...given(list, other)), containsAll(...given(other, list))];
    return both.find((result) => result !== true) ?? true;
  },
  "sets.intersects": ofLists((list, others) => others.some((item) => has(list, item))),
};

function given(...args: readonly (CelValue | undefined)[]): readonly CelValue[] {
  return args.map((arg) => arg ?? null);
}
