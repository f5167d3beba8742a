// Scalars for the generator: plausible ones, chosen by type and field name, and ones at or beyond common limits.
import type { JsonValue } from "@triarch/apimachinery";
import type { Scalar } from "./shapes.ts";

const plausible: Readonly<Record<Scalar, readonly JsonValue[]>> = {
  string: ["a", "b", "c", "web-1"],
  boolean: [true, false],
  int32: [1, 2, 3, 10, 80],
  int64: [1, 2, 30, 1000, 3600],
  double: [1, 2.5, 100],
  byte: ["YQ==", "aGVsbG8="],
  time: ["2024-01-02T03:04:05Z", "2025-06-07T08:09:10Z"],
  microTime: ["2024-01-02T03:04:05.000006Z", "2025-06-07T08:09:10.123456Z"],
  quantity: ["1", "2", "500m", "64Mi", "1Gi"],
  intOrString: [1, 80, "http", "25%"],
  any: [{ a: 1 }, { apiVersion: "example.com/v1", kind: "Example" }],
};

/** The first pattern that matches a field's name gives its strings. */
const stringsByName: readonly (readonly [RegExp, readonly string[]])[] = [
  [/cidrs?$/i, ["10.1.0.0/16", "10.1.2.0/24", "fd00::/64"]],
  [/(^ip|IP)s?$|^address|nameservers/, ["10.1.2.3", "192.168.0.1", "fd00::1"]],
  [/url$/i, ["https://127.0.0.1:1/a"]],
  [/^subPath/, ["a", "a/b"]],
  [/(path|dir)$/i, ["/a", "/b/c", "a"]],
  [/expression$/i, ["true", "1 < 2", "'a'"]],
  [/^apiVersions?$/, ["v1", "apps/v1"]],
  [/kind$/i, ["Pod", "Deployment"]],
  [/(group|groups|driver|driverName|host)$/i, ["example.com", "apps"]],
  [/^(key|type|finalizers|topologyKey|signerName|controller)$/, ["a", "example.com/b"]],
  [/^status$/, ["True", "False", "Unknown"]],
  [/^reason$/, ["Because"]],
  [/^operator$/, ["In", "NotIn", "Exists", "DoesNotExist"]],
];

const integers = [0, -1, 1, 100, 101, 511, 512, 65_535, 65_536, 100_001, 2_147_483_647, -2_147_483_648];
const extreme: Readonly<Record<Scalar, readonly JsonValue[]>> = {
  string: [
    ...["", "", "", " ", " a", "A", "Unknown", "-", "a-", "a_b", "a b", "1", "1a", "é", "a\nb", "<a>", '"', "%", "a=b"],
    ...["*", "*.example.com", ".", "..", "../a", "/", "/a/../b", "a/b", "a/b/c", "a.b", "a.b.", "a:b", "a,b"],
    ...["kubernetes.io/a", "example.com/a", "system:a", "None", "127.0.0.1", "010.1.2.3", "::ffff:1.2.3.4"],
    ...["0.0.0.0", "FD00::0001", "10.1.2.3/8", ...[16, 63, 64, 129, 253, 254, 257, 1025].map((n) => "a".repeat(n))],
  ],
  boolean: [true, false],
  int32: integers,
  int64: [...integers, 2_147_483_648, 4_294_967_297, 9_223_372_036_854_775_807n],
  double: [0, -1, 0.5, 1e21],
  byte: ["", "AA==", "/w=="],
  time: ["1970-01-01T00:00:00Z", "2024-01-02T03:04:05+02:00", "2999-01-01T00:00:00Z"],
  microTime: ["1970-01-01T00:00:00.000000Z", "2024-01-02T03:04:05.000000+02:00"],
  quantity: ["0", "-1", "1m", "0.0001", "1.5", "1.5Gi", "1e3", "1000", "1024Ki", "1E", 3],
  intOrString: [0, -1, 65_536, "", "0%", "100%", "101%", "-1%", "1", "A", "a--b", "a".repeat(16)],
  any: [{}, [], "a", 1, true, { a: null }],
};

export function plausibleScalars(scalar: Scalar, fieldName: string): readonly JsonValue[] {
  const byName = scalar === "string" ? stringsByName.find(([pattern]) => pattern.test(fieldName)) : undefined;
  return byName?.[1] ?? plausible[scalar];
}

export function extremeScalars(scalar: Scalar): readonly JsonValue[] {
  return extreme[scalar];
}

const resourceNames = ["cpu", "memory", "storage", "ephemeral-storage", "hugepages-2Mi", "example.com/a"];

/** Maps of quantities are keyed by resource name. */
export function plausibleKeys(values: Scalar | undefined): readonly string[] {
  return values === "quantity" ? resourceNames : ["a", "b", "example.com/c"];
}

/** Values that most fields cannot decode. */
export const misfits: readonly JsonValue[] = [null, null, "a", 1, 1.5, true, [], {}, [null], 4_294_967_296];
