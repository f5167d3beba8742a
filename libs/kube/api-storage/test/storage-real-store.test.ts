// Resource storage on the real store: one member with its log, database and bridge, in this process.
import { MessageChannel } from "node:worker_threads";
import t from "tap";
import { seededRng, utf8Text } from "@triarch/base";
import { connectStore, serveStore, startStoreMember, type StoreClient } from "@triarch/etcd-server";
import { systemPlatform as platform } from "@triarch/platform";
import { silentLogger } from "@triarch/telemetry";
import { openResourceStore, StorageError, type Fence, type ResourceStore } from "../src/index.ts";
import { configMap, configMaps, failureOf, label, names, pod, pods, Recorder, testFields } from "./storage-fixture.ts";

interface RealStore {
  /** Each call opens another API thread's connection to the same member. */
  connect(): StoreClient;
  close(): Promise<void>;
}

async function openMember(dataDir: string): Promise<RealStore> {
  const running = await startStoreMember(platform, {
    name: "m1",
    dataDir,
    clusterToken: "storage-test",
    initialMembers: [{ name: "m1", peerUrls: ["http://127.0.0.1:0"] }],
    listenPeer: { host: "127.0.0.1", port: 0 },
    logger: silentLogger,
    onFatal: (error) => t.fail("the store failed", { error }),
  });
  const clients: StoreClient[] = [];
  return {
    connect: () => {
      const { port1, port2 } = new MessageChannel();
      serveStore(port1, running.server);
      const client = connectStore(port2);
      clients.push(client);
      return client;
    },
    close: async () => {
      for (const client of clients) await client.close();
      await running.close();
    },
  };
}

function serverOn(store: StoreClient): ResourceStore {
  return openResourceStore({ store, fieldsOf: testFields }, { platform });
}

t.test("writes, linearizable reads, pages and watches over two API servers; all there after a restart", async (t) => {
  const dataDir = t.testdir({});
  const member = await openMember(dataDir);
  const servers = [serverOn(member.connect()), serverOn(member.connect())] as const;
  const [first, second] = servers;
  const { resourceVersion } = await second.list(configMaps);
  const watch = Recorder.on(second, configMaps, { resourceVersion, labelSelector: label("tier", "front") });
  for (let i = 0; i < 20; i++) {
    const key = { namespace: "ns", name: `c${String(i).padStart(2, "0")}` };
    await first.create(
      configMaps,
      key,
      configMap("ns", key.name, { labels: { tier: i % 2 === 0 ? "front" : "back" } }),
    );
    t.equal((await second.get(configMaps, key)).name, key.name, "read at once on the other server");
  }
  await watch.count(10);
  t.ok(watch.lines.every((line, i) => line.startsWith(`ADDED ns/c${String(i * 2).padStart(2, "0")}@`)));
  const page = await first.list(configMaps, { limit: 12 });
  t.equal(page.remainingItemCount, 8);
  await first.delete(configMaps, { namespace: "ns", name: "c15" });
  const rest = await second.list(configMaps, { limit: 12, continue: page.continue });
  t.equal(rest.items.length, 8, "the other server goes on at the same revision");
  t.strictSame(await failureOf(first.create(configMaps, { namespace: "ns", name: "c01" }, configMap("ns", "c01"))), {
    code: "alreadyExists",
  });
  const before = await first.list(configMaps);
  for (const server of servers) await server.close();
  await member.close();

  const again = await openMember(dataDir);
  const restarted = serverOn(again.connect());
  t.strictSame(names(await restarted.list(configMaps)), names(before));
  const resumed = Recorder.on(restarted, configMaps, { resourceVersion });
  await resumed.count(21);
  t.match(resumed.lines.at(-1), /^DELETED ns\/c15@/, "a watch from before the restart goes on without a list");
  await restarted.close();
  await again.close();
});

