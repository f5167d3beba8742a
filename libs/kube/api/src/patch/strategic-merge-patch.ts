// Strategic merge patch: a JSON merge patch that uses the schema to merge keyed lists item by item. It supports the
// directives `$patch` (replace, delete), `$retainKeys`, `$setElementOrder/FIELD` and `$deleteFromPrimitiveList/FIELD`.
import {
  deepCopy,
  deepCopyValue,
  documentSize,
  isList,
  isObject,
  type JsonObject,
  type JsonValue,
  type MutableObject,
  type MutableValue,
  ownField,
  setOwn,
  workLimit,
} from "@triarch/apimachinery";
import type { FieldSchema, ValueSchema } from "../schema/type-schema.ts";
import { goValueText, inapplicablePatch, jsonTypeName, malformedPatch, tooLargePatch } from "./patch-error.ts";
import { checkSetElementOrder, identity, ItemIndex, orderMerged, valueText, valueTexts } from "./strategic-lists.ts";

/** Looks up the fields of a type by its schema name. It returns `undefined` for an unknown type. */
export type TypeFieldsLookup = (typeName: string) => ReadonlyMap<string, FieldSchema> | undefined;

const patchDirective = "$patch";
const retainKeysDirective = "$retainKeys";
const setOrderPrefix = "$setElementOrder/";
const deletePrefix = "$deleteFromPrimitiveList/";
/** A patch may list one item many times, and each merge costs the whole item. This bounds the values merged again. */
const remergedValuesMax = 20_000;

/**
 * Returns a patched copy of `original`.
 *
 * @param typeName the schema type of the object, as in `ResourceInfo.typeName`
 * @throws PatchError 400 for a malformed patch or directive, or 422 if the patch cannot be merged
 * Cost: O(original + patch), plus n log n in the length of each merged list.
 */
export function applyStrategicMergePatch(
  original: JsonObject,
  patch: JsonValue,
  typeName: string,
  fieldsOf: TypeFieldsLookup,
): MutableObject {
  if (!isObject(patch)) {
    throw malformedPatch(`json: cannot unmarshal ${jsonTypeName(patch)} into Go value of type map[string]interface {}`);
  }
  return new StrategicMerge(fieldsOf).mergeMap(deepCopy(original), patch, { kind: "object", typeName });
}

class StrategicMerge {
  readonly #fieldsOf: TypeFieldsLookup;
  #remergedValues = 0;

  constructor(fieldsOf: TypeFieldsLookup) {
    this.#fieldsOf = fieldsOf;
  }

  /** Merges into `target`, which the caller owns. Without a schema maps merge and lists are replaced. */
  mergeMap(target: MutableObject, patch: JsonObject, schema: ValueSchema | undefined): MutableObject {
    const directive = ownField(patch, patchDirective);
    if (directive === "delete") return {};
    if (directive === "replace") return asWritten(patch);
    if (directive !== undefined) {
      throw malformedPatch(`unknown patch type: ${goValueText(directive)} in map: ${goValueText(patch)}`);
    }
    applyRetainKeys(target, patch);
    const ordered = this.#mergeOrderedLists(target, patch, schema);
    for (const key of Object.keys(patch)) {
      if (key === retainKeysDirective || key.startsWith(setOrderPrefix)) continue;
      if (!ordered.has(key)) this.#mergeField(target, key, patch[key], schema);
    }
    return target;
  }

  #mergeField(target: MutableObject, key: string, value: JsonValue | undefined, schema: ValueSchema | undefined): void {
    if (value === undefined) return;
    if (key.startsWith(deletePrefix)) {
      deleteFromPrimitiveList(target, key.slice(deletePrefix.length), value);
      return;
    }
    if (value === null) {
      delete target[key];
      return;
    }
    const current = ownField(target, key) as MutableValue | undefined;
    const field = this.#field(schema, key);
    if (isObject(value) && isObject(current) && !strategyOf(field).includes("replace")) {
      setOwn(target, key, this.mergeMap(current, value, field.value));
    } else if (isList(value) && isList(current)) {
      // Directives inside a list that is replaced are not interpreted.
      const merges = strategyOf(field).includes("merge");
      setOwn(target, key, merges ? this.#mergeList(current, value, field) : deepCopyValue(value));
    } else if (isDirected(value)) {
      delete target[key];
    } else {
      setOwn(target, key, cleanValue(value));
    }
  }

