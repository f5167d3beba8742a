// Transcoding JSON bytes to protobuf must produce the same bytes as encoding the parsed object, for every kind and any
// JSON layout.
import t from "tap";
import { equalBytes, type Rng, seededRng, utf8 } from "@triarch/base";
import {
  apiVersionOf,
  encodeProtobuf,
  inEnvelope,
  protobufMessage,
  readStructure,
  resources,
  typeNameOfKind,
} from "@triarch/api";
import type { JsonObject, JsonValue, MutableObject } from "@triarch/apimachinery";
import { randomObject } from "./random-object.ts";
import { clusterObjects, exchanges } from "./recorded.ts";
import { rareKinds } from "./rare-kinds.ts";

const seed = Number(process.env["SEED"] ?? 20_261_219);
const roundsPerKind = 40;

const kinds = [...new Map(resources.map((info) => [`${apiVersionOf(info)} ${info.kind}`, info])).values()];

/** @param text of the object's JSON */
function isSame(apiVersion: string, kind: string, text: string): boolean {
  const wanted = encodeProtobuf(apiVersion, kind, JSON.parse(text) as JsonObject);
  return equalBytes(inEnvelope(apiVersion, kind, protobufMessage(apiVersion, kind, utf8(text))), wanted);
}

t.test("random objects of every kind, in any order of their members", async (t) => {
  t.comment(`seed ${seed}`);
  const rng = seededRng(seed);
  for (const info of kinds) {
    const apiVersion = apiVersionOf(info);
    const typeName = typeNameOfKind(apiVersion, info.kind);
    if (typeName === undefined) continue;
    const different: string[] = [];
    for (let round = 0; round < roundsPerKind; round++) {
      const random: MutableObject = { apiVersion, kind: info.kind, ...randomObject(typeName, rng) };
      const { object } = readStructure(typeName, random);
      for (const text of [JSON.stringify(object), JSON.stringify(shuffled(object, rng))]) {
        if (!isSame(apiVersion, info.kind, text)) different.push(text);
      }
    }
    t.same(different.slice(0, 1), [], `${apiVersion} ${info.kind}`);
  }
});

t.test("objects of a real cluster", async (t) => {
  const created = exchanges("life/")
    .filter((exchange) => exchange.response.status === 201)
    .map((exchange) => exchange.response.body as JsonObject);
  const objects = [...created, ...clusterObjects(), ...rareKinds].filter(
    ({ apiVersion, kind }) => typeNameOfKind(apiVersion as string, kind as string) !== undefined,
  );
  const different = objects
    .map((object) => JSON.stringify(object).replaceAll('"<time>"', '"2026-01-02T03:04:05Z"'))
    .filter((text) => {
      const { apiVersion, kind } = JSON.parse(text) as { readonly apiVersion: string; readonly kind: string };
      return !isSame(apiVersion, kind, text);
    });
  t.same(different, []);
  t.ok(objects.length > 300);
});

t.test("unusual JSON", async (t) => {
  const metadata = '{"name":"a","labels":{"b":"1","a":"2","10":"x","9":"y"}}';
  const texts = [
    '{"metadata":null,"data":null}',
    '{"metadata":{"annotations":{"ä":"1","z":"ü😀","\\u0001":"\\"\\n"}},"unknown":{"data":["}"]},"data":{}}',
    `{"data":{"a":"${"x".repeat(20_000)}"},"metadata":${metadata}}`,
    `{ "metadata": ${metadata}, "immutable" : true }`,
    '{"metadata":{"name":"a","name":"b"}}',
    '{"metadata":{"deletionGracePeriodSeconds":9007199254740991,"generation":-1}}',
    '{"metadata":{"creationTimestamp":"1969-12-31T23:59:59Z","deletionTimestamp":"2024-02-29T12:00:00+01:00"}}',
    '{"metadata":{"creationTimestamp":"2000-02-29T00:00:00Z","deletionTimestamp":"2100-03-01T00:00:00Z"}}',
    `{"metadata":{"managedFields":[{"fieldsV1":{"f:a{":{"k:{\\"b\\":[1]}":{}}}},{}]},"binaryData":{"a":"AAEC"}}`,
    "{}",
  ];
  for (const text of texts) t.ok(isSame("v1", "ConfigMap", text), text.slice(0, 100));
  const scale = '{"spec":{"replicas":-3,"strategy":{"rollingUpdate":{"maxSurge":-1,"maxUnavailable":"5%"}}}}';
  t.ok(isSame("apps/v1", "Deployment", scale));
  const rejected: readonly (readonly [string, string])[] = [
    ['{"data":{"a":5}}', "ProtobufError"],
    ['{"metadata":{"name":"a"}', "SyntaxError"],
    ['{"metadata":{"name":"a', "SyntaxError"],
    ["", "SyntaxError"],
  ];
  for (const [text, name] of rejected) t.throws(() => protobufMessage("v1", "ConfigMap", utf8(text)), { name }, text);
});

function shuffled(value: JsonValue, rng: Rng): JsonValue {
  if (Array.isArray(value)) return (value as readonly JsonValue[]).map((item) => shuffled(item, rng));
  if (value === null || typeof value !== "object") return value;
  const entries = Object.entries(value as Readonly<Record<string, JsonValue>>).map(([key, field]) => ({
    key,
    field: shuffled(field, rng),
    at: rng.next(),
  }));
  return Object.fromEntries(entries.sort((left, right) => left.at - right.at).map(({ key, field }) => [key, field]));
}

t.test("long strings with quotes and backslashes at any offset", async (t) => {
  const rng = seededRng(seed);
  const pieces = ['"', "\\", "\\".repeat(70), "}", "a".repeat(61), "a".repeat(127), "a".repeat(300)];
  const texts = Array.from({ length: 300 }, () => {
    const value = Array.from({ length: 1 + rng.int(8) }, () => pieces[rng.int(pieces.length)]).join("");
    return JSON.stringify({ unknown: { value }, data: { value }, metadata: { name: "a" }, other: value });
  });
  t.same(texts.filter((text) => !isSame("v1", "ConfigMap", text)).slice(0, 1), []);
});
