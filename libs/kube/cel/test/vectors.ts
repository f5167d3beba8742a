// Runs one of CEL's conformance vectors. They are `cel.expr.conformance.test.SimpleTest` messages in JSON form.
import { isDeepStrictEqual } from "node:util";
import { checkCel } from "../src/checker.ts";
import { evaluateCel } from "../src/evaluate.ts";
import { parseCel } from "../src/parser.ts";
import { dyn } from "../src/types.ts";
import { type CelValue, EntryMap, isError, isList, isMap } from "../src/values.ts";

interface Value {
  readonly boolValue?: boolean;
  readonly int64Value?: string;
  readonly uint64Value?: string;
  readonly doubleValue?: number | string;
  readonly stringValue?: string;
  readonly bytesValue?: string;
  readonly typeValue?: string;
  readonly listValue?: { readonly values?: readonly Value[] };
  readonly mapValue?: { readonly entries?: readonly { readonly key: Value; readonly value: Value }[] };
}

export interface Vector {
  readonly name?: string;
  readonly expr: string;
  readonly disableCheck?: boolean;
  readonly checkOnly?: boolean;
  readonly bindings?: Readonly<Record<string, { readonly value: Value }>>;
  readonly value?: Value;
  readonly typedResult?: { readonly result?: Value };
  readonly evalError?: unknown;
}

/** What the vector gave instead of its expected result; undefined if it passes. Error messages are not compared. */
export function vectorFailure(vector: Vector): unknown {
  const bindings = new Map(Object.entries(vector.bindings ?? {}).map(([name, { value }]) => [name, celValue(value)]));
  const { expression, problems } = parseCel(vector.expr, true);
  if (expression === undefined) return problems;
  const checked = checkCel(expression, {
    variables: new Map(bindings.keys().map((name) => [name, dyn])),
    withBind: true,
  });
  // Kubernetes rejects list and map literals of mixed types. Such vectors are evaluated despite the mismatch.
  const [problem] = checked.problems;
  if (problem !== undefined && !problem.text.startsWith("expected type '") && vector.disableCheck !== true)
    return checked.problems;
  const { value } = evaluateCel({ expression, checked }, (name) => bindings.get(name), 1_000_000);
  const expected = celValue(vector.value ?? vector.typedResult?.result ?? { boolValue: true });
  const passes =
    vector.evalError === undefined ? isDeepStrictEqual(comparable(value), comparable(expected)) : isError(value);
  return passes ? undefined : [value];
}

function celValue(value: Value): CelValue {
  if (value.int64Value !== undefined) return BigInt(value.int64Value);
  if (value.uint64Value !== undefined) return { kind: "uint", value: BigInt(value.uint64Value) };
  if (value.doubleValue !== undefined) return Number(value.doubleValue);
  if (value.bytesValue !== undefined) return Buffer.from(value.bytesValue, "base64");
  if (value.typeValue !== undefined) return { kind: "type", name: value.typeValue };
  if (value.listValue !== undefined) return (value.listValue.values ?? []).map(celValue);
  if (value.mapValue === undefined) return value.boolValue ?? value.stringValue ?? null;
  const map = new EntryMap();
  for (const entry of value.mapValue.entries ?? []) map.add(celValue(entry.key), celValue(entry.value));
  return map;
}

function comparable(value: CelValue): unknown {
  if (isList(value)) return value.map(comparable);
  if (isMap(value)) return new Map(value.keys().map((key) => [key, comparable(value.get(key) ?? null)]));
  return value instanceof Uint8Array ? Uint8Array.from(value) : value;
}
