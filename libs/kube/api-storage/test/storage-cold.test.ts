// Reads and writes of a resource whose cache has not loaded yet, and the bounds that keep large objects from piling up.
import t, { type Test } from "tap";
import { utf8, utf8Text } from "@triarch/base";
import type { StoreClient } from "@triarch/etcd-server";
import { parseMetadata, type LoadProgress } from "../src/index.ts";
import { outlineOf } from "../src/json-members.ts";
import { decodedBytesMax } from "../src/decoded-objects.ts";
import {
  configMap,
  configMaps,
  failureOf,
  field,
  label,
  names,
  openFixture,
  Recorder,
  settle,
} from "./storage-fixture.ts";

const manyCount = 1_200;
const key = { namespace: "few", name: "a" };

/** A server with a deferred cache, over one small and one large namespace. Each page of a load waits for `allowPage`. */
async function coldServer(t: Test) {
  const fixture = openFixture();
  t.teardown(fixture.close);
  const create = (namespace: string, name: string) =>
    fixture.resources.create(configMaps, { namespace, name }, configMap(namespace, name, { labels: { name } }));
  for (let i = 0; i < manyCount; i++) await create("many", `m${i}`);
  await create("few", "a");
  await create("few", "ab");
  const heldPages: (() => void)[] = [];
  const list: StoreClient["list"] = async (prefix, options) => {
    if (options?.countsAll === false) await new Promise<void>((resolve) => heldPages.push(resolve));
    return fixture.store.list(prefix, options);
  };
  const store = new Proxy(fixture.store, {
    get: (target, name): unknown => {
      const member: unknown = Reflect.get(target, name);
      if (name === "list") return list;
      return typeof member === "function" ? member.bind(target) : member;
    },
  });
  const reports: LoadProgress[] = [];
  const cold = fixture.another({ store, onLoading: (_, progress) => reports.push(progress) });
  const startLoads = cold.defer([configMaps]);
  const allowPage = async (): Promise<void> => {
    await settle();
    heldPages.shift()?.();
    await settle();
  };
  return { ...fixture, cold, create, startLoads, allowPage, heldPages, reports };
}

t.test("the store serves small reads and all writes", async (t) => {
  const { cold, create, heldPages, startLoads, allowPage } = await coldServer(t);
  t.equal(cold.problem(), undefined, "readiness does not wait");
  const { modRevision } = await create("few", "b");
  for (const resourceVersion of ["", "0", String(modRevision)]) {
    t.equal((await cold.get(configMaps, { ...key, name: "b" }, { resourceVersion })).modRevision, modRevision);
    t.same(names(await cold.list(configMaps, { namespace: "few", resourceVersion })), ["few/a", "few/ab", "few/b"]);
  }
  t.same(await failureOf(cold.get(configMaps, { ...key, name: "c" }, { resourceVersion: "0" })), { code: "notFound" });
  t.same(names(await cold.list(configMaps, { namespace: "few", labelSelector: label("name", "ab") })), ["few/ab"]);
  const byName = await cold.list(configMaps, { namespace: "many", fieldSelector: field("metadata.name", "m1") });
  t.same([names(byName), byName.continue], [["many/m1"], undefined]);
  const page = await cold.list(configMaps, { namespace: "many", limit: 1 });
  t.equal(page.remainingItemCount, manyCount - 1);
  t.same(names(await cold.list(configMaps, { namespace: "many", limit: 1, continue: page.continue })), ["many/m1"]);
  t.same(await failureOf(cold.create(configMaps, key, configMap("few", "a"))), { code: "alreadyExists" });
  t.equal((await cold.delete(configMaps, key)).outcome, "deleted");
  t.same([cold.isLoaded(configMaps), heldPages.length], [false, 0], "nothing started the load");

  startLoads();
  for (let i = 0; i < 3; i++) await allowPage();
  t.same([cold.isLoaded(configMaps), cold.count(configMaps)], [true, manyCount + 2]);
});

