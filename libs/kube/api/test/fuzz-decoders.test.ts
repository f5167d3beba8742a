// Fuzzes the decoders of untrusted input. Each must accept the input or throw its own error type, and none may hang.
// The seed is printed, and SEED=... repeats the run.
import * as fc from "fast-check";
import t from "tap";
import { concatBytes, seededRng, utf8 } from "@triarch/base";
import {
  applyJsonPatch,
  applyMergePatch,
  applyStrategicMergePatch,
  decodeProtobuf,
  encodeProtobuf,
  fieldSchema,
  JsonSyntaxError,
  parseJson,
  PatchError,
  ProtobufError,
  readStructure,
  typeNames,
} from "@triarch/api";
import {
  type JsonObject,
  type JsonValue,
  parseFieldSelector,
  parseLabelSelector,
  parseQuantity,
  QuantityError,
  quantityText,
  SelectorError,
} from "@triarch/apimachinery";
import { randomObject } from "./random-object.ts";

const seed = Number(process.env["SEED"] ?? 20_261_121);
const runs = { seed, numRuns: 2_000 };
const podType = "io.k8s.api.core.v1.Pod";
const pod: JsonObject = { apiVersion: "v1", kind: "Pod", ...randomObject(podType, seededRng(seed)) };

type ErrorClass = new (...args: never[]) => Error;

/** Returns undefined if the input was rejected with an expected error, and rethrows other errors. */
function readOrReject<T>(read: () => T, ...expectedErrors: readonly ErrorClass[]): T | undefined {
  try {
    return read();
  } catch (error) {
    if (expectedErrors.some((errorClass) => error instanceof errorClass)) return undefined;
    throw error;
  }
}

/** Removes, duplicates or replaces some characters. */
const changed = (text: string, letters: readonly string[]) =>
  fc
    .array(fc.tuple(fc.nat(text.length), fc.nat(4), fc.constantFrom(...letters)), { minLength: 1, maxLength: 6 })
    .map((edits) => edits.reduce((now, [at, taken, put]) => now.slice(0, at) + put + now.slice(at + taken), text));

t.comment(`seed ${seed}`);

t.test("JSON documents", async (t) => {
  const letters = ["{", "}", "[", "]", '"', ":", ",", "null", "1e999", "-", "\\u0000", "__proto__", " ", '"metadata"'];
  await fc.assert(
    fc.property(changed(JSON.stringify(pod), letters), (text) => {
      const parsed = readOrReject(() => parseJson(text, { findDuplicates: true }), JsonSyntaxError);
      const value = parsed?.value;
      if (value === undefined || value === null || typeof value !== "object" || Array.isArray(value)) return;
      readStructure(podType, value);
    }),
    runs,
  );
  t.pass("decoded or rejected");
});

t.test("protobuf bodies", async (t) => {
  const body = encodeProtobuf("v1", "Pod", readStructure(podType, pod).object);
  const edit = fc.tuple(fc.nat(body.length), fc.nat(6), fc.uint8Array({ maxLength: 4 }));
  await fc.assert(
    fc.property(fc.array(edit, { minLength: 1, maxLength: 5 }), (edits) => {
      const bytes = edits.reduce(
        (now, [at, taken, put]) => concatBytes([now.subarray(0, at), put, now.subarray(at + taken)]),
        body,
      );
      readOrReject(() => decodeProtobuf(bytes), ProtobufError);
    }),
    runs,
  );
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
      readOrReject(() => decodeProtobuf(concatBytes([utf8("k8s\0"), bytes])), ProtobufError);
    }),
    runs,
  );
  t.pass("decoded or rejected");
});

t.test("patches", async (t) => {
  const pointer = fc.constantFrom(
    "",
    "/",
    "/metadata",
    "/metadata/name",
    "/spec/containers/0",
    "/spec/containers/-",
    "/a~1b",
    "/~",
    "x",
    "/spec/containers/01",
  );
  const value = fc.jsonValue({ maxDepth: 3 }) as fc.Arbitrary<JsonValue>;
  const op = fc.constantFrom("add", "remove", "replace", "move", "copy", "test", "other");
  const operation = fc.record({ op, path: pointer, from: pointer, value }, { requiredKeys: [] });
  await fc.assert(
    fc.property(fc.oneof(fc.array(operation, { maxLength: 8 }), value), (patch) => {
      readOrReject(() => applyJsonPatch(pod, patch), PatchError);
    }),
    runs,
  );
  const key = fc.constantFrom(
    "spec",
    "metadata",
    "containers",
    "name",
    "env",
    "finalizers",
    "$patch",
    "$retainKeys",
    "$setElementOrder/containers",
    "$deleteFromPrimitiveList/finalizers",
    "__proto__",
  );
  const tree = fc.letrec<{ readonly node: JsonValue }>((tie) => ({
    node: fc.oneof(
      { maxDepth: 5 },
      fc.constantFrom<JsonValue>(null, "delete", "replace", "merge", "c", 1, true),
      fc.array(tie("node"), { maxLength: 4 }),
      fc.dictionary(key, tie("node"), { maxKeys: 5 }),
    ),
  })).node;
  const known = new Set(typeNames());
  await fc.assert(
    fc.property(tree, (patch) => {
      readOrReject(() => applyMergePatch(pod, patch), PatchError);
      const lookup = (name: string) => (known.has(name) ? fieldSchema(name) : undefined);
      readOrReject(() => applyStrategicMergePatch(pod, patch, podType, lookup), PatchError);
    }),
    runs,
  );
  t.equal(Object.getPrototypeOf({}), Object.prototype, "the prototype of objects is what it was");
  t.strictSame(Object.keys(Object.prototype), []);
});

t.test("selectors and quantities", async (t) => {
  const label = ["=", "==", "!=", "!", "(", ")", ",", " in ", " notin ", "a", "b/c", ">", "<", "1", " ", "\\", "é"];
  await fc.assert(
    fc.property(changed("a=b,c in (d,e),!f,g notin (h)", label), (text) => {
      const selector = readOrReject(() => parseLabelSelector(text), SelectorError);
      if (selector === undefined) return;
      selector.matches({ a: "b", c: "d" });
      const again = parseLabelSelector(selector.toString());
      if (again.toString() !== selector.toString()) throw new Error(`${text}: ${selector.toString()}`);
    }),
    runs,
  );
  await fc.assert(
    fc.property(changed("metadata.name=a,metadata.namespace!=b", [...label, "metadata.name"]), (text) => {
      readOrReject(() => parseFieldSelector(text).matches({ "metadata.name": "a" }), SelectorError);
    }),
    runs,
  );
  await fc.assert(
    fc.property(changed("1500.25Mi", [..."0123456789.+-eEnumkMGTPKi", "e999", "99999999999999999999"]), (text) => {
      const quantity = readOrReject(() => parseQuantity(text), QuantityError);
      if (quantity === undefined) return;
      const canonical = quantityText(quantity);
      if (quantityText(parseQuantity(canonical)) !== canonical) throw new Error(`${text}: ${canonical}`);
    }),
    runs,
  );
  t.pass("decoded or rejected; a decoded value survives a round trip");
});
