// Bodies designed to break a decoder: nesting, sizes, numbers, encodings, bombs. Each must get a 4xx with a Status, and
// the server must keep running within its memory limit.
import { gzipSync } from "node:zlib";
import type { JsonObject } from "@triarch/apimachinery";
import { maps, startTarget, type Attack } from "./target.ts";
import { list, pods, withBody } from "./work/requests.ts";

const target = await startTarget();

const post = (type: string, body: string | Uint8Array): Attack => withBody("POST", maps, type, body);
const json = (body: string): Attack => post("json", body);
const yaml = (body: string): Attack => post("yaml", body);
const protobuf = (...parts: readonly (string | Uint8Array)[]): Attack =>
  post("vnd.kubernetes.protobuf", Buffer.concat(parts.map((part) => Buffer.from(part as string))));
const configMap = (more: string): string => `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"x"}${more}}`;
const patch = (type: string, body: string | Uint8Array): Attack => withBody("PATCH", `${maps}/victim`, type, body);

target.test("JSON", async ({ rejects }) => {
  const deep = 90_000;
  await rejects("nesting", json(`${'{"a":'.repeat(deep)}1${"}".repeat(deep)}`), 400);
  await rejects("lists", json(`${"[".repeat(deep)}${"]".repeat(deep)}`), 400);
  await rejects("nesting that never ends", json("[".repeat(90_000)), 400);
  await rejects("megabytes of nesting", json("[".repeat(2_000_000)), 400);
  await rejects("nesting in a field", json(configMap(`,"data":{"a":${"[".repeat(deep)}${"]".repeat(deep)}}`)), 400);
  await rejects("a number with an exponent", json(configMap(',"immutable":1e999999')), 400);
  const digits = "9".repeat(1_000_000);
  await rejects("a number of a million digits", json(configMap(`,"metadata":{"generation":${digits}}`)), 400);
  // In Latin-1, é is a single byte, which is invalid UTF-8.
  const latin = Buffer.from(configMap(',"data":{"a":"caf\u00e9"}'), "latin1");
  for (const type of ["json", "yaml"]) await rejects(`not UTF-8, ${type}`, post(type, latin), 400);
  for (const type of ["merge-patch+json", "strategic-merge-patch+json"]) {
    await rejects(`not UTF-8, ${type}`, patch(type, latin), 400);
  }
  await rejects("a lone surrogate as name", json('{"metadata":{"name":"\\ud800"}}'), 422);
  await rejects("a name of a megabyte", json(`{"metadata":{"name":"${"a".repeat(1_000_000)}"}}`), 422);
  await rejects("zero bytes", json("\0".repeat(1000)), 400);
  await rejects("two documents", json(configMap("") + configMap("")), 400);
  await rejects("too large", json(configMap(`,"data":{"a":"${"x".repeat(4_000_000)}"}`)), 413);
  await rejects("__proto__", json('{"__proto__":{"name":"x"},"metadata":{}}'), 422);
});

target.test("reports of duplicate and unknown fields have a bounded size", async ({ t, rejects }) => {
  const many = Array.from({ length: 99_000 }, (_, i) => `"unknown${i}":1`).join(",");
  const strict = { ...json(configMap(`,${many}`)), path: `${maps}?fieldValidation=Strict` };
  await rejects("a hundred thousand unknown fields", strict, 400);
  t.ok((await target.send(strict)).text.length < 20_000, "the response is short");
  const twice = configMap(`,"data":{${Array.from({ length: 99_000 }, () => '"a":"1"').join(",")}}`);
  await rejects("a key a hundred thousand times", { ...strict, body: twice }, 400);
  const warned = await target.send({ ...json(configMap(`,${many}`)), path: `${maps}?fieldValidation=Warn` });
  t.equal(warned.statusCode, 201, "warnings are cut, the object is made");
});