t.test("random writes by many: watchers end with the state that a list shows, increments are not lost", async (t) => {
  const member = await openMember(t.testdir({}));
  const servers = [serverOn(member.connect()), serverOn(member.connect())] as const;
  const rng = seededRng(7);
  const { resourceVersion } = await servers[0].list(pods);
  const watchers = servers.flatMap((server) => [
    Recorder.on(server, pods, { resourceVersion }),
    Recorder.on(server, pods, { sendInitialEvents: true, allowBookmarks: true }),
  ]);
  const ignore = (error: unknown): void => {
    if (!(error instanceof StorageError) || error.failure.code !== "notFound") throw error;
  };
  const work = Array.from({ length: 300 }, () => {
    const server = servers[rng.int(2)] ?? servers[0];
    const key = { namespace: `ns${rng.int(3)}`, name: `p${rng.int(5)}` };
    if (rng.int(5) === 0) return server.delete(pods, key).then(() => undefined, ignore);
    const object = pod(key.namespace, key.name, `n${rng.int(1_000_000)}`);
    return server.update(pods, key, () => ({ kind: "put", object }), { createIfAbsent: true });
  });
  const counter = { namespace: "ns", name: "counter" };
  await servers[0].create(configMaps, counter, configMap("ns", "counter", { data: { n: "0" } }));
  const increments = Array.from({ length: 50 }, (_, i) =>
    servers[i % 2 === 0 ? 0 : 1].update(configMaps, counter, (current) => {
      const { n } = current?.object()["data"] as { readonly n: string };
      return { kind: "put", object: { ...configMap("ns", "counter"), data: { n: String(Number(n) + 1) } } };
    }),
  );
  await Promise.all([...work, ...increments]);
  t.strictSame((await servers[1].get(configMaps, counter)).object()["data"], { n: "50" });

  const last = await servers[0].create(pods, { namespace: "z", name: "last" }, pod("z", "last", "n"));
  for (const watcher of watchers) {
    while (!watcher.lines.at(-1)?.endsWith(`z/last@${last.modRevision}`))
      await watcher.count(watcher.events.length + 1);
    const state = new Map<string, string>();
    for (const event of watcher.events) {
      if (event.kind === "bookmark") continue;
      const key = `${event.object.namespace}/${event.object.name}`;
      t.notOk(event.type === "ADDED" && state.has(key), `${key} is added once`);
      if (event.type === "DELETED") state.delete(key);
      else state.set(key, utf8Text(event.object.json()));
    }
    const list = await servers[1].list(pods);
    t.strictSame(
      [...state.entries()].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, json]) => json),
      list.items.map((item) => utf8Text(item.json())),
    );
  }
  for (const server of servers) await server.close();
  await member.close();
});

t.test("a fenced write follows a renewal of its fence, and stops at a takeover", async (t) => {
  const member = await openMember(t.testdir({}));
  const [other, connection] = [serverOn(member.connect()), member.connect()];
  const lock = { namespace: "ns", name: "lock" };
  const hold = (holder: string, renewal: string) =>
    other.update(
      configMaps,
      lock,
      () => ({ kind: "put", object: configMap("ns", "lock", { data: { holder, renewal } }) }),
      {
        createIfAbsent: true,
      },
    );
  // The change reaches the store after the fence was evaluated, and before the write.
  let change: (() => Promise<unknown>) | undefined;
  const intervene = async (): Promise<void> => {
    await change?.();
    change = undefined;
  };
  const [put, remove] = [connection.put.bind(connection), connection.delete.bind(connection)];
  connection.put = (request) => intervene().then(() => put(request));
  connection.delete = (request) => intervene().then(() => remove(request));
  const server = serverOn(connection);
  const allows: Fence["allows"] = (stored) => JSON.stringify(stored.object()).includes('"holder":"a"');
  const options = { fence: { resource: configMaps, key: lock, allows } };
  const create = (name: string) => server.create(pods, { namespace: "ns", name }, pod("ns", name, "n"), options);
  await hold("a", "1");
  change = () => hold("a", "2");
  await create("kept");
  change = () => hold("b", "3");
  t.strictSame(await failureOf(create("late")), { code: "fenced" });
  await hold("a", "4");
  change = () => hold("b", "5");
  const deletion = server.delete(pods, { namespace: "ns", name: "kept" }, undefined, options);
  t.strictSame(await failureOf(deletion), { code: "fenced" });
  t.strictSame(names(await other.list(pods)), ["ns/kept"]);
  await Promise.all([server.close(), other.close()]);
  await member.close();
});
