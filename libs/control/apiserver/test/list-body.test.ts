// Long lists are streamed in parts. Each format equals the unstreamed document, memory stays bounded, many lists can
// share a connection, and a stalled or disconnected client does not block others.
import { once } from "node:events";
import { connect, type ClientHttp2Session } from "node:http2";
import { buffer } from "node:stream/consumers";
import { crc32, gunzipSync } from "node:zlib";
import t from "tap";
import { decodeProtobuf, protobufMessage } from "@triarch/api";
import { isObject, type JsonObject, listAt, objectAt } from "@triarch/apimachinery";
import { parse as parseYaml } from "yaml";
import { systemPlatform } from "@triarch/platform";
import { listParts } from "../src/codec/list-body.ts";
import { releasePart, joined, listPartBytes } from "../src/codec/part-buffers.ts";
import { configMap, startTestServer, testCa, token } from "./support/test-server.ts";

const server = await startTestServer();
t.teardown(() => server.close());

const path = "/api/v1/namespaces/default/configmaps";
t.setTimeout(110_000);

/** More bytes than the protobuf encoder keeps between measuring and sending. */
const itemCount = 45;
const filler = "x".repeat(100_000);
const meta = "g=meta.k8s.io;v=v1";

for (let at = 0; at < itemCount; at++) {
  await server.call("POST", path, configMap(`c${String(at).padStart(3, "0")}`, { filler }));
}

function session(): ClientHttp2Session {
  const opened = connect(server.url, { ca: testCa.certificatePem, maxSessionMemory: 1_000 });
  t.teardown(() => opened.destroy());
  return opened;
}

const head = (accept: string) => ({ ":path": path, authorization: `Bearer ${token}`, accept });

t.test("every form of a long list is whole", async (t) => {
  const get = (accept: string) => server.call("GET", path, undefined, { accept });
  const namesOf = (list: JsonObject, field = "items"): readonly unknown[] =>
    listAt(list, field)
      .filter(isObject)
      .map((item) => objectAt(objectAt(item, "object") ?? item, "metadata")?.["name"]);
  const plain = await get("application/json");
  t.match(plain.body, { kind: "ConfigMapList", apiVersion: "v1", metadata: { resourceVersion: String } });
  t.equal(plain.headers["content-length"], undefined, "its length is not known in front");
  const names = namesOf(plain.body);
  t.equal(names.length, itemCount);
  t.same(parseYaml((await get("application/yaml")).text), plain.body);

  const table = await get(`application/json;as=Table;${meta}`);
  t.match(table.body, { kind: "Table", columnDefinitions: [{ name: "Name" }, { name: "Data" }, { name: "Age" }] });
  t.same(namesOf(table.body, "rows"), names);
  const metadata = await get(`application/json;as=PartialObjectMetadataList;${meta}`);
  t.match(metadata.body, { kind: "PartialObjectMetadataList", apiVersion: "meta.k8s.io/v1" });
  t.same(namesOf(metadata.body), names);

  const protobuf = await protobufOf("application/vnd.kubernetes.protobuf");
  t.same(decodeProtobuf(protobuf).object, plain.body);
  const partial = await protobufOf(`application/vnd.kubernetes.protobuf;as=PartialObjectMetadataList;${meta}`);
  t.match(decodeProtobuf(partial), { kind: "PartialObjectMetadataList" });
  t.same(namesOf(decodeProtobuf(partial).object), names);
  const old = await protobufOf(
    "application/vnd.kubernetes.protobuf;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1beta1",
  );
  t.match(decodeProtobuf(old), { apiVersion: "meta.k8s.io/v1beta1", kind: "PartialObjectMetadataList" });
});

async function protobufOf(accept: string): Promise<Uint8Array> {
  const chunks: Buffer[] = [];
  for await (const chunk of session().request(head(accept)) as AsyncIterable<Buffer>) chunks.push(chunk);
  return Buffer.concat(chunks);
}

t.test("parts have about the target size and are encoded lazily", async (t) => {
  let made = 0;
  const items = Array.from({ length: 100 }, () => filler.repeat(10));
  const encode = (item: string): Uint8Array => Buffer.from(JSON.stringify({ name: made++, item }));
  const parts = listParts(systemPlatform, { head: { kind: "List" }, field: "items", items, encode }, "json");
  const first = parts.next().value as Uint8Array;
  t.equal(first.length, listPartBytes, "a large item is split");
  t.ok(made === 1, `${made} items were made for the first part`);
});

t.test("a released part's buffer is reused", (t) => {
  const piece = (byte: number): Uint8Array => new Uint8Array(listPartBytes / 2).fill(byte);
  const firstPart = joined([piece(1), piece(2)], listPartBytes);
  const other = joined([piece(3), piece(4)], listPartBytes);
  t.not(firstPart.buffer, other.buffer);
  releasePart(firstPart);
  const again = joined([piece(5), piece(6)], listPartBytes);
  t.equal(again.buffer, firstPart.buffer);
  t.ok(Buffer.concat([piece(5), piece(6)]).equals(again), "whole, and nothing of what was there");
  const large = joined([new Uint8Array(10 * listPartBytes)], 10 * listPartBytes);
  releasePart(large);
  t.not(joined([piece(7), piece(8)], listPartBytes).buffer, large.buffer, "memory of another size is not kept");
  const foreign = new Uint8Array(again.buffer.byteLength);
  releasePart(foreign);
  t.not(joined([piece(7), piece(8)], listPartBytes).buffer, foreign.buffer, "nor is a cached object of the same size");
  t.end();
});