target.test("a million labels", async ({ rejects }) => {
  const labels = Array.from({ length: 200_000 }, (_, i) => `"l${i}":""`).join(",");
  await rejects("labels", json(`{"metadata":{"name":"x","labels":{${labels}}}}`), 413);
  const annotations = Array.from({ length: 100_000 }, (_, i) => `"${"a".repeat(70)}${i}":""`).join(",");
  await rejects("bad annotations", json(`{"metadata":{"name":"x","annotations":{${annotations}}}}`), 413, 422);
});

target.test("YAML", async ({ rejects }) => {
  const levels = Array.from({ length: 12 }, (_, i) => `a${i + 1}: &a${i + 1} [${`*a${i},`.repeat(10)}]`).join("\n");
  await rejects("alias bomb", yaml(`a0: &a0 x\n${levels}\n`), 400);
  await rejects("an anchor that holds itself", yaml("&a [*a]"), 400);
  await rejects(
    "nesting by indentation",
    yaml(Array.from({ length: 1_500 }, (_, i) => `${" ".repeat(i)}a:`).join("\n")),
    400,
  );
  await rejects("nesting in flow", yaml("[".repeat(200_000)), 400);
  await rejects("many documents", yaml("---\na: 1\n".repeat(10_000)), 422);
  const keys = Array.from({ length: 40_000 }, (_, i) => `k${i}: 1`).join("\n");
  await rejects("many keys", yaml(keys), 422);
  await rejects("one key many times", yaml("a: 1\n".repeat(40_000)), 422);
  await rejects("a tag", yaml('!!js/function "x"'), 400);
  await rejects("a duplicate key", yaml("metadata: {name: x}\nmetadata: {name: y}"), 400);
  await rejects("tabs and controls", yaml("\t\u0001: ["), 400);
});

target.test("protobuf", async ({ rejects }) => {
  const magic = "k8s\0";
  const bytes = (...values: number[]): Uint8Array => Uint8Array.from(values);
  await rejects("magic alone", protobuf(magic), 400);
  await rejects("no magic", protobuf(bytes(0x0a, 0x00)), 400);
  await rejects("cut off", protobuf(magic, bytes(0x0a, 0xff, 0xff, 0xff, 0xff, 0x0f)), 400);
  await rejects(
    "a length past 2^32",
    protobuf(magic, bytes(0x12, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f)),
    400,
  );
  await rejects("an endless varint", protobuf(magic, new Uint8Array(1000).fill(0xff)), 400);
  await rejects("groups", protobuf(magic, new Uint8Array(1_000_000).fill(0x0b)), 400);
  const type = Buffer.from("\x0a\x0f\x0a\x02v1\x12\x09ConfigMap", "latin1");
  const raw = (content: Uint8Array): Uint8Array => {
    const length = [
      (content.length & 0x7f) | 0x80,
      ((content.length >> 7) & 0x7f) | 0x80,
      (content.length >> 14) & 0x7f,
    ];
    return Buffer.concat([bytes(0x12, ...length), content]);
  };
  await rejects("groups inside the object", protobuf(magic, type, raw(new Uint8Array(500_000).fill(0x7b))), 400);
  await rejects("empty fields", protobuf(magic, type, raw(Buffer.from("\x12\x00".repeat(90_000), "latin1"))), 422, 400);
});

target.test("compressed bodies are not unpacked", async ({ rejects }) => {
  const bomb = gzipSync(Buffer.alloc(100 * 1024 * 1024, 0x20));
  const attack: Attack = {
    ...post("json", bomb),
    headers: { "content-type": "application/json", "content-encoding": "gzip" },
  };
  await rejects("a gzip bomb", attack, 400, 415);
});

