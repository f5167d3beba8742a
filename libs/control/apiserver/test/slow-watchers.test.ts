// A stalled or disconnected watcher does not block others, is disconnected at a limit, and loses no events on resuming.
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import t from "tap";
import { request } from "undici";
import { utf8 } from "@triarch/base";
import { watchBufferEventsMax } from "@triarch/api-storage";
import { waitFor } from "@triarch/test-support";
import { configMap, startTestServer, token } from "./support/test-server.ts";

const server = await startTestServer({ tls: undefined });
const url = server.url.replace("https", "http");
const { port } = new URL(url);
const maps = "/api/v1/namespaces/default/configmaps";
const authorization = `Bearer ${token}`;
t.teardown(() => server.close());

/** How much loopback sockets buffer before a writer sees backpressure. */
const socketBytesMax = 16 * 1024 * 1024;
/** All changes together fit into the watch cache's history. */
const valueBytes = 8 * 1024;

async function revisionNow(): Promise<number> {
  const { body } = await request(`${url}${maps}?limit=1`, { headers: { authorization } });
  return Number(
    ((await body.json()) as { readonly metadata: { readonly resourceVersion: string } }).metadata.resourceVersion,
  );
}

async function openWatch(revision: number): Promise<Socket> {
  const socket = connect(Number(port), "127.0.0.1");
  socket.on("error", () => undefined);
  t.teardown(() => socket.destroy());
  socket.write(
    `GET ${maps}?watch=1&resourceVersion=${revision} HTTP/1.1\r\nHost: x\r\nAuthorization: ${authorization}\r\n\r\n`,
  );
  await once(socket, "data");
  socket.pause();
  return socket;
}

async function* revisionsOf(body: AsyncIterable<string>): AsyncGenerator<number> {
  let rest = "";
  for await (const chunk of body) {
    const lines = (rest + chunk).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) {
      const { object } = JSON.parse(line) as {
        readonly object: { readonly metadata: { readonly resourceVersion: string } };
      };
      yield Number(object.metadata.resourceVersion);
    }
  }
}

async function readWatch(revision: number, signal: AbortSignal, seen: number[]): Promise<void> {
  const { body } = await request(`${url}${maps}?watch=1&resourceVersion=${revision}`, {
    headers: { authorization },
    signal,
  });
  for await (const item of revisionsOf(body.setEncoding("utf8") as AsyncIterable<string>)) seen.push(item);
}

t.test("only a stalled watcher is disconnected, and it resumes without losing events", async (t) => {
  const start = await revisionNow();
  const slow = await request(`${url}${maps}?watch=1&resourceVersion=${start}`, { headers: { authorization } });
  const stop = new AbortController();
  const seen: number[] = [];
  const reading = readWatch(start, stop.signal, seen).catch((error: unknown) => {
    if (!stop.signal.aborted) t.fail(`the reader failed after ${seen.length} events: ${String(error)}`);
  });
  // Write directly to the store, to simulate many clients.
  const revisions: number[] = [];
  const value = "x".repeat(valueBytes);
  for (let n = 0; n < watchBufferEventsMax + socketBytesMax / valueBytes; n += 1) {
    const name = `m${n}`;
    const object = { ...configMap(name, { value }), metadata: { name, namespace: "default" } };
    const key = `/registry/configmaps/default/${name}`;
    const outcome = await server.store.put({ key, value: utf8(JSON.stringify(object)), expectedModRevision: 0 });
    if (outcome.kind === "written") revisions.push(outcome.revision);
    // The reader shares this thread. If the writes outran it by a whole buffer, it would be disconnected too.
    if (n % 100 === 0)
      await waitFor(() => seen.length >= revisions.length, { what: "the reader to keep up", timeoutMs: 30_000 });
  }
  await waitFor(() => (seen.at(-1) ?? 0) >= (revisions.at(-1) ?? 0), {
    what: "the reader to have everything",
    timeoutMs: 30_000,
  });
  t.same(seen, revisions, `a client that reads gets all ${revisions.length} changes, once and in order`);

  const late: number[] = [];
  const cutOff = (async () => {
    for await (const item of revisionsOf(slow.body.setEncoding("utf8") as AsyncIterable<string>)) late.push(item);
  })();
  await t.rejects(cutOff, "the slow one's connection was broken off, so that it knows");
  t.ok(late.length + watchBufferEventsMax <= revisions.length, `it had read ${late.length}`);
  const rest: number[] = [];
  const back = readWatch(late.at(-1) ?? start, stop.signal, rest).catch(() => undefined);
  await waitFor(() => (rest.at(-1) ?? 0) >= (revisions.at(-1) ?? 0), { what: "it has caught up", timeoutMs: 30_000 });
  t.same([...late, ...rest], revisions, "and from its last revision on it gets the rest");
  stop.abort();
  await Promise.all([reading, back]);
});

t.test("watchers that go away leave nothing behind", async (t) => {
  const watchers = async (): Promise<number> =>
    process.getActiveResourcesInfo().filter((candidate) => candidate === "TCPSocketWrap").length;
  const before = await watchers();
  const start = await revisionNow();
  const sockets: Socket[] = [];
  for (let i = 0; i < 50; i += 1) sockets.push(await openWatch(start));
  for (const [i, socket] of sockets.entries()) {
    if (i % 2 === 0) socket.resetAndDestroy();
    else socket.destroy();
  }
  await waitFor(async () => (await watchers()) <= before, { what: "the server has let go of them" });
  t.pass();
});
