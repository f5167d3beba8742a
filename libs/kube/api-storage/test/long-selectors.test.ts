import t from "tap";
import { parseLabelSelector } from "@triarch/apimachinery";
import type { LabelMatcher } from "../src/index.ts";
import { ScanTurns } from "../src/scan-turns.ts";
import { configMap, configMaps, openFixture, Recorder, settle } from "./storage-fixture.ts";

const keys = Array.from({ length: 3_000 }, (_, i) => `z${i}`);
const wide = Object.fromEntries(keys.map((key) => [key, "v"]));
const long = parseLabelSelector(keys.map((key) => `${key}!=x`).join());

/** Counts the matches between two turns of the event loop. */
function counted(): LabelMatcher & { mostInATurn: number } {
  let count = 0;
  return {
    keyCount: long.keyCount,
    mostInATurn: 0,
    matches(labels) {
      if (count++ === 0) setImmediate(() => (count = 0));
      this.mostInATurn = Math.max(this.mostInATurn, count);
      return long.matches(labels);
    },
  };
}

t.test("a scan pauses for the keys that it looks up, also once the labels are cached", async (t) => {
  const { resources, close } = openFixture();
  t.teardown(close);
  for (const name of keys.slice(0, 150))
    await resources.create(configMaps, { namespace: "ns", name }, configMap("ns", name, { labels: wide }));
  await resources.list(configMaps, { labelSelector: long });
  const [ofList, ofWatch] = [counted(), counted()];
  t.equal((await resources.list(configMaps, { labelSelector: ofList })).items.length, 150);
  await Recorder.on(resources, configMaps, { labelSelector: ofWatch }).count(150);
  for (const { mostInATurn } of [ofList, ofWatch]) t.ok(mostInATurn <= 70, `${mostInATurn} matches in a turn`);
});

t.test("a watch with a long selector tests its changes later, and misses none", async (t) => {
  const { resources, close } = openFixture();
  t.teardown(close);
  const watch = Recorder.on(resources, configMaps, { labelSelector: long });
  await settle();
  const expected: string[] = [];
  for (const [i, value] of Array.from({ length: 80 }, (_, at) => "vvx".charAt(at % 3)).entries()) {
    const object = configMap("ns", "a", { labels: { ...wide, z9: value, turn: String(i) } });
    const change = { kind: "put", object } as const;
    const stored = await resources.update(configMaps, { namespace: "ns", name: "a" }, () => change, {
      createIfAbsent: true,
    });
    expected.push(`${["ADDED", "MODIFIED", "DELETED"][i % 3]} ns/a@${stored.object.modRevision}`);
  }
  await watch.count(expected.length);
  await settle();
  t.strictSame(watch.lines, expected);
  t.ok(watch.idles > 0, "the sink is told to send them");
});

t.test("paused scans share the time of a turn, in order", async (t) => {
  const turns: (() => void)[] = [];
  const nextTurn = () => new Promise<void>((resolve) => turns.push(resolve));
  let nowMs = 0;
  const scans = new ScanTurns({ nextTurn }, () => nowMs);
  const ran: number[] = [];
  const cancels = [0, 1, 2, 3, 4].map((id) => scans.soon(() => void (ran.push(id), (nowMs += 6))));
  cancels[2]?.();
  for (const expected of [[0, 1], [3, 4], []]) {
    turns.shift()?.();
    await settle(1);
    t.strictSame(ran.splice(0), expected);
  }
});
