// Watches three servers while the leader is killed, servers restart and the history is compacted. Each watcher's stream
// must match the store's history, revision by revision.
import t from "tap";
import type { ConfigMap } from "@triarch/apimachinery";
import { utf8Text } from "@triarch/base";
import { type BalancedKubeClient, resourceRefs } from "@triarch/client";
import { EventType, type Event } from "@triarch/etcd-proto";
import { readEvents } from "../support/etcd/history.ts";
import { rpcs } from "../support/etcd/rpc.ts";
import { ThreeServers } from "../support/three-servers.ts";
import { until } from "../support/until.ts";
import { ApiWatcher } from "./api-watcher.ts";
import { type SeenChange, streamDifferences } from "./stream-check.ts";

const fileTimeoutMs = 300_000;
const namespace = "default";
const prefix = `/registry/configmaps/${namespace}/`;
const writers = 4;
const configMaps = resourceRefs.configMaps;

t.setTimeout(fileTimeoutMs);

/**
 * Repeatedly creates, updates and deletes a few objects. Failures are ignored, because the store's history is the
 * reference.
 */
async function write(id: number, client: BalancedKubeClient, count: () => void, signal: AbortSignal): Promise<void> {
  for (let n = 0; !signal.aborted; n += 1) {
    const name = `w${id}-${n % 7}`;
    const key = { namespace, name };
    const data = { a: `${n}` };
    const put = client.create<ConfigMap>(configMaps, { metadata: { name, namespace }, data });
    await put.catch(() => client.patch(configMaps, key, { data }, { type: "merge" })).catch(() => undefined);
    if (n % 5 === 4) await client.delete(configMaps, key).catch(() => undefined);
    count();
    await new Promise((resolve) => setImmediate(resolve));
  }
}

function changeOf({ type, kv }: Event): SeenChange {
  const name = utf8Text(kv?.key ?? new Uint8Array(0)).slice(prefix.length);
  const revision = kv?.modRevision ?? 0;
  if (type === EventType.delete) return { type: "delete", name, revision, value: "" };
  const { data } = JSON.parse(utf8Text(kv?.value ?? new Uint8Array(0))) as { readonly data?: { readonly a?: string } };
  return { type: "put", name, revision, value: data?.a ?? "" };
}

t.test("each stream is the store's history", { timeout: fileTimeoutMs }, async (t) => {
  const servers = await ThreeServers.start(t);
  const client = servers.client("writer");
  const stop = new AbortController();
  const stopWriters = new AbortController();
  t.teardown(async () => {
    stopWriters.abort();
    stop.abort();
    await client.close();
  });
  const begin = await client.list<ConfigMap>(configMaps, { namespace });
  const start = Number(begin.metadata?.resourceVersion);
  const watchers = [0, 1, 2].map(
    (server) => new ApiWatcher(`from m${server + 1}`, servers.access, { server, revision: start }),
  );
  const sleeper = new ApiWatcher("sleeper", servers.access, { server: 0, revision: start });
  const napper = new ApiWatcher("napper", servers.access, { server: 0, revision: start });
  const all = [...watchers, napper, sleeper];
  const running = all.map((watcher) => watcher.run(stop.signal));
  let writes = 0;
  const writing = Array.from({ length: writers }, (_, id) =>
    write(id, client, () => (writes += 1), stopWriters.signal),
  );
  const progress = async (what: string): Promise<void> => {
    const from = writes;
    await until(`writes ${what}`, 60_000, async () => (writes >= from + 60 ? true : undefined));
  };
  const revisionNow = async (): Promise<number> =>
    Number((await client.list<ConfigMap>(configMaps, { namespace })).metadata?.resourceVersion);
  const history: SeenChange[] = [];
  const keepHistory = async (): Promise<number> => {
    const last = await revisionNow();
    const after = history.at(-1)?.revision ?? start;
    const events = await readEvents(servers.etcd(await servers.leader()), prefix, { from: after + 1, last });
    history.push(...events.map(changeOf).filter(({ revision }) => revision <= last));
    return last;
  };

  await progress("before");
  const killed = await servers.leader();
  await servers.kill(killed);
  await progress("after the leader was killed");
  await servers.start(killed);
  const stopped = (killed + 1) % 3;
  napper.pause();
  await servers.stop(stopped);
  await progress("after a server was stopped");
  await servers.start(stopped);
  // This server's watch cache starts after the missed events, so they must come from the store's history.
  napper.resumeAt(stopped);
  running.push(napper.run(stop.signal));

  sleeper.pause();
  await progress("while one sleeps");
  await until("the others to be past the compaction", 30_000, async () => {
    const last = history.at(-1)?.revision ?? (await keepHistory());
    return [...watchers, napper].every(({ revision }) => revision >= last) ? true : undefined;
  });
  await servers.etcd(await servers.leader()).unary(rpcs.compact, { revision: await keepHistory(), physical: false });
  await progress("after the compaction");
  // A server that starts now has no earlier events in its watch cache.
  const fresh = ((await servers.leader()) + 1) % 3;
  await servers.stop(fresh);
  await servers.start(fresh);
  sleeper.resumeAt(fresh);
  running.push(sleeper.run(stop.signal));
  await progress("after it woke");
  await servers.kill(await servers.leader());
  await progress("after another leader was killed");

  stopWriters.abort();
  await Promise.all(writing);
  // The last change is one that every watcher sees.
  const marker = await client.create<ConfigMap>(configMaps, { metadata: { name: "the-end", namespace } });
  const end = Number(marker.metadata?.resourceVersion);
  await until(
    "every watcher to be at the end",
    60_000,
    async () => all.every(({ revision }) => revision >= end) || undefined,
  );
  await keepHistory();
  stop.abort();
  await Promise.all(running);

  for (const watcher of all) {
    const lines = streamDifferences(watcher.told, history, { start, end });
    t.same(lines.slice(0, 20), [], `${watcher.name}: ${watcher.told.length} told, servers ${watcher.visited.join()}`);
  }
  const connections = all.flatMap(({ visited }) => visited).length;
  t.ok(connections >= all.length + 4, `${connections} connections: streams broke and went on`);
  t.equal(sleeper.lists, 1, "a watcher that was paused across the compaction was notified once, and relisted");
  t.same(
    [...watchers, napper].map(({ lists }) => lists),
    [0, 0, 0, 0],
    "no other watcher was",
  );
  t.comment(`${history.length} changes`);
});
