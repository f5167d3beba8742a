// A watch that begins with the current state is compressed for a client that accepts gzip.
import { createInterface } from "node:readline";
import { createGunzip, gunzipSync } from "node:zlib";
import t from "tap";
import { request } from "undici";
import { configMap, startTestServer, token } from "./support/test-server.ts";

const server = await startTestServer();
t.teardown(() => server.close());
const maps = "/api/v1/namespaces/default/configmaps";
const watchList = "sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true";
const data = { text: "compressible ".repeat(8_000) };
const count = 20;
for (let i = 0; i < count; i++) await server.call("POST", maps, configMap(`m${i}`, data));

function watch(query: string, encoding = "gzip") {
  const headers = { authorization: `Bearer ${token}`, "accept-encoding": encoding };
  return request(`${server.url}${maps}?watch=true&${query}`, { dispatcher: server.agent, headers });
}

t.test("every event can be decoded as soon as it is sent", async (t) => {
  const { headers, body } = await watch(watchList);
  t.has(headers, { "content-encoding": "gzip", vary: "Accept-Encoding" });
  const lines = createInterface({ input: body.on("error", () => undefined).pipe(createGunzip()) })[
    Symbol.asyncIterator
  ]();
  const next = async () => JSON.parse(String((await lines.next()).value)) as { type: string; object: object };
  let added = 0;
  while ((await next()).type === "ADDED") added += 1;
  t.ok(added >= count);
  for (const later of [{ a: "small" }, data]) {
    await server.call("PUT", `${maps}/m0`, configMap("m0", later));
    t.has(await next(), { type: "MODIFIED", object: { data: later } });
  }
  body.destroy();
});

t.test("a watch that ends is a complete and much smaller gzip stream", async (t) => {
  const compressed = await (await watch(`${watchList}&timeoutSeconds=1`)).body.bytes();
  t.ok(gunzipSync(compressed).length > 10 * compressed.length);
});

t.test("other watches and clients get no compression", async (t) => {
  for (const { headers, body } of [await watch("allowWatchBookmarks=true"), await watch(watchList, "identity")]) {
    t.equal(headers["content-encoding"], undefined);
    body.on("error", () => undefined).destroy();
  }
});
