// JSON patch (RFC 6902) with JSON pointers (RFC 6901). Operations are applied in order to a copy, and the first failure
// fails the whole patch. Like Kubernetes, this is more lenient than the RFC: `replace` also creates a missing field, a
// missing value is null, and negative indexes count from the end of a list.
import {
  deepCopy,
  deepCopyValue,
  deepEqual,
  documentSize,
  documentValuesMax,
  exactJson,
  isObject,
  type JsonObject,
  type JsonValue,
  type MutableObject,
  type MutableValue,
  setOwn,
  workLimit,
} from "@triarch/apimachinery";
import { jsonDepthMax } from "../structure/json-scanner.ts";
import { failedTest, inapplicablePatch, jsonTypeName, malformedPatch, tooLargePatch } from "./patch-error.ts";

/** A patch with more operations is rejected with 413. */
export const jsonPatchOperationsMax = 10_000;
/** Each `copy` can double a document. A patch that copies more JSON than this in total is rejected with 422. */
const jsonPatchCopiedBytesMax = 3 * 1024 * 1024;

/** No stored object is this deep. */
const pointerPartsMax = 2 * jsonDepthMax;

/**
 * Returns a patched copy of `original`.
 *
 * @throws PatchError 400 if the patch is not a list of operations, 413 above `jsonPatchOperationsMax`, or 422 if an
 * operation or a `test` fails
 * Cost: O(original + patch + moved and copied values). An insertion into a list shifts the following items.
 */
export function applyJsonPatch(original: JsonObject, patch: JsonValue): MutableObject {
  if (!Array.isArray(patch)) throw undecodable(jsonTypeName(patch), "[]handlers.jsonPatchOp");
  const operations = patch as readonly JsonValue[];
  if (operations.length > jsonPatchOperationsMax) {
    throw tooLargePatch(
      `The allowed maximum operations in a JSON patch is ${jsonPatchOperationsMax}, got ${operations.length}`,
    );
  }
  const document = new Document(deepCopy(original));
  for (const operation of operations) {
    if (!isObject(operation)) throw undecodable(jsonTypeName(operation), "handlers.jsonPatchOp");
    if (typeof (operation["op"] ?? "") !== "string") {
      throw undecodable(jsonTypeName(operation["op"] as JsonValue), "string", "struct field jsonPatchOp.op of ");
    }
    document.apply(operation);
  }
  const { root } = document;
  if (!isObject(root)) throw inapplicablePatch("the patch replaces the object by something that is none");
  return root;
}

function undecodable(found: string, goType: string, where = "value of "): Error {
  return malformedPatch(`error decoding patch: json: cannot unmarshal ${found} into Go ${where}type ${goType}`);
}

class Document {
  root: MutableValue;
  #copiedBytes = 0;
  #copiedValues = 0;

  constructor(root: MutableObject) {
    this.root = root;
  }

  apply(operation: JsonObject): void {
    const path = pointer(operation, "path");
    switch (operation["op"]) {
      case "add":
        return add(this.#place(path), valueOf(operation));
      case "remove":
        return remove(this.#place(path));
      case "replace":
        return this.#replace(path, valueOf(operation));
      case "move": {
        const from = this.#place(pointer(operation, "from"));
        const value = read(from) ?? null;
        remove(from);
        return add(this.#place(path), value);
      }
      case "copy": {
        const value = read(this.#place(pointer(operation, "from"))) ?? null;
        this.#countCopied(value);
        return add(this.#place(path), deepCopyValue(value));
      }
      case "test": {
        const found = path === "" ? this.root : (read(this.#place(path)) ?? null);
        if (!deepEqual(found, operation["value"] ?? null)) throw failedTest(path);
        return;
      }
      default:
        throw inapplicablePatch(`unexpected operation ${exactJson(operation["op"])}`);
    }
  }

  #countCopied(copy: MutableValue): void {
    const { values, depth } = documentSize(copy);
    this.#copiedValues += values;
    if (this.#copiedValues > workLimit(documentValuesMax)) throw tooLargePatch("the patch copies too many values");
    if (depth > jsonDepthMax)
      throw inapplicablePatch(`Unable to complete the copy, the patch copies more than ${jsonDepthMax} levels`);
    this.#copiedBytes += exactJson(copy).length;
    if (this.#copiedBytes <= jsonPatchCopiedBytesMax) return;
    const sizes = `${this.#copiedBytes}, exceeding the limit ${jsonPatchCopiedBytesMax}`;
    throw inapplicablePatch(`Unable to complete the copy, the accumulated size increase of copy is ${sizes}`);
  }

  #replace(path: string, value: MutableValue): void {
    if (path === "") {
      this.root = value;
      return;
    }
    const place = this.#place(path);
    if (Array.isArray(place.parent)) place.parent[indexOf(place.key, place.parent.length)] = value;
    else add(place, value);
  }

  /** Resolves a pointer. Text before the first slash is ignored, as in the library that Kubernetes uses. */
  #place(path: string): Place {
    const [, ...escaped] = path.split("/", pointerPartsMax + 2);
    if (escaped.length > pointerPartsMax) throw inapplicablePatch(`a path has more than ${pointerPartsMax} parts`);
    const parts = path.includes("~")
      ? escaped.map((part) => part.replaceAll("~1", "/").replaceAll("~0", "~"))
      : escaped;
    const key = parts.pop();
    if (key === undefined) throw inapplicablePatch(`${JSON.stringify(path)} is no place in the object`);
    let parent: MutableValue | undefined = this.root;
    for (const part of parts) parent = isContainer(parent) ? read({ parent, key: part }) : undefined;
    if (!isContainer(parent)) throw inapplicablePatch(`nothing at /${parts.join("/")}`);
    return { parent, key };
  }
}

/** A field or list index, which need not exist. */
interface Place {
  readonly parent: MutableObject | MutableValue[];
  readonly key: string;
}

function isContainer(value: MutableValue | undefined): value is MutableObject | MutableValue[] {
  return Array.isArray(value) || isObject(value);
}

/** Returns undefined for a missing field, but throws for an index that is out of range. */
function read({ parent, key }: Place): MutableValue | undefined {
  if (Array.isArray(parent)) return parent[indexOf(key, parent.length)];
  return Object.hasOwn(parent, key) ? parent[key] : undefined;
}

function add({ parent, key }: Place, value: MutableValue): void {
  if (!Array.isArray(parent)) setOwn(parent, key, value);
  else parent.splice(key === "-" ? parent.length : indexOf(key, parent.length + 1), 0, value);
}

function remove({ parent, key }: Place): void {
  if (Array.isArray(parent)) parent.splice(indexOf(key, parent.length), 1);
  else if (Object.hasOwn(parent, key)) delete parent[key];
  else throw inapplicablePatch(`nothing at ${key}`);
}

function pointer(operation: JsonObject, name: "path" | "from"): string {
  const text = operation[name] ?? undefined;
  if (text === undefined) throw inapplicablePatch(`missing "${name}"`);
  if (typeof text === "string") return text;
  throw undecodable(jsonTypeName(text), "string", `struct field jsonPatchOp.${name} of `);
}

/** Negative indexes count from the end. */
function indexOf(key: string, length: number): number {
  const given = /^[+-]?\d{1,10}$/.test(key) ? Number(key) : length;
  const index = given < 0 ? given + length : given;
  if (index < 0 || index >= length) throw inapplicablePatch(`index ${key} is out of range, the list has ${length}`);
  return index;
}

/** A missing value is null. */
function valueOf(operation: JsonObject): MutableValue {
  return deepCopyValue(operation["value"] ?? null);
}
