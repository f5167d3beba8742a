// CRDs and admission policies contain schemas, patterns and expressions that run on every later write. One that is too
// expensive is rejected when it is defined, or stopped when it runs. The server must keep running in both cases.
import type { JsonObject, JsonValue } from "@triarch/apimachinery";
import { type Attack, maps, startTarget } from "./target.ts";
import { definitions, post } from "./work/requests.ts";

const target = await startTarget();

const group = "hostile.example.com";
const admission = "/apis/admissionregistration.k8s.io/v1";

function definition(singular: string, schema: JsonValue): JsonValue {
  const names = { singular, plural: `${singular}s`, kind: singular, listKind: `${singular}list` };
  const versions = [{ name: "v1", served: true, storage: true, schema: { openAPIV3Schema: schema } }];
  return { metadata: { name: `${singular}s.${group}` }, spec: { group, scope: "Namespaced", names, versions } };
}

/** A schema whose `spec` has `properties` and must satisfy `rule`. */
function ruled(properties: JsonObject, rule: string): JsonValue {
  const spec = { type: "object", properties, "x-kubernetes-validations": [{ rule }] };
  return { type: "object", properties: { spec } };
}

async function made(attack: Attack): Promise<void> {
  const { statusCode, text } = await target.send(attack);
  if (statusCode !== 201) throw new Error(text.slice(0, 500));
}

/** Repeats the request until the new configuration has taken effect. */
async function untilResponse(attack: Attack, isWanted: (statusCode: number) => boolean): Promise<void> {
  for (let attempt = 0; attempt < 200; attempt++) if (isWanted((await target.send(attack)).statusCode)) return;
  throw new Error(`${attack.path} does not come to count`);
}

const texts = { a: { type: "array", maxItems: 500, items: { type: "string", maxLength: 10 } } };
const text = { s: { type: "string", maxLength: 100_000 } };

target.test("definitions that are too much", async ({ rejects }) => {
  const define = (what: string, schema: JsonValue, ...codes: number[]): Promise<void> =>
    rejects(what, post(definitions, definition("refused", schema)), ...codes);
  const levels = 20_000;
  const deep = `${'{"type":"object","properties":{"a":'.repeat(levels)}{}${"}}".repeat(levels)}`;
  const nested = JSON.stringify(definition("refused", "SCHEMA")).replace('"SCHEMA"', deep);
  await rejects("a schema without end", post(definitions, nested), 400);
  const cubic = "self.a.all(x, self.a.all(y, self.a.all(z, x == y || y == z)))";
  await define("a rule that costs too much", ruled({ a: { type: "array", items: { type: "string" } } }, cubic), 422);
  await define("a rule in parentheses", ruled(texts, `${"(".repeat(49_000)}true${")".repeat(49_000)}`), 422);
  const patterned = (pattern: string) => ({ type: "object", properties: { s: { type: "string", pattern } } });
  await define("a pattern that unfolds", patterned("((((a{1000}){1000}){1000}){1000})"), 422);
  await define("a long pattern", patterned("(a|b)".repeat(100_000)), 422);
});

target.test("rules and patterns end, whatever they meet", async ({ rejects }) => {
  const a = Array.from({ length: 500 }, (_, i) => `a${i}`);
  const s = "a".repeat(100_000);
  const cases: readonly (readonly [singular: string, schema: JsonValue, spec: JsonObject])[] = [
    ["square", ruled(texts, "self.a.all(x, self.a.all(y, x != y || x == y))"), { a }],
    ["replaced", ruled(text, "self.s.replace('', self.s).size() > 0"), { s }],
    ["formatted", ruled(text, "'%.999999999f'.format([1.5]).size() > 0"), { s }],
    [
      "backtracked",
      {
        type: "object",
        properties: { spec: { type: "object", properties: { s: { type: "string", pattern: "^(a+)+$" } } } },
      },
      { s: `${s}!` },
    ],
  ];
  for (const [singular, schema, spec] of cases) {
    await made(post(definitions, definition(singular, schema)));
    const attack = post(`/apis/${group}/v1/namespaces/default/${singular}s`, {
      apiVersion: `${group}/v1`,
      kind: singular,
      metadata: { name: "x" },
      spec,
    });
    await untilResponse({ path: attack.path }, (code) => code === 200);
    await rejects(singular, attack, 422);
  }
});

target.test("patterns that count high", async ({ rejects }) => {
  const s = { type: "string", pattern: "(a{1000}){19}b" };
  await made(post(definitions, definition("counted", { type: "object", properties: { s } })));
  await made(post(definitions, definition("matched", ruled(text, "!self.s.matches('(a{1000}){19}b')"))));
  for (const [singular, more, code] of [
    ["counted", { s: "a".repeat(1_000_000) }, 413],
    ["matched", { spec: { s: "a".repeat(100_000) } }, 422],
  ] as const) {
    const path = `/apis/${group}/v1/namespaces/default/${singular}s`;
    await untilResponse({ path }, (status) => status === 200);
    const object = { apiVersion: `${group}/v1`, kind: singular, metadata: { name: "x" }, ...more };
    await rejects(singular, post(path, object), code);
  }
});

target.test("defaults that make much of little", async ({ rejects }) => {
  const properties = Object.fromEntries(
    Array.from({ length: 1_000 }, (_, i) => [`p${i}`, { type: "string", default: "x".repeat(400) }]),
  );
  const schema = { type: "object", properties: { spec: { type: "array", items: { type: "object", properties } } } };
  await made(post(definitions, definition("filled", schema)));
  const path = `/apis/${group}/v1/namespaces/default/filleds`;
  await untilResponse({ path }, (code) => code === 200);
  const spec = Array.from({ length: 100_000 }, () => ({}));
  const object = { apiVersion: `${group}/v1`, kind: "filled", metadata: { name: "x" }, spec };
  await rejects("a list of nothing", post(path, object), 413);
});

target.test("policies whose values grow with each variable", async ({ t, rejects }) => {
  const chain = (letter: string, next: (before: string) => string) =>
    Array.from({ length: 45 }, (_, i) => ({
      name: `${letter}${i}`,
      expression: i === 0 ? "[object.metadata.name]" : next(`variables.${letter}${i - 1}`),
    }));
  const pairs = (letter: string) => chain(letter, (before) => `[${before}, ${before}]`);
  const cases: readonly (readonly [name: string, variables: readonly JsonObject[], expression: string])[] = [
    ["pairs", [...pairs("a"), ...pairs("b")], "variables.a44 == variables.b44"],
    ["doubled", chain("a", (before) => `${before} + ${before}`), "variables.a44.size() > 0"],
  ];
  const resourceRules = [{ apiGroups: [""], apiVersions: ["v1"], operations: ["CREATE"], resources: ["configmaps"] }];
  for (const [name, variables, expression] of cases) {
    const spec = { matchConstraints: { resourceRules }, variables, validations: [{ expression }] };
    await made(post(`${admission}/validatingadmissionpolicies`, { metadata: { name }, spec }));
    const binding = { metadata: { name }, spec: { policyName: name, validationActions: ["Deny"] } };
    await made(post(`${admission}/validatingadmissionpolicybindings`, binding));
    const attack = post(`${maps}?dryRun=All`, { metadata: { name: "x" } });
    await untilResponse(attack, (code) => code !== 201);
    await rejects(name, attack, 422);
    const path = `${admission}/validatingadmissionpolicybindings/${name}`;
    t.equal((await target.send({ method: "DELETE", path })).statusCode, 200);
    await untilResponse(attack, (code) => code === 201);
  }
});
