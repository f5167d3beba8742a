import { once } from "node:events";
import { createServer, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import t, { type Test } from "tap";
import { resourceRefs } from "@triarch/client";
import { systemPlatform } from "@triarch/platform";
import { readingFrom, type ClusterConnection } from "../src/index.ts";

/** Reads three objects at once. @returns who served each, the connections, and the balanced clients that are left open */
async function read(t: Test, respond: (stream: ServerHttp2Stream) => void) {
  const counts = { sessions: 0, open: 0 };
  const server = createServer().listen(0, "127.0.0.1");
  server.on("session", () => counts.sessions++);
  server.on("stream", (stream: ServerHttp2Stream) => respond(stream.on("error", () => undefined)));
  t.teardown(() => void server.close());
  await once(server, "listening");
  const balanced = {
    raw: async () => ({ statusCode: 200, headers: {}, body: Buffer.from('{"kind":"balanced"}') }),
    close: async () => void counts.open--,
  };
  const connect = async () => {
    counts.open++;
    return balanced;
  };
  const cluster = { platform: systemPlatform, directory: {}, adminTls: async () => ({}), connect };
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const client = await readingFrom(cluster as unknown as ClusterConnection, url).connect("test");
  const objects = await Promise.all(["a", "b", "c"].map((name) => client.get(resourceRefs.nodes, { name })));
  await client.close();
  return { servedBy: [...new Set(objects.map(({ kind }) => kind))], ...counts };
}

t.test("concurrent reads share one connection", async (t) => {
  const outcome = await read(t, (stream) => {
    stream.respond();
    stream.end('{"kind":"direct"}');
  });
  t.same(outcome, { servedBy: ["direct"], sessions: 1, open: 0 });
});

const halfway = (end: (stream: ServerHttp2Stream) => void) => (stream: ServerHttp2Stream) => {
  stream.respond();
  stream.write('{"kind":', () => end(stream));
};
const failures: Readonly<Record<string, (stream: ServerHttp2Stream) => void>> = {
  hangs: () => undefined,
  "is unavailable": (stream) => stream.respond({ ":status": 503 }, { endStream: true }),
  "resets a response": halfway((stream) => stream.destroy(new Error("failed"))),
  "disconnects in a response": halfway((stream) => stream.session?.destroy()),
};

for (const [name, respond] of Object.entries(failures)) {
  t.test(`the balanced client takes over from a server that ${name}`, async (t) => {
    t.same(await read(t, respond), { servedBy: ["balanced"], sessions: 1, open: 0 });
  });
}
