// Watches of ConfigMaps by label.
import type { JsonObject } from "@triarch/apimachinery";
import type { Test } from "tap";
import type { ApiClient } from "./api-client.ts";
import { nameOf } from "./objects.ts";
import { conformance } from "./conformance.ts";
import type { WatchEvent, WatchStream } from "./watch-stream.ts";

const test = await conformance();
const label = "watch-this-configmap";
const collection = (namespace: string): string => `/api/v1/namespaces/${namespace}/configmaps`;
const object = (name: string, value: string): JsonObject => ({
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { name, labels: { [label]: value } },
});
const versionOf = (configMap: JsonObject): string =>
  (configMap["metadata"] as { readonly resourceVersion: string }).resourceVersion;
const selecting = (...values: readonly string[]) => ({ labelSelector: `${label} in (${values.join(",")})` });

/** @param wanted the response to the write. For a deletion, only the name is compared */
function sameEvent(t: Test, event: WatchEvent, type: string, wanted: JsonObject): void {
  t.equal(event.type, type);
  if (type === "DELETED") t.equal(nameOf(event.object), nameOf(wanted));
  else t.same(event.object, wanted, "the whole object as the write returned it");
}

test("a watch reports the changes of what it selects", async (t, api, namespace) => {
  const path = collection(namespace);
  const [a, b, both] = [
    await api.watch(path, selecting("A")),
    await api.watch(path, selecting("B")),
    await api.watch(path, selecting("A", "B")),
  ];
  const expect = async (type: string, wanted: JsonObject, ...watches: readonly WatchStream[]): Promise<void> => {
    for (const watch of watches) sameEvent(t, await watch.next(), type, wanted);
  };
  let mapA = await api.create(path, object("a", "A"));
  await expect("ADDED", mapA, a, both);
  for (const mutation of ["1", "2"]) {
    mapA = await api.update(`${path}/a`, { ...mapA, data: { mutation } });
    await expect("MODIFIED", mapA, a, both);
  }
  await api.delete(`${path}/a`);
  await expect("DELETED", mapA, a, both);
  const other = await api.create(path, object("b", "B"));
  await expect("ADDED", other, b, both);
  await api.delete(`${path}/b`);
  await expect("DELETED", other, b, both);
  // The watch on label A must have missed those changes, so its next event is for an object created afterwards.
  await expect("ADDED", await api.create(path, object("last", "A")), a);
});

test("a watch resumes from a resource version", async (t, api, namespace) => {
  const path = collection(namespace);
  const watch = await api.watch(path, selecting("restarted"));
  const made = await api.create(path, object("r", "restarted"));
  const first = await api.update(`${path}/r`, { ...made, data: { mutation: "1" } });
  sameEvent(t, await watch.next(), "ADDED", made);
  const event = await watch.next();
  sameEvent(t, event, "MODIFIED", first);
  watch.close();
  const second = await api.update(`${path}/r`, { ...first, data: { mutation: "2" } });
  const resume = () => api.watch(path, { ...selecting("restarted"), resourceVersion: versionOf(event.object) });
  const beforeDeletion = await resume();
  await api.delete(`${path}/r`);
  for (const again of [beforeDeletion, await resume()]) {
    sameEvent(t, await again.next(), "MODIFIED", second);
    sameEvent(t, await again.next(), "DELETED", second);
  }
});

test("an object that leaves the selection is reported as deleted", async (t, api, namespace) => {
  const path = collection(namespace);
  const watch = await api.watch(path, selecting("mine"));
  const relabelled = (configMap: JsonObject, value: string, mutation: string): JsonObject => ({
    ...configMap,
    metadata: { ...(configMap["metadata"] as JsonObject), labels: { [label]: value } },
    data: { mutation },
  });
  const made = await api.create(path, object("s", "mine"));
  const first = await api.update(`${path}/s`, { ...made, data: { mutation: "1" } });
  const away = await api.update(`${path}/s`, relabelled(first, "other", "1"));
  sameEvent(t, await watch.next(), "ADDED", made);
  sameEvent(t, await watch.next(), "MODIFIED", first);
  sameEvent(t, await watch.next(), "DELETED", first);
  const hidden = await api.update(`${path}/s`, { ...away, data: { mutation: "2" } });
  const back = await api.update(`${path}/s`, relabelled(hidden, "mine", "2"));
  sameEvent(t, await watch.next(), "ADDED", back);
  const third = await api.update(`${path}/s`, { ...back, data: { mutation: "3" } });
  sameEvent(t, await watch.next(), "MODIFIED", third);
  await api.delete(`${path}/s`);
  sameEvent(t, await watch.next(), "DELETED", third);
});

/** Writes until `signal` aborts. */
async function write(api: ApiClient, path: string, signal: AbortSignal): Promise<void> {
  for (let i = 0; !signal.aborted; i++) {
    const name = `w${i % 7}`;
    const there = (await api.call("GET", `${path}/${name}`)).code === 200;
    if (!there) await api.create(path, object(name, "w"));
    else if (i % 3 === 0) await api.delete(`${path}/${name}`);
    else await api.patch(`${path}/${name}`, { data: { i: String(i) } });
  }
}

/** During concurrent writes, a watch starts at each version that the first watch saw. All must see the same events. */
test("concurrent watches have one order", async (t, api, namespace) => {
  const path = collection(namespace);
  const iterations = 100;
  let resourceVersion = versionOf(await api.get(path));
  const stop = new AbortController();
  const writing = write(api, path, stop.signal);
  const watches: WatchStream[] = [];
  t.teardown(() => stop.abort());
  for (let i = 0; i < iterations; i++) {
    watches.push(await api.watch(path, { resourceVersion }));
    const events = await Promise.all(watches.map((watch) => watch.next()));
    const [first = "", ...others] = events.map((event) => versionOf(event.object));
    t.ok(BigInt(first) > BigInt(resourceVersion), "versions grow");
    t.same(new Set([first, ...others]).size, 1, `${watches.length} watches see version ${first}`);
    resourceVersion = first;
  }
  stop.abort();
  await writing;
});
