// Pretty-printed JSON matches JSON.stringify, however the input is split.
import t from "tap";
import { seededRng } from "@triarch/base";
import { wantsIndentation, JsonIndenter } from "../src/codec/indent-json.ts";
import { configMap, startTestServer } from "./support/test-server.ts";

t.test("any document, cut anywhere", async (t) => {
  const documents = [
    {},
    [],
    "text",
    { a: {}, b: [], c: [{}, [], [1, -2.5e9, true, null]], "d{": 'quotes " and \\', e: "ä€😀[,:]", "": { "\\": "\n" } },
  ];
  const rng = seededRng(7);
  for (const document of documents) {
    const json = Buffer.from(JSON.stringify(document));
    for (let round = 0; round < 20; round++) {
      const indenter = new JsonIndenter();
      const cut = rng.int(json.length + 1);
      const parts = [json.subarray(0, cut), json.subarray(cut)].map((part) => indenter.part(part));
      t.equal(Buffer.concat(parts).toString(), JSON.stringify(document, null, 2));
    }
  }
});

t.test("which clients get indented JSON", async (t) => {
  const none = new URLSearchParams();
  t.ok(wantsIndentation(none, "curl/8.5.0"));
  t.ok(wantsIndentation(none, "Mozilla/5.0 (X11; Linux x86_64)"));
  t.notOk(wantsIndentation(none, "kubectl/v1.36.0"));
  t.notOk(wantsIndentation(none, undefined));
  t.notOk(wantsIndentation(new URLSearchParams("pretty=false"), "curl/8.5.0"));
  t.ok(wantsIndentation(new URLSearchParams("pretty=true"), "kubectl/v1.36.0"));
});

t.test("objects, long lists and failures", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const path = "/api/v1/namespaces/default/configmaps";
  for (let at = 0; at < 60; at++) await server.call("POST", path, configMap(`c${at}`, { at: String(at) }));
  const curl = { "user-agent": "curl/8.5.0" };
  for (const item of [`${path}/c1`, path, `${path}/none`, "/api/v1", "/version"]) {
    const { text, body } = await server.call("GET", item, undefined, curl);
    t.equal(text, JSON.stringify(body, null, 2), item);
  }
  const { text } = await server.call("GET", `${path}/c1`, undefined, { ...curl, accept: "application/yaml" });
  t.match(text, /^apiVersion: v1\n/);
});
