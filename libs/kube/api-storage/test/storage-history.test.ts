// A cache keeps little of the past, and watches still resume over all that the store has.
import t, { type Test } from "tap";
import type { StoreClient } from "@triarch/etcd-server";
import { EventRing, eventRingLimits, freshBytesMin, holdMs, staleBytesMax } from "../src/event-ring.ts";
import { KeptMessages } from "../src/kept-messages.ts";
import type { CacheEvent } from "../src/watch-events.ts";
import { configMap, configMaps, openFixture, pod, pods, Recorder, settle } from "./storage-fixture.ts";

const { freshMs } = eventRingLimits;
const change = (revision: number, sizeBytes: number, atMs = 0) => ({ revision, sizeBytes, atMs }) as CacheEvent;

function ringOf(count: number, sizeBytes: number): EventRing {
  const ring = new EventRing(0);
  for (let revision = 1; revision <= count; revision++) ring.push(change(revision, sizeBytes));
  return ring;
}

/** A server that counts its reads of the store's history. */
async function server(t: Test) {
  const fixture = openFixture();
  t.teardown(fixture.close);
  const reads = { count: 0 };
  const watch: StoreClient["watch"] = (prefix, from, handlers) => {
    if (handlers.omitsPrevious !== true) reads.count += 1;
    return fixture.store.watch(prefix, from, handlers);
  };
  const store = new Proxy(fixture.store, {
    get: (target, name) => (name === "watch" ? watch : (Reflect.get(target, name) as () => unknown).bind(target)),
  });
  const resources = fixture.another({ store });
  let writes = 0;
  const put = async (sizeBytes: number): Promise<number> => {
    const object = configMap("ns", "a", { data: { value: String(writes++).padEnd(sizeBytes) } });
    const key = { namespace: "ns", name: "a" };
    const result = await resources.update(configMaps, key, () => ({ kind: "put", object }), { createIfAbsent: true });
    return result.object.modRevision;
  };
  const writeElsewhere = async (): Promise<number> => {
    const name = `p${writes++}`;
    return (await resources.create(pods, { namespace: "ns", name }, pod("ns", name, ""))).modRevision;
  };
  const start = await put(1);
  await settle();
  const resume = () => Recorder.on(resources, configMaps, { resourceVersion: String(start) });
  return { ...fixture, resources, reads, put, writeElsewhere, resume };
}

t.test("fresh changes take as much as the live objects, and stale ones next to nothing", async (t) => {
  const ring = ringOf(900, 10_000);
  ring.trim(0, 5_000_000);
  t.equal(ring.length, Math.floor(5_000_000 / 10_512));
  ring.trim(0, 0);
  t.equal(ring.length, Math.floor(freshBytesMin / 10_512));
  ring.trim(freshMs, 5_000_000);
  t.equal(ring.length, Math.floor(staleBytesMax / 10_512));
  t.equal(ring.newest, 900);
  t.equal(ring.since(ring.floor)?.length, ring.length);
  t.equal(ring.since(ring.floor - 1), undefined);
});

t.test("a held ring keeps its changes, within the hard limits", async (t) => {
  const ring = ringOf(100, 2 ** 20);
  ring.hold(0);
  ring.trim(holdMs - 1, 0);
  t.equal(ring.length, 64);
  ring.trim(holdMs, 0);
  t.equal(ring.length, 0);
  t.equal(ring.newest, 100);
});

t.test("the changes of one revision are evicted together", async (t) => {
  const ring = new EventRing(0);
  for (const revision of [1, 1, 1, 2]) ring.push(change(revision, 0.3 * freshBytesMin));
  ring.trim(0, 0);
  t.equal(ring.floor, 1);
  t.equal(ring.length, 1, "a read of the store up to the floor repeats none");
});

t.test("watches that resume share one read of the evicted changes, while writes go on", async (t) => {
  const { put, resume, reads, pass } = await server(t);
  const revisions = [];
  for (let i = 0; i < 30; i++) revisions.push(await put(100_000));
  const first = resume();
  for (let i = 0; i < 15; i++) revisions.push(await put(100_000));
  const second = resume();
  await Promise.all([first.count(45), second.count(45)]);
  const expected = revisions.map((revision) => `MODIFIED ns/a@${revision}`);
  t.strictSame([first.lines, second.lines], [expected, expected]);
  t.equal(reads.count, 1);
  await pass(freshMs + 30_000);
  const late = resume();
  await late.count(45);
  t.strictSame(late.lines, expected);
  t.equal(reads.count, 2, "an idle cache has let them go again");
});

t.test("a watch resumes from a compacted revision, if it has missed no compacted change", async (t) => {
  const { put, writeElsewhere, resume, store } = await server(t);
  await writeElsewhere();
  await store.compact(await writeElsewhere());
  const revisions = [await put(700_000), await put(700_000), await put(700_000)];
  await settle();
  const watch = resume();
  await watch.count(3);
  t.strictSame(
    watch.lines,
    revisions.map((revision) => `MODIFIED ns/a@${revision}`),
  );
});

t.test("a watch that has missed a compacted change gets 410", async (t) => {
  const { put, resume, store } = await server(t);
  await put(700_000);
  await store.compact(await put(700_000));
  await settle();
  t.match(await resume().finished(), { kind: "failed", error: { failure: { code: "expired" } } });
});

t.test("a version keeps its decoded form only while it is current", async (t) => {
  const { put, resources } = await server(t);
  const current = await resources.get(configMaps, { namespace: "ns", name: "a" });
  const decoded = current.object();
  t.equal(current.object(), decoded);
  await put(1);
  await settle();
  t.not(current.object(), decoded);
  t.strictSame(current.object(), decoded, "it is decoded again on demand");
});

t.test("protobuf messages are bounded by the live objects", async (t) => {
  let liveBytes = 4 * 2 ** 20;
  const messages = new KeptMessages({ liveBytes: () => liveBytes });
  for (let i = 0; i < 200; i++) messages.keep(new Uint8Array(2 ** 16));
  t.equal(messages.sizeBytes, 2 * liveBytes);
  liveBytes = 0;
  messages.trim();
  t.equal(messages.sizeBytes, 2 * 2 ** 20);
});