t.test("watches and large lists wait as long as the load advances, and miss nothing", async (t) => {
  const { cold, create, allowPage, pass, reports } = await coldServer(t);
  const { resourceVersion } = await cold.list(configMaps, { namespace: "few" });
  const before = await create("few", "before");
  const watch = Recorder.on(cold, configMaps, { resourceVersion });
  const listing = cold.list(configMaps, { resourceVersion: "0" });
  await settle();
  const during = await create("few", "during");
  for (let i = 0; i < 3; i++) {
    await pass(2_500);
    await allowPage();
  }
  await watch.count(2);
  t.same(watch.lines, [`ADDED few/before@${before.modRevision}`, `ADDED few/during@${during.modRevision}`]);
  t.ok(names(await listing).includes("few/before"));
  t.same(reports, [
    { count: 1_000, elapsedMs: 5_000, isDone: false },
    { count: manyCount + 3, elapsedMs: 7_500, isDone: true },
  ]);
});

t.test("later pages of a whole resource wait for a load in progress, for a bounded time", async (t) => {
  const { cold, startLoads, allowPage, pass } = await coldServer(t);
  startLoads();
  const first = await cold.list(configMaps, { limit: 1 });
  const inNamespace = await cold.list(configMaps, { namespace: "many", limit: 1 });
  const next = await cold.list(configMaps, { namespace: "many", limit: 1, continue: inNamespace.continue });
  t.same(names(next), ["many/m1"], "one namespace does not wait");

  const fromStore = cold.list(configMaps, { limit: 1, continue: first.continue });
  t.equal(await Promise.race([fromStore, settle().then(() => "waiting")]), "waiting");
  await pass(3_000);
  const second = await fromStore;
  t.same([names(second), cold.isLoaded(configMaps)], [["few/ab"], false]);

  const fromCache = cold.list(configMaps, { limit: 1, continue: second.continue });
  for (let i = 0; i < 3; i++) await allowPage();
  const third = await fromCache;
  t.equal(third.items[0], cold.peek(configMaps, { namespace: "many", name: "m0" }), "the cached object itself");
  t.equal(third.resourceVersion, first.resourceVersion);
});

t.test("a load that stalls fails a watch, and a list falls back to the store", async (t) => {
  const { cold, pass, allowPage } = await coldServer(t);
  const watch = Recorder.on(cold, configMaps);
  const listing = cold.list(configMaps);
  await pass(3_000);
  t.match(await watch.finished(), { kind: "failed", error: { failure: { code: "unavailable" } } });
  t.equal((await listing).items.length, manyCount + 2);
  for (let i = 0; i < 3; i++) await allowPage();
});

t.test("decoded objects are bounded by their size", async (t) => {
  const { resources, close } = openFixture();
  t.teardown(close);
  const data = { value: "x".repeat(2 ** 20) };
  const create = async (name: string) => {
    await resources.create(configMaps, { ...key, name }, configMap("few", name, { data }));
    return resources.get(configMaps, { ...key, name });
  };
  const first = await create("first");
  const decoded = first.object();
  t.ok(first.object() === decoded, "it is kept");
  for (let i = 0; i < decodedBytesMax / 2 ** 20; i++) (await create(`later${i}`)).object();
  t.ok(first.object() !== decoded, "it was dropped");
  const uncached = (name: string) =>
    resources.create(configMaps, { ...key, name }, configMap("few", name, { data }), { dryRun: true });
  const passing = await uncached("passing");
  const decodedPassing = passing.object();
  (await uncached("next")).object();
  t.ok(passing.object() !== decodedPassing, "a version that is in no cache goes sooner");
});

t.test("metadata and selector fields are read without the payload", (t) => {
  const json = utf8('{"kind":"Secret","metadata":{"name":"a"},"data":{"k":"dg=="},"type":"Opaque"}');
  t.same(parseMetadata(json), { name: "a" });
  t.equal(utf8Text(outlineOf(json)), '{"kind":"Secret","metadata":{"name":"a"},"type":"Opaque"}');
  t.end();
});
