// The limits on what one request may make the server do. test/hostile/work measures what they cost.
import { collectErrors, fieldErrorsMax, type JsonObject, listAt, objectAt, required } from "@triarch/apimachinery";
import t from "tap";
import { parse } from "yaml";
import { readYaml } from "../src/codec/yaml.ts";
import { yamlText } from "../src/codec/yaml-text.ts";
import { configMap, pod, startTestServer } from "./support/test-server.ts";

const maps = "/api/v1/namespaces/default/configmaps";
const asYaml = { "content-type": "application/yaml" };
const server = await startTestServer();
t.teardown(() => server.close());

const keys = (count: number, prefix = "k"): Record<string, string> =>
  Object.fromEntries(Array.from({ length: count }, (_, i) => [`${prefix}${i}`, ""]));
const causesOf = (status: JsonObject): number => listAt(objectAt(status, "details") ?? {}, "causes").length;

t.test("validation stops, and a response shows its first hundred errors", async (t) => {
  const endless = (): never => {
    for (;;) required("a");
  };
  t.equal(collectErrors(endless).length, fieldErrorsMax);
  const containers = Array.from({ length: 8_000 }, () => ({}));
  const { statusCode, body, text } = await server.call(
    "POST",
    "/api/v1/namespaces/default/pods",
    pod("p", { containers }),
  );
  t.equal(statusCode, 422);
  t.equal(causesOf(body), 100);
  t.match(body["message"], /containers\[0\]\.name: Required value.*fix these 100 errors to see the others/);
  t.ok(text.length < 50_000);
  const huge = await server.call("POST", maps, configMap("X".repeat(2_000_000)));
  t.ok(huge.text.length < 200_000, "a huge value is not quoted whole");
  t.match(huge.text, /characters omitted.*must be no more than 253/);
});

t.test("apply counts all conflicts and lists a hundred", async (t) => {
  await server.call("POST", maps, configMap("owned", keys(300)));
  const changed = configMap("owned", Object.fromEntries(Object.keys(keys(300)).map((key) => [key, "x"])));
  const type = { "content-type": "application/apply-patch+yaml" };
  const { body } = await server.call("PATCH", `${maps}/owned?fieldManager=other`, changed, type);
  t.match(body["message"], /^Apply failed with 300 conflicts.*and 200 more/s);
  t.equal(causesOf(body), 100);
});

t.test("repeated keys are bounded", async (t) => {
  const body = (repeats: number): string => `{"metadata":{"name":"twice"},"data":{${'"a":"",'.repeat(repeats)}"a":""}}`;
  t.match((await server.call("POST", maps, body(1_001))).body, { code: 400, message: /send each key once/ });
  t.equal((await server.call("POST", maps, body(1_000))).statusCode, 201);
});

t.test("large YAML is parsed by a thread, with the same results", async (t) => {
  const padding = `#${" ".repeat(20_000)}\n`;
  const created = await server.call("POST", maps, `${padding}metadata: {name: large}\ndata: {a: b, a: c}`, asYaml);
  t.same(created.body["data"], { a: "c" });
  t.match(created.headers["warning"], /line 3: key \\"a\\" already set/);
  t.match((await server.call("POST", maps, `${padding}a: [,,]`, asYaml)).body, { code: 400, message: /line 2/ });
  t.match((await server.call("POST", maps, "[".repeat(1_100), asYaml)).body, { code: 400, message: /max depth/ });
});

t.test("a large response in YAML reads back as the same document", async (t) => {
  const strings = [
    "",
    "no",
    "Y",
    "null",
    "012",
    "1e3",
    "e3",
    "a: b",
    "a\nb",
    " a",
    "é\u0085\u2028\u007f",
    "<<",
    "2026-01-02",
  ];
  const document = {
    strings,
    keys: Object.fromEntries([...strings, "k".repeat(2_000)].map((key) => [key, { a: [[1.5, null], {}, []] }])),
    many: Array.from({ length: 6_000 }, (_, i) => ({ i, even: i % 2 === 0 })),
  };
  const text = yamlText(document);
  t.strictSame(readYaml(text).value, document);
  t.strictSame(parse(text), document);
});
