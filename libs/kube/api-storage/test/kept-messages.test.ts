// Protobuf messages of stored objects are encoded on demand and kept in a bounded cache.
import t from "tap";
import { utf8 } from "@triarch/base";
import { KeptMessages } from "../src/kept-messages.ts";
import { DecodedObjects } from "../src/decoded-objects.ts";
import { ResourceForm } from "../src/stored-object.ts";

const resource = {
  group: "",
  version: "v1",
  resource: "configmaps",
  kind: "ConfigMap",
  namespaced: true,
  storagePrefix: "/registry/configmaps",
};

t.test("a message is encoded once, and again after eviction", async (t) => {
  let made = 0;
  const messages = new KeptMessages({ liveBytes: () => 0, bytesMax: 25, blockBytes: 10 });
  const form = new ResourceForm(resource, {
    decodeForeign: undefined,
    fieldsOf: () => ({}),
    messageOf: (_, json) => {
      made += 1;
      return json.slice(0, 10);
    },
    decoded: new DecodedObjects(),
    messages,
  });
  const objects = ["a", "b", "c"].map((name) => form.encode({ namespace: "default", name }, { metadata: { name } }, 7));
  for (const object of objects) t.equal(object.messageBytes(), 10);
  t.equal(made, 3);
  t.equal(messages.sizeBytes, 20, "the oldest had to go");
  t.equal(objects[2]?.message(), objects[2]?.message());
  t.equal(objects[0]?.messageBytes(), 10);
  t.equal(made, 3, "its length is still known");
  t.same(objects[0]?.message(), utf8('{"kind":"C'));
  t.equal(made, 4);
});

t.test("the cache stays within its limit", async (t) => {
  const messages = new KeptMessages({ liveBytes: () => 0, bytesMax: 1_000, blockBytes: 100 });
  const kept = Array.from({ length: 10_000 }, (_, at) => messages.keep(new Uint8Array(at % 90).fill(at)));
  t.equal(messages.sizeBytes, 1_000);
  const left = kept.filter(({ bytes }) => bytes !== undefined);
  t.ok(left.length >= 10 && left.length < 100, `${left.length} are left`);
  t.same(kept.at(-1)?.bytes, new Uint8Array(9_999 % 90).fill(9_999));
  t.equal(messages.keep(new Uint8Array(2_000)).bytes.length, 2_000, "the last one stays, however large");
  t.equal(messages.sizeBytes, 2_000);
  messages.keep(new Uint8Array(1));
  t.equal(messages.sizeBytes, 100);
});