  #mergeList(current: readonly MutableValue[], patch: readonly JsonValue[], field: Field): MutableValue[] {
    const items = itemsOf(field.value);
    const mergeKey = [...current, ...patch].some(isObject) ? field.mergeKey : undefined;
    if ([...current, ...patch].some(isList)) throw inapplicablePatch("lists of lists are not supported");
    if (mergeKey === undefined) {
      if (patch.some(isObject)) throw inapplicablePatch("cannot merge lists without merge key");
      const different = new Map<string, MutableValue>();
      for (const value of [...current, ...patch]) {
        const text = valueText(value);
        if (!different.has(text)) different.set(text, deepCopyValue(value));
      }
      const merged = [...different.values()];
      return orderMerged(merged, { patchOrder: patch, storedOrder: current, mergeKey });
    }
    const special = applyItemDirectives(current, patch, mergeKey);
    const storedOrder = [...special.current];
    const merged = [...special.current];
    const index = new ItemIndex(merged, mergeKey);
    const patched = new Set<number>();
    for (const item of special.patch) {
      const at = index.positionOf(identity(item, mergeKey));
      const found = at < 0 ? undefined : merged[at];
      if (found !== undefined && isObject(found)) {
        if (patched.has(at)) this.#countRemerge(found);
        patched.add(at);
        merged[at] = this.mergeMap(found, item, items);
        continue;
      }
      const added = deepCopy(item);
      merged.push(added);
      index.push(added);
    }
    return orderMerged(merged, { patchOrder: special.patch, storedOrder, mergeKey });
  }

  #countRemerge(item: JsonObject): void {
    this.#remergedValues += documentSize(item).values;
    if (this.#remergedValues <= workLimit(remergedValuesMax)) return;
    throw tooLargePatch("the patch repeats merge keys too often; name each list item once");
  }

  /** Merges the fields that have a `$setElementOrder/` list, sorts them into that order, and returns their keys. */
  #mergeOrderedLists(target: MutableObject, patch: JsonObject, schema: ValueSchema | undefined): ReadonlySet<string> {
    const done = new Set<string>();
    for (const directive of Object.keys(patch)) {
      if (!directive.startsWith(setOrderPrefix)) continue;
      const order = patch[directive];
      if (!isList(order)) throw malformedPatch("invalid patch format of setElementOrder list");
      const key = directive.slice(setOrderPrefix.length);
      const field = this.#field(schema, key);
      const current = ownField(target, key);
      const patchList = ownField(patch, key);
      const merges = strategyOf(field).includes("merge");
      const stored = isList(current) ? (current as readonly MutableValue[]) : [];
      // The order also applies to a replaced list, provided that its items are scalars.
      if (patchList === null || (!merges && [...order, ...stored].some(isObject))) continue;
      if (!isList(current) && !isList(patchList)) continue;
      const mergeKey = order.some(isObject) ? field.mergeKey : undefined;
      if (isList(patchList)) checkSetElementOrder(patchList, order, mergeKey);
      const deletions = ownField(patch, deletePrefix + key);
      const kept = isList(deletions) ? without(stored, deletions) : stored;
      const merged = isList(patchList) ? this.#patchedList(current, kept, patchList, field) : [...kept];
      setOwn(target, key, orderMerged(merged, { patchOrder: order, storedOrder: stored, mergeKey }));
      done.add(key);
      done.add(deletePrefix + key);
    }
    return done;
  }

  /** @param kept the items of `current` that the patch does not delete */
  #patchedList(
    current: JsonValue | undefined,
    kept: readonly MutableValue[],
    patch: readonly JsonValue[],
    field: Field,
  ): MutableValue[] {
    if (!isList(current)) return cleanValue(patch) as MutableValue[];
    return strategyOf(field).includes("merge") ? this.#mergeList(kept, patch, field) : patch.map(deepCopyValue);
  }

  #field(schema: ValueSchema | undefined, key: string): Field {
    if (schema?.kind === "map") return { value: schema.values, patchStrategy: [], mergeKey: undefined };
    if (schema?.kind !== "object") return unknownField;
    const field = this.#fieldsOf(schema.typeName)?.get(key);
    if (field === undefined) return unknownField;
    return { value: field.value, patchStrategy: field.patchStrategy, mergeKey: field.patchMergeKey };
  }
}

