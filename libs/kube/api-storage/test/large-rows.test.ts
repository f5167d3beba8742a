// Large protobuf rows are converted on another thread, for which a promise stands here.
import t from "tap";
import { utf8, utf8Text } from "@triarch/base";
import { objectInStages, readForeign } from "../src/index.ts";
import { configMap, configMaps, label, names, openFixture, Recorder, settle } from "./storage-fixture.ts";

const decoded = (value: Uint8Array) => ({
  apiVersion: "v1",
  kind: "ConfigMap",
  object: configMap("a", utf8Text(value.subarray(4, 64)).trim()),
});

function open() {
  const conversions: PromiseWithResolvers<void>[] = [];
  const inline = { count: 0 };
  const fixture = openFixture({
    decodeForeign: (value) => {
      inline.count += 1;
      return decoded(value);
    },
    convertElsewhere: async (resource, value, revision) => {
      const turn = Promise.withResolvers<void>();
      conversions.push(turn);
      await turn.promise;
      return readForeign(resource, decoded(value), revision);
    },
  });
  const put = async (name: string, sizeBytes = 300_000): Promise<void> => {
    const value = utf8(`k8s\0${name}`.padEnd(sizeBytes));
    await fixture.store.put({ key: `/registry/configmaps/a/${name}`, value, expectedModRevision: 0 });
    await settle();
  };
  const watch = async (): Promise<() => readonly string[]> => {
    await fixture.resources.list(configMaps);
    const recorder = Recorder.on(fixture.resources, configMaps);
    await settle();
    return () => recorder.events.flatMap((event) => (event.kind === "object" ? [event.object.name] : []));
  };
  return { ...fixture, conversions, inline, put, watch };
}

t.test("changes keep their order, whichever conversion ends first", async (t) => {
  const { resources, conversions, inline, put, watch, close } = open();
  t.teardown(close);
  const seen = await watch();
  await put("first");
  await resources.create(configMaps, { namespace: "a", name: "small" }, configMap("a", "small"));
  await put("second");
  conversions[1]?.resolve();
  await settle();
  t.strictSame(seen(), []);
  conversions[0]?.resolve();
  await settle();
  t.strictSame(seen(), ["first", "small", "second"]);
  t.equal(inline.count, 0);
});

t.test("a row is converted here if the other thread fails", async (t) => {
  const { conversions, inline, put, watch, close } = open();
  t.teardown(close);
  const seen = await watch();
  await put("first");
  conversions[0]?.reject(new Error("the thread has exited"));
  await settle();
  t.strictSame([seen(), inline.count], [["first"], 1]);
});

t.test("a thread that falls too far behind is not waited for", async (t) => {
  const { put, watch, close } = open();
  t.teardown(close);
  const seen = await watch();
  for (let i = 0; i < 34; i++) await put(`r${i}`, 1_000_000);
  t.strictSame(seen(), ["r0"]);
});

t.test("a load converts large rows elsewhere, and small ones here", async (t) => {
  const { resources, conversions, inline, put, close } = open();
  t.teardown(close);
  await put("large");
  await put("small", 1_000);
  const listed = resources.list(configMaps, { resourceVersion: "0" });
  await settle();
  for (const { resolve } of conversions) resolve();
  const { items } = await listed;
  t.match(
    items.map((item) => item.object()),
    [{ metadata: { name: "large" } }, { metadata: { name: "small" } }],
  );
  t.strictSame([conversions.length, inline.count], [1, 1]);
});

t.test("very many labels are selected and decoded in slices", async (t) => {
  const { resources, close } = open();
  t.teardown(close);
  const labels = Object.fromEntries(Array.from({ length: 30_000 }, (_, i) => [`key${i}`, "v"]));
  await resources.create(configMaps, { namespace: "a", name: "m" }, configMap("a", "m", { labels }));
  const list = await resources.list(configMaps, { labelSelector: label("key29999", "v") });
  t.strictSame(names(list), ["a/m"]);
  t.strictSame(names(await resources.list(configMaps, { labelSelector: label("key0", "w") })), []);
  const pauses = () => list.items.flatMap((item) => [...objectInStages(item)]).length;
  t.ok(pauses() >= 10);
  t.equal(pauses(), 0, "the result is kept");
});