t.test("50 lists of several parts at once on one connection", async (t) => {
  const opened = session();
  const wanted = 4 * listPartBytes;
  const limit = Math.ceil(wanted / filler.length);
  const read = async () => {
    const stream = opened.request({ ...head("application/json"), ":path": `${path}?limit=${limit}` });
    let sizeBytes = 0;
    let checksum = 0;
    for await (const chunk of stream as AsyncIterable<Buffer>) {
      sizeBytes += chunk.length;
      checksum = crc32(chunk, checksum);
    }
    return { sizeBytes, checksum };
  };
  const alone = await read();
  t.ok(alone.sizeBytes > wanted);
  const together = await Promise.all(Array.from({ length: 50 }, read));
  for (const item of together) t.same(item, alone, "memory that one is done with is not another's yet");
});

t.test("clients that stall or disconnect do not block others", async (t) => {
  const opened = session();
  const streams = Array.from({ length: 50 }, () => opened.request(head("application/json")));
  await Promise.all(streams.map((stream) => once(stream, "response")));
  const meanwhile = await server.call("GET", `${path}/c000`);
  t.equal(meanwhile.statusCode, 200);
  for (const stream of streams.slice(0, 25)) stream.close();
  opened.destroy();
  t.equal((await server.call("GET", path)).statusCode, 200);
});

t.test("large responses are compressed for clients that accept gzip", async (t) => {
  const gzip = { "accept-encoding": "deflate, gzip;q=0.5" };
  const opened = session();
  const get = async (more: Readonly<Record<string, string>>, wanted = path) => {
    const stream = opened.request({ ...head("application/json"), ":path": wanted, ...more });
    const [headers] = (await once(stream, "response")) as [Readonly<Record<string, string>>];
    const chunks: Buffer[] = [];
    for await (const chunk of stream as AsyncIterable<Buffer>) chunks.push(chunk);
    return { headers, body: Buffer.concat(chunks) };
  };
  const plain = await get({});
  t.equal(plain.headers["content-encoding"], undefined);
  const packed = await get(gzip);
  t.match(packed.headers, { "content-encoding": "gzip", vary: "Accept-Encoding" });
  t.ok(packed.body.length < plain.body.length / 10);
  t.ok(gunzipSync(packed.body).equals(plain.body));
  t.equal((await get(gzip, `${path}/c000`)).headers["content-encoding"], undefined, "small ones are not");
  t.equal((await get({ "accept-encoding": "gzip;q=0" })).headers["content-encoding"], undefined);
  const document = await get(gzip, "/openapi/v2");
  t.equal(document.headers["content-encoding"], "gzip");
  t.match(JSON.parse(gunzipSync(document.body).toString()), { swagger: "2.0" });
});

t.test("a protobuf list of many items is compressed too", async (t) => {
  const many = "/api/v1/namespaces/kube-public/configmaps";
  for (let at = 0; at < 120; at++) await server.call("POST", many, configMap(`m${at}`, { a: filler.slice(0, 2_000) }));
  const stream = session().request({
    ...head("application/vnd.kubernetes.protobuf"),
    ":path": many,
    "accept-encoding": "gzip",
  });
  const [headers] = (await once(stream, "response")) as [Readonly<Record<string, string>>];
  t.equal(headers["content-encoding"], "gzip");
  t.ok(listAt(decodeProtobuf(gunzipSync(await buffer(stream))).object, "items").length >= 120);
});

t.test("so is the response to a write", async (t) => {
  const write = { ":method": "POST", ":path": `${path}?dryRun=All`, "content-type": "application/json" };
  const stream = session().request({ ...head("application/json"), ...write, "accept-encoding": "gzip" });
  stream.end(JSON.stringify(configMap("written", { a: filler, b: filler })));
  t.match(await once(stream, "response"), [{ ":status": 201, "content-encoding": "gzip" }]);
  t.match(JSON.parse(gunzipSync(await buffer(stream)).toString()), { metadata: { name: "written" } });
});

t.test("a client may choose its audit ID", async (t) => {
  const named = (id: string) => server.call("GET", `${path}/c000`, undefined, { "audit-id": id });
  t.equal((await named("mine-1")).headers["audit-id"], "mine-1");
  t.match((await named("x".repeat(65))).headers["audit-id"], /^[0-9a-f-]{36}$/);
});

t.test("encoding a protobuf list yields to other work", async (t) => {
  const items = Array.from({ length: 1_000 }, (_, at) => ({ metadata: { name: `c${at}` }, data: { a: "1" } }));
  const head = { kind: "ConfigMapList", apiVersion: "v1", metadata: {} };
  const encode = (item: JsonObject) => protobufMessage("v1", "ConfigMap", Buffer.from(JSON.stringify(item))).slice();
  const parts = [...listParts(systemPlatform, { head, field: "items", items, encode }, "protobuf")].filter(
    (part) => part instanceof Uint8Array,
  );
  t.equal(parts.filter((part) => part.length === 0).length, 10, "a pause after each hundred");
  t.equal(listAt(decodeProtobuf(Buffer.concat(parts)).object, "items").length, items.length);
});