target.test("patches", async ({ t, rejects }) => {
  const victim = { metadata: { name: "victim" }, data: { a: "x".repeat(1_000_000) } };
  t.equal((await target.send(json(JSON.stringify(victim)))).statusCode, 201);
  const copies = Array.from({ length: 9_000 }, (_, i) => ({ op: "copy", from: "/data/a", path: `/data/b${i}` }));
  await rejects("copies of a large value", patch("json-patch+json", JSON.stringify(copies)), 422);
  const doubling = Array.from({ length: 60 }, (_, i) => ({ op: "copy", from: "/data", path: `/data/c${i}` }));
  await rejects("copies of itself", patch("json-patch+json", JSON.stringify(doubling)), 422);
  const many = Array.from({ length: 10_001 }, () => ({ op: "test", path: "/data/a", value: "y" }));
  await rejects("too many operations", patch("json-patch+json", JSON.stringify(many)), 413);
  await rejects(
    "a pointer without end",
    patch("json-patch+json", `[{"op":"add","path":"${"/a".repeat(500_000)}","value":1}]`),
    422,
  );
  const deep = `${'{"data":'.repeat(50_000)}1${"}".repeat(50_000)}`;
  for (const type of ["merge-patch+json", "strategic-merge-patch+json"]) {
    await rejects(`deep ${type}`, patch(type, deep), 400, 422);
    await rejects(`no object as ${type}`, patch(type, "[]"), 400);
  }
  const apply = (body: string | Uint8Array): Attack => ({
    ...patch("apply-patch+yaml", body),
    path: `${maps}/victim?fieldManager=m&force=true`,
  });
  await rejects("a deep apply", apply(deep), 400);
  await rejects("an apply that is not UTF-8", apply(Buffer.from('data: {a: "caf\u00e9"}', "latin1")), 400);
  await rejects("an alias bomb as apply", apply(`a: &a [${"x,".repeat(1000)}]\nb: [${"*a,".repeat(1000)}]`), 400);
  const directives = `{"data":{"$patch":"replace"},"$setElementOrder/data":[${'"a",'.repeat(1000)}"a"],"$retainKeys":5}`;
  await rejects("bad directives", patch("strategic-merge-patch+json", directives), 400, 422);
});

target.test("the cost of a long list is linear", async ({ t }) => {
  const ok = async (what: string, attack: Attack, ...codes: number[]): Promise<void> => {
    const response = await target.send(attack);
    t.ok(
      codes.includes(response.statusCode),
      `${what}: ${response.statusCode} ${response.status.message ?? ""}`.slice(0, 150),
    );
  };
  const strategic = (metadata: object): Attack =>
    patch("strategic-merge-patch+json", JSON.stringify({ data: null, metadata }));
  const finalizers = (letter: string, count: number) => list(count, (i) => `example.com/${letter}${i}`);
  await ok("a merged list", strategic({ finalizers: finalizers("a", 12_000) }), 200);
  await ok("merged again", strategic({ finalizers: finalizers("b", 12_000) }), 200);
  const order = finalizers("b", 12_000);
  await ok("with an order", strategic({ finalizers: order, "$setElementOrder/finalizers": order }), 200);
  await ok("with deletions", strategic({ "$deleteFromPrimitiveList/finalizers": order }), 200);
  const operations = list(5_000, (i) => ({ op: "add", path: "/metadata/finalizers/0", value: `example.com/c${i}` }));
  await ok("inserted one by one", patch("json-patch+json", JSON.stringify(operations)), 200);
  const pod = (spec: JsonObject): Attack =>
    withBody("POST", pods, "json", { metadata: { generateName: "long-" }, spec });
  await ok("containers", pod({ containers: list(3_000, (i) => ({ name: `c${i}`, image: "i" })) }), 201);
  const env = list(12_000, (i) => ({ name: `E${i}`, value: "x" }));
  await ok("variables", pod({ containers: [{ name: "c", image: "i", env }] }), 201);
  const volumeMounts = list(4_000, (i) => ({ name: `v${i}`, mountPath: `/v${i}` }));
  const volumes = list(4_000, (i) => ({ name: `v${i}`, emptyDir: {} }));
  await ok("volumes", pod({ containers: [{ name: "c", image: "i", volumeMounts }], volumes }), 201);
});
