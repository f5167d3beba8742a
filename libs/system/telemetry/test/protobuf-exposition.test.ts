// The protobuf format of a registry, decoded with the fields of Prometheus' metrics.proto.
import t from "tap";
import { assertDefined } from "@triarch/base";
import { Buckets, Counter, familyText, Gauge, Histogram, NativeBuckets, Registry } from "@triarch/telemetry";

/** By field number: its name, its type, and whether it is repeated. */
interface Fields {
  readonly [field: number]: readonly [string, "uint" | "sint" | "double" | "string" | Fields, "repeated"?];
}
const valueFields: Fields = { 1: ["value", "double"] };
const histogramFields: Fields = {
  1: ["count", "uint"],
  2: ["sum", "double"],
  3: ["bucket", { 1: ["count", "uint"], 2: ["bound", "double"] }, "repeated"],
  5: ["schema", "sint"],
  6: ["zeroThreshold", "double"],
  7: ["zeroCount", "uint"],
  12: ["span", { 1: ["offset", "sint"], 2: ["length", "uint"] }, "repeated"],
  13: ["delta", "sint", "repeated"],
};
const metricFields: Fields = {
  1: ["label", { 1: ["name", "string"], 2: ["value", "string"] }, "repeated"],
  2: ["gauge", valueFields],
  3: ["counter", valueFields],
  7: ["histogram", histogramFields],
};
const familyFields: Fields = {
  1: ["name", "string"],
  2: ["help", "string"],
  3: ["type", "uint"],
  4: ["metric", metricFields, "repeated"],
};

function decodeAll(bytes: Buffer): unknown[] {
  let offset = 0;
  const varint = (): number => {
    const byte = bytes.readUInt8(offset++);
    return byte < 0x80 ? byte : byte - 0x80 + 0x80 * varint();
  };
  const read = (type: Fields[number][1]): unknown => {
    if (type === "double") return bytes.readDoubleLE((offset += 8) - 8);
    const number = varint();
    if (type === "uint") return number;
    if (type === "sint") return number % 2 === 0 ? number / 2 : -(number + 1) / 2;
    if (type === "string") return bytes.toString("utf8", offset, (offset += number));
    const message: Record<string, unknown> = {};
    for (const end = offset + number; offset < end;) {
      const [name, inner, repeated] = assertDefined(type[varint() >> 3], "the field is known");
      message[name] = repeated === undefined ? read(inner) : [message[name] ?? [], read(inner)].flat();
    }
    return message;
  };
  const families: unknown[] = [];
  while (offset < bytes.length) families.push(read(familyFields));
  return families;
}

const registry = new Registry();
const common = { help: "two\nlines", labelNames: ["path"], registers: [registry] };
const path = 'a,le="1" \\ é';
new Counter({ name: "calls_count", ...common }).inc({ path }, 300);
new Gauge({ name: "limit", ...common, labelNames: [] }).set(-Infinity);
new Histogram({ name: "classic", ...common, buckets: [1] }).observe({ path }, 0.5);
const [classic, buckets] = [new Buckets([1]), new NativeBuckets()];
for (const value of [1, 1, 1.05, 0.8, 0]) for (const series of [classic, buckets]) series.observe(value);
registry.addCollector(
  () => familyText({ name: "both", type: "histogram", help: "" }, [classic.text("both", 'verb="GET"')]),
  () => [{ name: "both", labels: 'verb="GET"', buckets }],
);

const families = decodeAll(Buffer.from(await registry.protobuf()));
const label = [{ name: "path", value: path }];
const { help } = common;
const native = {
  schema: 3,
  zeroThreshold: 2 ** -20,
  zeroCount: 1,
  span: [{ offset: -2, length: 4 }],
  delta: [1, -1, 2, -1],
};
t.same(families, [
  { name: "calls_count", help, type: 0, metric: [{ label, counter: { value: 300 } }] },
  { name: "limit", help, type: 1, metric: [{ gauge: { value: -Infinity } }] },
  {
    name: "classic",
    help,
    type: 4,
    metric: [{ label, histogram: { count: 1, sum: 0.5, bucket: [{ count: 1, bound: 1 }] } }],
  },
  {
    name: "both",
    help: "",
    type: 4,
    metric: [
      {
        label: [{ name: "verb", value: "GET" }],
        histogram: { count: 5, sum: 1 + 1 + 1.05 + 0.8, bucket: [{ count: 4, bound: 1 }], ...native },
      },
    ],
  },
]);