interface Field {
  readonly value: ValueSchema | undefined;
  readonly patchStrategy: readonly string[];
  readonly mergeKey: string | undefined;
}

const unknownField: Field = { value: undefined, patchStrategy: [], mergeKey: undefined };

/** Some schema entries hold several strategies in one string, such as `merge,retainKeys`. */
function strategyOf(field: Field): readonly string[] {
  return field.patchStrategy.flatMap((strategy) => strategy.split(","));
}

function itemsOf(value: ValueSchema | undefined): ValueSchema | undefined {
  return value?.kind === "list" ? value.items : undefined;
}

/** Removes from `target` every field that `$retainKeys` does not list; the patch itself may set only listed ones. */
function applyRetainKeys(target: MutableObject, patch: JsonObject): void {
  const retained = ownField(patch, retainKeysDirective);
  if (retained === undefined) return;
  const listed = new Set(isList(retained) ? retained : []);
  const isSet = (key: string) => key !== retainKeysDirective && !isListDirective(key) && patch[key] !== null;
  if (!isList(retained) || Object.keys(patch).some((key) => isSet(key) && !listed.has(key))) {
    throw malformedPatch("invalid patch format of retainKeys");
  }
  for (const key of Object.keys(target)) if (!listed.has(key)) delete target[key];
}

/** Reports whether a key is a directive for the list whose name follows the prefix. */
function isListDirective(key: string): boolean {
  return key.startsWith(setOrderPrefix) || key.startsWith(deletePrefix);
}

function deleteFromPrimitiveList(target: MutableObject, key: string, values: JsonValue): void {
  if (!isList(values)) throw malformedPatch("invalid patch format of primitive list");
  const current = ownField(target, key);
  if (!isList(current)) return;
  setOwn(target, key, without(current as readonly MutableValue[], values));
}

function without(list: readonly MutableValue[], values: readonly JsonValue[]): MutableValue[] {
  const gone = valueTexts(values);
  return list.filter((item) => !gone.has(valueText(item)));
}

/** Applies list items with `$patch`: `delete` removes the items with the same key, and `replace` removes all. */
function applyItemDirectives(
  current: readonly MutableValue[],
  patch: readonly JsonValue[],
  mergeKey: string,
): { readonly current: readonly MutableValue[]; readonly patch: readonly JsonObject[] } {
  const gone = new Set<string>();
  let replace = false;
  const plain: JsonObject[] = [];
  for (const item of patch) {
    if (!isObject(item)) throw inapplicablePatch("a list mixes objects with other values");
    const directive = ownField(item, patchDirective);
    if (directive === undefined) plain.push(item);
    else if (directive === "replace") replace = true;
    else if (directive === "delete") {
      gone.add(valueText(identity(item, mergeKey)));
    } else if (directive === "merge") {
      throw malformedPatch("merging lists cannot yet be specified in the patch");
    } else {
      throw malformedPatch(`unknown patch type: ${goValueText(directive)} in map: ${goValueText(item)}`);
    }
  }
  const kept =
    gone.size === 0 ? current : current.filter((element) => !gone.has(valueText(identity(element, mergeKey))));
  return { current: replace ? [] : kept, patch: plain };
}

/** Returns the replacement for a map: the patch without `$patch`. Nested directives are not interpreted. */
function asWritten(patch: JsonObject): MutableObject {
  const { [patchDirective]: _, ...rest } = patch;
  return deepCopy(rest);
}

/**
 * Copies a patch value that has no counterpart to merge with. Nulls and maps with `$patch` are dropped. As in
 * Kubernetes, other directives remain as unknown fields.
 */
function cleanValue(value: JsonValue): MutableValue {
  if (isList(value)) return value.filter((item) => !isDirected(item)).map((item) => cleanValue(item));
  if (!isObject(value)) return value;
  const clean: MutableObject = {};
  for (const [key, field] of Object.entries(value)) {
    if (field !== null && field !== undefined && !isDirected(field)) setOwn(clean, key, cleanValue(field));
  }
  return clean;
}

function isDirected(value: JsonValue): boolean {
  return isObject(value) && ownField(value, patchDirective) !== undefined;
}
